import assert from 'node:assert/strict'
import { execFileSync, spawn } from 'node:child_process'
import { join } from 'node:path'
import { test } from 'node:test'
import type { Lab } from '../../../../support/lab.ts'
import { Terminal } from '../../../../support/terminal.ts'

const SHOAL = 'deploy/bin/shoal'
const [CTRL_C, CTRL_P, CTRL_Q] = ['\u0003', '\u0010', '\u0011']
/** Ends with 5 for ctrl-C and with 6 for SIGTERM, and prints each new size of its window. */
const PROGRAM =
  'trap "exit 5" INT; trap "exit 6" TERM; trap "stty size" WINCH; ' +
  'stty size 2>/dev/null; echo ready; while :; do sleep 0.05; done'

/** `shoal` on a terminal: attached containers, window sizes, detach keys, signals and exit statuses. */
export function terminalTests(lab: () => Lab): void {
  const env = (): Readonly<Record<string, string>> => ({ DOCKER_HOST: `unix://${lab().socket(1)}` })
  const open = (command: string): Promise<Terminal> => Terminal.open(command, { rows: 40, columns: 100, env: env() })

  test('a program of shoal run -it has the size of the window from its first moment, and follows it', async () => {
    await using terminal = await open(`${SHOAL} run --rm -it --network none busybox sh -c '${PROGRAM}'`)
    await terminal.shows(/^40 100\s+ready/m)
    await terminal.resize(50, 120)
    await terminal.shows('50 120')
    terminal.type(CTRL_C)
    assert.equal(await terminal.ended(), 5)
  })

  test('the detach keys leave a container that goes on, and shoal attach comes back to it', async () => {
    await using first = await open(`${SHOAL} run -it --network none --name left busybox sh`)
    await first.shows('# ')
    first.type(`${CTRL_P}${CTRL_Q}`)
    await first.shows('read escape sequence')
    assert.equal(await first.ended(), 0)
    await using second = await open(`${SHOAL} attach --detach-keys ctrl-x left`)
    second.type('echo still $((1 + 1))\r')
    await second.shows('still 2')
    second.type('exit 3\r')
    assert.equal(await second.ended(), 3)
    await lab().ok(1, 'rm', 'left')
  })

  test('shoal run restores the terminal, however its command ends', async () => {
    const run = `${SHOAL} run --rm -it --network none busybox`
    await using terminal = await open(`${run} true; ${run} nope; echo left with $?; stty -a`)
    await terminal.shows(/left with 127[\s\S]* icanon[\s\S]* echo /)
    assert.equal(await terminal.ended(), 0)
  })

  for (const [signal, status] of [
    ['SIGINT', 5],
    ['SIGTERM', 6],
  ] as const)
    test(`${signal} reaches the container of shoal run, whose exit status it leaves with`, async () => {
      const child = spawn(SHOAL, ['run', '--rm', '--network', 'none', 'busybox', 'sh', '-c', PROGRAM], {
        env: { ...process.env, ...env() },
        stdio: ['ignore', 'pipe', 'inherit'],
      })
      child.stdout.once('data', () => child.kill(signal))
      assert.equal(await new Promise(resolve => child.once('close', resolve)), status)
      assert.equal(await lab().ok(1, 'ps', '-aq', '--filter', 'ancestor=busybox', '--filter', 'status=exited'), '')
    })

  test("shoal save exits with SIGPIPE's status when its reader closes the pipe", async () => {
    const child = spawn(SHOAL, ['save', 'busybox'], {
      env: { ...process.env, ...env() },
      stdio: ['ignore', 'pipe', 'inherit'],
    })
    child.stdout.once('data', () => child.stdout.destroy())
    assert.equal(await new Promise(resolve => child.once('close', resolve)), 141)
  })

  test('shoal commands that failed in part exit with 1', async () => {
    const name = await lab().ok(1, 'run', '-d', '--network', 'none', 'busybox', 'sleep', '1000')
    const target = join(lab().folder, 'pipe')
    execFileSync('mkfifo', [target])
    const asked = [
      ['stats', '--no-stream', name, 'nosuch'],
      ['cp', `${name}:/etc/passwd`, target],
      ['context', 'export', 'default', '/nosuch/x'],
    ]
    const results = await Promise.all(asked.map(async words => lab().shoal(1, ...words)))
    assert.deepEqual(
      results.map(({ status }) => status),
      [1, 1, 1],
      results.map(({ stderr }) => stderr).join(''),
    )
    assert.match(results[0]?.stdout ?? '', new RegExp(name.slice(0, 12)), 'those that are there are shown')
    await lab().ok(1, 'rm', '-f', name)
  })

  test('shoal run exits with 125, 126 or 127 when no command ran', async () => {
    const statuses = await Promise.all(
      [
        ['--nmae', 'x', 'busybox'],
        ['busybox', '/etc'],
        ['busybox', 'nope'],
      ].map(async words => {
        const { status } = await lab().shoal(1, 'run', '--rm', '--network', 'none', ...words)
        return status
      }),
    )
    assert.deepEqual(statuses, [125, 126, 127])
  })
}
