/** Input, output and archives that are large enough to go on without a way through the daemon. */
import assert from 'node:assert/strict'
import { execFileSync, spawn } from 'node:child_process'
import { createHash, randomBytes } from 'node:crypto'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { request } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import type { Lab } from '../../../../support/lab.ts'
import { commandFilter, sendThrough, textOf } from '../../../../support/paced-streams.ts'
import { eventually } from '../../../../support/until.ts'

const SOON_MS = 20_000
const BYTES = 20_000_000
const PIECE = 100_000

export function largeStreamTests(labOf: () => Lab): void {
  const data = randomBytes(BYTES)
  const hash = createHash('sha256').update(data).digest('hex')

  /** @param input its end is that of the client's input; without one it stays open */
  const fed = async (
    input: Buffer,
    args: readonly string[],
    { ends = true, kills = false } = {},
  ): Promise<{ readonly status: number | null; readonly stdout: string }> => {
    const child = spawn('docker', [...args], {
      env: { ...process.env, DOCKER_HOST: `unix://${labOf().socket(1)}` },
      stdio: ['pipe', 'pipe', 'inherit'],
    })
    let stdout = ''
    child.stdout.on('data', chunk => (stdout += String(chunk)))
    child.stdin.on('error', () => child.stdin.destroy())
    child.stdin.write(input, () => {
      if (kills) child.kill('SIGKILL')
    })
    if (ends) child.stdin.end()
    const status = await new Promise<number | null>(resolve => child.once('close', resolve))
    return { status, stdout: stdout.trim() }
  }

  test('large input of exec and run arrives whole and in order, also at a process that reads late', async () => {
    const lab = labOf()
    await lab.ok(1, 'run', '-d', '--init', '--network', 'none', '--name', 'eater', 'busybox', 'sleep', '1000')
    const late = ['sh', '-c', 'sleep 2; sha256sum']
    const answers = await Promise.all([
      fed(data, ['exec', '-i', 'eater', 'sha256sum']),
      fed(data, ['exec', '-i', 'eater', ...late]),
      fed(data, ['run', '--rm', '-i', '--network', 'none', 'busybox', ...late]),
    ])
    for (const answer of answers) assert.deepEqual(answer, { status: 0, stdout: `${hash}  -` })
  })

  test('a container as a filter delivers everything to a reader that is slower than the writer', async () => {
    const text = textOf(BYTES)
    const docker = ['docker', '-H', `unix://${labOf().socket(1)}`]
    const run = ['run', '--rm', '-i', '--network', 'none']
    // With detach keys, input goes through the daemon.
    const commands = [
      [...run, 'busybox'],
      [...run, '--detach-keys', 'ctrl-x', 'busybox'],
      ['exec', '-i', 'eater'],
    ]
    const answers = await Promise.all(
      commands.map(words => sendThrough(commandFilter([...docker, ...words, 'cat']), text, { isReaderSlow: true })),
    )
    for (const answer of answers) assert.deepEqual(answer, { bytes: BYTES, end: 'status 0' })
  })

  test('a process may end, or close its input, before it has read much of it', async () => {
    const exec = ['exec', '-i', 'eater', 'sh', '-c']
    const answers = await Promise.all([
      fed(data, [...exec, 'head -c 400000 | wc -c; exit 3'], { ends: false }),
      fed(data, [...exec, 'head -c 400000 | wc -c; exec <&-; sleep 1; echo on']),
    ])
    assert.deepEqual(answers, [
      { status: 3, stdout: '400000' },
      { status: 0, stdout: '400000\non' },
    ])
  })

  test('input that pauses goes on, and ends with its client', async () => {
    const lab = labOf()
    const child = spawn('docker', ['exec', '-i', 'eater', 'wc', '-c'], {
      env: { ...process.env, DOCKER_HOST: `unix://${lab.socket(1)}` },
      stdio: ['pipe', 'pipe', 'inherit'],
    })
    const output = new Promise<string>(resolve => child.stdout.once('data', chunk => resolve(String(chunk).trim())))
    for (let at = 0; at < 10; at++) {
      child.stdin.write(data.subarray(at * PIECE, (at + 1) * PIECE))
      await setTimeout(50)
    }
    child.stdin.end()
    assert.equal(await output, String(10 * PIECE))
    await fed(data, ['exec', '-i', 'eater', 'sh', '-c', 'wc -c >/counted'], { ends: false, kills: true })
    await eventually('the process has noticed', SOON_MS, async () =>
      Number(await lab.ok(1, 'exec', 'eater', 'cat', '/counted')) > 0 ? true : undefined,
    )
    await lab.ok(1, 'rm', '-f', 'eater')
  })

  test('a client that leaves in the middle of large output does not stop the process', async () => {
    const lab = labOf()
    await lab.ok(1, 'run', '-d', '--init', '--network', 'none', '--name', 'writer2', 'busybox', 'sleep', '1000')
    const child = lab.spawnDocker(1, 'exec', 'writer2', 'sh', '-c', 'head -c 50000000 /dev/zero; echo on >/after')
    let bytes = 0
    await new Promise<void>(resolve => {
      child.stdout?.on('data', (chunk: Buffer) => {
        bytes += chunk.length
        if (bytes > BYTES / 2) resolve()
      })
    })
    child.kill('SIGKILL')
    await eventually('the process has gone on', SOON_MS, async () =>
      (await lab.docker(1, 'exec', 'writer2', 'cat', '/after')).stdout === 'on\n' ? true : undefined,
    )
    await lab.ok(1, 'rm', '-f', 'writer2')
  })

  test('large archives arrive whole, and one that is refused far behind its beginning gets the reason', async t => {
    const lab = labOf()
    const folder = mkdtempSync(join(tmpdir(), 'archive-'))
    t.after(() => rmSync(folder, { recursive: true }))
    writeFileSync(join(folder, 'data'), data)
    writeFileSync(join(folder, 'small'), 'small')
    const tar = (...names: readonly string[]): Buffer =>
      execFileSync('tar', ['-c', '-P', '-C', folder, '--transform', 's,^small,../../small,', ...names], {
        maxBuffer: 2 * BYTES,
      })
    await lab.ok(1, 'run', '-d', '--init', '--network', 'none', '--name', 'store', 'busybox', 'sleep', '1000')
    await lab.ok(1, 'cp', join(folder, 'data'), 'store:/one')
    assert.deepEqual(await fed(tar('data'), ['cp', '-', 'store:/tmp']), { status: 0, stdout: '' })
    assert.equal(
      await lab.ok(1, 'exec', 'store', 'sha256sum', '/one', '/tmp/data'),
      `${hash}  /one\n${hash}  /tmp/data`,
    )
    const refused = await lab.dockerWith({}, 1, 'cp', join(folder, 'data'), 'store:/proc/nowhere/x')
    assert.equal(refused.status, 1)
    // Uploads into one folder would race for the same file.
    await lab.ok(1, 'exec', 'store', 'mkdir', '/tmp/0', '/tmp/1', '/tmp/2')
    const answers = await Promise.all(
      [tar('data', 'small'), tar('small', 'data'), tar('data').subarray(0, BYTES / 2)].map((archive, at) =>
        put(lab.socket(1), `/v1.44/containers/store/archive?path=/tmp/${at}`, archive),
      ),
    )
    assert.deepEqual(
      answers.map(({ status, text }) => [status, /outside of where|unexpected EOF/.exec(text)?.[0] ?? text]),
      [
        [400, 'outside of where'],
        [400, 'outside of where'],
        [400, 'unexpected EOF'],
      ],
    )
    await lab.ok(1, 'rm', '-f', 'store')
  })
}

/** A chunked request, as of Docker's client. */
async function put(
  socketPath: string,
  path: string,
  body: Buffer,
): Promise<{ readonly status: number | undefined; readonly text: string }> {
  return new Promise((resolve, reject) => {
    const asked = request({ socketPath, method: 'PUT', path }, response => {
      let text = ''
      response.on('data', chunk => (text += String(chunk)))
      response.on('end', () => resolve({ status: response.statusCode, text }))
    })
    asked.on('error', reject)
    for (let at = 0; at < body.length; at += PIECE) asked.write(body.subarray(at, at + PIECE))
    asked.end()
  })
}
