/** `docker plugin` prints the same with Shoal as with a real dockerd, and `shoal plugin` does the same work. */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { after, before, describe, test } from 'node:test'
import { DebianRegistry } from '../../../support/debian-registry.ts'
import { dispose } from '../../../support/dispose.ts'
import { Lab, type Output } from '../../../support/lab.ts'
import { Peer } from '../../../support/peer.ts'
import { buildStorePlugin } from '../../../support/store-plugin.ts'

const REGISTRY = { address: '127.0.0.1', port: 5000 }
const REMOTE = '127.0.0.1:5000/team/store'

/** Progress depends on timing and on what a daemon has stored; so do the CLI's own log lines of a refused upload. */
const NOISE = /^(SHORT: |\S+: Pulling from |Digest: |time=)/

/** The status and output, without ids and noise. */
function comparable({ status, stdout, stderr }: Output): string {
  const text = `${stdout}${stderr}`.replace(/\b[0-9a-f]{64}\b/g, 'ID').replace(/\b[0-9a-f]{12}\b/g, 'SHORT')
  const lines = text.split('\n').filter(line => !NOISE.test(line))
  return `${status} ${lines.join('\n').trim()}`
}

/** The life of a plugin. @returns what each command printed */
async function story(
  folder: string,
  program: (args: readonly string[]) => Promise<Output>,
): Promise<readonly string[]> {
  const printed: string[] = []
  async function step(status: 'ok' | 'refused', args: readonly string[]): Promise<void> {
    const output = await program(args)
    assert.equal(output.status === 0, status === 'ok', `${args.join(' ')}: ${output.stderr}`)
    printed.push(`${args.slice(0, 3).join(' ')}: ${comparable(output)}`)
  }
  const ok = (...args: readonly string[]): Promise<void> => step('ok', args)
  const refused = (...args: readonly string[]): Promise<void> => step('refused', args)

  await ok('plugin', 'create', '--compress=false', REMOTE, folder)
  await refused('plugin', 'create', REMOTE, folder)
  await ok('plugin', 'push', '--disable-content-trust', REMOTE)
  await ok(
    'plugin',
    'install',
    '--disable-content-trust',
    '--grant-all-permissions',
    '--disable',
    '--alias',
    's',
    REMOTE,
  )
  await ok('plugin', 'set', 's', 'LABEL=mine', 'args=one two')
  for (const setting of ['FIXED=no', 'LABEL.other=1', 'NONE=1', '=1']) await refused('plugin', 'set', 's', setting)
  await refused('plugin', 'disable', 's')
  await refused('volume', 'create', '-d', 's', 'data')
  await ok('plugin', 'enable', '--timeout', '20', 's')
  await refused('plugin', 'enable', 's')
  await refused('plugin', 'set', 's', 'LABEL=other')
  await refused('plugin', 'rm', 's')
  await ok('plugin', 'ls')
  await ok('plugin', 'ls', '--no-trunc', '--filter', 'enabled=true', '--format', '{{json .}}')
  await ok('plugin', 'ls', '--quiet', '--filter', 'capability=volumedriver')
  await ok('volume', 'create', '-d', 's', 'data')
  await ok('volume', 'inspect', '--format', '{{.Driver}} {{.Scope}} {{json .Status}}', 'data')
  await refused('plugin', 'disable', 's')
  await ok('plugin', 'disable', '--force', 's')
  await ok('plugin', 'upgrade', '--disable-content-trust', '--grant-all-permissions', '--skip-remote-check', 's')
  await ok('plugin', 'inspect', '--format', '{{.Name}} {{.PluginReference}} {{.Enabled}} {{json .Settings}}', 's')
  for (const part of ['Args', 'Env', 'Interface', 'Linux', 'Mounts', 'Network', 'User'])
    await ok('plugin', 'inspect', '--format', `{{json .Config.${part}}}`, 's')
  await ok('plugin', 'enable', 's')
  await ok('volume', 'rm', 'data')
  await ok('plugin', 'rm', '--force', 's', REMOTE)
  await refused('plugin', 'inspect', 's')
  return printed
}

describe('plugin commands', () => {
  let lab: Lab
  let registry: DebianRegistry
  let folder: string
  let ours: readonly string[]
  before(async () => {
    lab = await Lab.up('plugincli', 1, { images: false })
    registry = await DebianRegistry.start(lab, 1, REGISTRY)
    folder = await buildStorePlugin(join(lab.folder, 'store'), '1')
    ours = await story(folder, args => lab.docker(1, ...args))
  })
  after(() => dispose(registry, lab))

  test('shoal plugin prints what docker plugin prints', async () => {
    const succeeded = (lines: readonly string[]): readonly string[] => lines.filter(line => /^[^\n]*?: 0 /.test(line))
    assert.deepEqual(succeeded(await story(folder, args => lab.shoal(1, ...args))), succeeded(ours))
  })

  test('shoal plugin install removes the plugin when privileges or settings are refused', async () => {
    assert.match((await lab.shoal(1, 'plugin', 'install', REMOTE)).stderr, /permission denied while installing/)
    const unknown = await lab.shoal(1, 'plugin', 'install', '--grant-all-permissions', REMOTE, 'NONE=1')
    assert.match(unknown.stderr, /setting "NONE" not found/)
    assert.equal((await lab.shoal(1, 'plugin', 'create', '--compress', 'packed', folder)).stdout, 'packed\n')
    assert.equal(await lab.ok(1, 'plugin', 'ls', '--format', '{{.Name}}'), 'packed:latest')
  })

  test('a real dockerd answers the same', async () => {
    await using peer = await Peer.up('pluginpeer')
    await using _registry = await DebianRegistry.start(peer, 1, REGISTRY)
    assert.deepEqual(ours, await story(folder, args => peer.docker(args)))
  })
})
