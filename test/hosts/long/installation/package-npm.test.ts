/** The npm package, made from a git URL as `npm install URL` makes it, runs a container in an empty folder. */
import assert from 'node:assert/strict'
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { run } from '../../../support/lab.ts'

const skip = process.getuid?.() === 0 && existsSync('/bin/busybox') ? false : 'needs root and busybox'
/** For a clone, the packages that the build needs, and the build. */
const INSTALL_MS = 900_000

async function ok(
  program: string,
  args: readonly string[],
  env: Readonly<Record<string, string>> = {},
): Promise<string> {
  const { status, stdout, stderr } = await run(program, args, { env, timeoutMs: INSTALL_MS })
  assert.equal(status, 0, `${program} ${args.join(' ')}: ${stdout}${stderr}`)
  return stdout
}

test('npm makes a package of a git URL, which runs containers in an empty folder', { skip }, async () => {
  const folder = mkdtempSync(join(tmpdir(), 'shoal-npm-'))
  const lab = join(folder, 'node_modules/shoal/deploy/lab/lab.sh')
  const env = { LAB: 'shoalnpm', LAB_DIR: join(folder, 'lab') }
  try {
    await ok('npm', ['pack', '--silent', '--pack-destination', folder, `git+file://${process.cwd()}`])
    const tarball = readdirSync(folder).find(file => file.endsWith('.tgz')) ?? ''
    const quiet = ['--prefer-offline', '--no-audit', '--no-fund']
    await ok('npm', ['install', '--prefix', folder, ...quiet, join(folder, tarball)])
    const lock = readFileSync(join(folder, 'package-lock.json'), 'utf8')
    assert.match(lock, /shoal\/node_modules\/raft-ts": {[^}]*"inBundle": true/)
    await ok(lab, ['up', '1'], env)
    await ok(lab, ['start', '1'], env)
    const shoal = async (...args: readonly string[]): Promise<string> =>
      ok(join(folder, 'node_modules/.bin/shoal'), ['-H', `unix://${env.LAB_DIR}/h1/shoal.sock`, ...args])
    await ok(join(folder, 'node_modules/shoal/deploy/examples/image.sh'), [join(folder, 'image.tar')])
    await shoal('import', join(folder, 'image.tar'), 'busybox')
    assert.equal(await shoal('run', 'busybox', 'echo', 'hello'), 'hello\n')
    // The manager is a program of its own, its log a thread of its own.
    assert.match(await shoal('swarm', 'init', '--advertise-addr', '10.99.0.1'), /is now a manager/)
  } finally {
    if (existsSync(lab)) await ok(lab, ['down'], env)
    rmSync(folder, { recursive: true, force: true })
  }
})
