import assert from 'node:assert/strict'
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, describe, test } from 'node:test'
import { MEDIA } from '../../../../agent/engine/registry/manifest.ts'
import type { Plugin } from '../../../../src/api/engine/plugin-json.ts'
import { DebianRegistry } from '../../../support/debian-registry.ts'
import { dispose } from '../../../support/dispose.ts'
import { CURL, Lab } from '../../../support/lab.ts'
import { buildStorePlugin } from '../../../support/store-plugin.ts'
import { eventually } from '../../../support/until.ts'

const REMOTE = '10.99.0.1:5000/team/store'
const FLAGS = ['--insecure-registry', '10.99.0.1:5000']
const WAIT_MS = 60_000

/** The tests build on each other: host 1 makes the plugin and leads the swarm, host 2 installs it. */
describe('managed plugins', () => {
  let lab: Lab
  let registry: DebianRegistry
  before(async () => {
    lab = await Lab.up('plugins', 2, { flags: FLAGS })
    registry = await DebianRegistry.start(lab, 1, { address: '10.99.0.1', port: 5000 })
  })
  after(() => dispose(registry, lab))

  const build = (name: string, config?: object): Promise<string> =>
    buildStorePlugin(join(lab.folder, name), name, config)
  const inspect = async (name: string): Promise<Plugin> =>
    JSON.parse(await lab.ok(2, 'plugin', 'inspect', '-f', '{{json .}}', name)) as Plugin
  const status = async (): Promise<Readonly<Record<string, unknown>>> =>
    JSON.parse(await lab.ok(2, 'volume', 'inspect', '-f', '{{json .Status}}', 'data')) as Record<string, unknown>
  const withData = (script: string): Promise<string> =>
    lab.ok(2, 'run', '--rm', '--network', 'none', '-v', 'data:/data', 'busybox', 'sh', '-c', script)
  const mountsOf = async (host: number): Promise<string> =>
    (await lab.lab('exec', String(host), 'grep', `h${host}/data/plugins`, '/proc/self/mountinfo')).stdout
  async function refused(host: number, line: string, message: RegExp): Promise<void> {
    const output = await lab.docker(host, ...line.split(' '))
    assert.notEqual(output.status, 0, line)
    assert.match(output.stderr, message)
  }
  async function pluginPid(): Promise<number> {
    return Number(readFileSync(join(lab.folder, 'h2/exec/c', (await inspect('store')).Id.slice(0, 24), 'pid'), 'utf8'))
  }

  test('a created plugin is enabled, serves a container, and is no container itself', async () => {
    await lab.ok(1, 'plugin', 'create', `${REMOTE}:1`, await build('1'))
    await lab.ok(1, 'plugin', 'enable', `${REMOTE}:1`)
    const mount = `type=volume,src=first,dst=/data,volume-driver=${REMOTE}:1`
    await lab.ok(1, 'run', '--rm', '--network', 'none', '--mount', mount, 'busybox', 'sh', '-c', 'echo one >/data/file')
    const folder = await lab.ok(1, 'volume', 'inspect', '-f', '{{.Mountpoint}}', 'first')
    assert.match(folder, /plugins\/[0-9a-f]{64}\/propagated-mount\/data\/first$/)
    assert.equal(readFileSync(join(folder, 'file'), 'utf8'), 'one\n')
    assert.equal(await lab.ok(1, 'ps', '-aq'), '')
    await lab.ok(1, 'volume', 'rm', 'first')
    await lab.ok(1, 'plugin', 'disable', `${REMOTE}:1`)
    assert.equal(await mountsOf(1), '')
  })

  test('a pushed plugin is installed only with its privileges, under an alias and with settings', async () => {
    await lab.ok(1, 'plugin', 'push', `${REMOTE}:1`)
    const denied = await lab.dockerWith({ input: 'n\n' }, 2, 'plugin', 'install', `${REMOTE}:1`)
    for (const privilege of ['network: [host]', 'mount: [/usr/share]', 'device: [/dev/kmsg]', '[CAP_SYS_ADMIN]'])
      assert.ok(denied.stdout.includes(privilege), denied.stdout + denied.stderr)
    const url = `http://d/plugins/pull?remote=${REMOTE}:1`
    const post = ['--unix-socket', lab.socket(2), '-H', 'Content-Type: application/json', '-d', '[]', url]
    assert.match((await lab.lab('exec', '2', 'curl', '-s', ...post)).stdout, /incorrect privileges/)
    assert.equal(await lab.ok(2, 'plugin', 'ls', '-q'), '')
    await lab.ok(2, 'plugin', 'install', '--grant-all-permissions', '--alias', 'store', `${REMOTE}:1`, 'LABEL=mine')
    assert.equal(await lab.ok(2, 'plugin', 'ls', '--format', '{{.Name}} {{.Enabled}}'), 'store:latest true')
    assert.equal(await lab.ok(2, 'info', '-f', '{{.Plugins.Volume}}'), '[local store:latest store]')
    await lab.ok(2, 'volume', 'create', '-d', 'store', 'data')
    assert.deepEqual(await status(), { version: '1', label: 'mine', argument: '', hasMarker: 0, hasDevice: 1 })
    await withData('echo kept >/data/file')
  })

  test('a plugin with volumes is disabled only by force, and takes settings only then', async () => {
    await refused(2, 'plugin disable store', /plugin store:latest is in use/)
    await refused(2, 'plugin rm store', /plugin store:latest is in use/)
    await refused(2, 'plugin set store LABEL=x', /cannot set on an active plugin/)
    await refused(2, `plugin install --grant-all-permissions --alias store ${REMOTE}:1`, /already exists/)
    await lab.ok(2, 'plugin', 'disable', '-f', 'store')
    await refused(2, 'run --rm -v data:/data busybox true', /plugin store:latest found but disabled/)
    await refused(2, 'plugin set store FIXED=no', /"FIXED" is not settable/)
    const shown = join(lab.folder, 'shown')
    await lab.ok(2, 'plugin', 'set', 'store', `host.source=${shown}`, 'args=--fail')
    await refused(2, 'plugin enable store', /shown" of its mount \/host does not exist; create it, or run/)
    mkdirSync(shown)
    writeFileSync(join(shown, 'marker'), '')
    await refused(2, 'plugin enable store', /exited with status 3 .*: the storage is not configured/)
    assert.equal(await mountsOf(2), '')
    await lab.ok(2, 'plugin', 'set', 'store', 'args=--fast')
    await lab.ok(2, 'plugin', 'enable', 'store')
    assert.deepEqual(await status(), { version: '1', label: 'mine', argument: '--fast', hasMarker: 1, hasDevice: 1 })
  })

  test('an upgrade keeps the id, the settings and the data', async () => {
    const { Id } = await inspect('store')
    await lab.ok(1, 'plugin', 'create', '--compress', `${REMOTE}:2`, await build('2'))
    await lab.ok(1, 'plugin', 'push', `${REMOTE}:2`)
    await lab.ok(2, 'plugin', 'disable', '-f', 'store')
    const upgrade = 'plugin upgrade --grant-all-permissions --skip-remote-check store'
    await refused(2, `${upgrade} ${REMOTE}:3`, /manifest for .* not found/)
    await lab.ok(2, ...upgrade.split(' '), `${REMOTE}:2`)
    await lab.ok(2, 'plugin', 'enable', 'store')
    const upgraded = await inspect('store')
    assert.deepEqual([upgraded.Id, upgraded.PluginReference], [Id, `${REMOTE}:2`])
    assert.deepEqual(await status(), { version: '2', label: 'mine', argument: '--fast', hasMarker: 1, hasDevice: 1 })
    assert.equal(await withData('cat /data/file'), 'kept')
  })

  test('events name each change of a plugin', async () => {
    const until = String(Date.now() / 1000)
    const filter = ['--filter', 'type=plugin', '--format', '{{.Action}}']
    const actions = await lab.ok(2, 'events', '--since', '1', '--until', until, ...filter)
    assert.deepEqual(actions.split('\n'), ['pull', 'enable', 'disable', 'enable', 'disable', 'pull', 'enable'])
  })

  test('a plugin outlives the daemon, and is restarted after a crash', async () => {
    const pid = await pluginPid()
    await lab.lab('kill', '2')
    await lab.start(2, ...FLAGS)
    assert.equal(await withData('cat /data/file'), 'kept')
    assert.equal(await pluginPid(), pid)
    process.kill(pid, 'SIGKILL')
    await eventually('the plugin has ended', WAIT_MS, async () => (existsSync(`/proc/${pid}`) ? undefined : true))
    assert.equal(await withData('cat /data/file'), 'kept')
    assert.notEqual(await pluginPid(), pid)
  })

  test('after a reboot a container with a restart policy gets its volume again', async () => {
    const script = 'cat /data/file; exec sleep 1000'
    const flags = ['-d', '--name', 'user', '--restart', 'always', '--network', 'none', '-v', 'data:/data']
    await lab.ok(2, 'run', ...flags, 'busybox', 'sh', '-c', script)
    const logged = (text: string): Promise<true> =>
      eventually(text, WAIT_MS, async () => ((await lab.ok(2, 'logs', 'user')) === text ? true : undefined))
    await logged('kept')
    await lab.lab('reboot', '2')
    await lab.start(2, ...FLAGS)
    await logged('kept\nkept')
    await lab.ok(2, 'rm', '-f', 'user')
  })

  test('services run on the node that has their plugin, named with or without the tag', async () => {
    await lab.form(2, 1)
    for (const [name, driver] of Object.entries({ short: 'store', tagged: 'store:latest' })) {
      const mount = `type=volume,src=data,dst=/data,volume-driver=${driver}`
      const flags = ['--name', name, '--mode', 'replicated-job', '--no-resolve-image', '--mount', mount]
      await lab.ok(1, 'service', 'create', '-q', ...flags, 'busybox', 'sh', '-c', `hostname >/data/${name}`)
      assert.match(await lab.ok(1, 'service', 'ps', '--format', '{{.Node}} {{.CurrentState}}', name), /h2 Complete/)
    }
    assert.equal(await withData('ls /data'), 'file\nshort\ntagged')
  })

  test('CSI plugins are enabled without an activation, and other types are refused by name', async () => {
    const types = (...names: readonly string[]): object => ({ interface: { types: names, socket: 'store.sock' } })
    await lab.ok(
      1,
      'plugin',
      'create',
      'csi',
      await build('csi', types('docker.csicontroller/1.0', 'docker.csinode/1.0')),
    )
    await lab.ok(1, 'plugin', 'enable', 'csi')
    assert.equal(await lab.ok(1, 'plugin', 'ls', '-f', 'capability=csinode', '--format', '{{.Name}}'), 'csi:latest')
    assert.equal(await lab.ok(1, 'info', '-f', '{{.Plugins.Volume}}'), '[local]')
    await lab.ok(1, 'plugin', 'create', 'logs', await build('logs', types('docker.logdriver/1.0')))
    await refused(1, 'plugin enable logs', /has the type docker.logdriver\/1.0, which is not supported/)
  })

  test("a plugin gets the host's /dev, all devices, its namespaces, and a folder for dockerd's state", async () => {
    const mounts = [
      { source: '/dev', destination: '/dev', type: 'bind', options: ['rbind'] },
      { source: '/var/lib/docker/plugins/', destination: '/host', type: 'bind', options: ['rbind'] },
    ]
    const linux = { allowAllDevices: true, capabilities: ['CAP_SYS_ADMIN'] }
    await lab.ok(1, 'plugin', 'create', 'wide', await build('wide', { mounts, linux, pidhost: true, ipchost: true }))
    writeFileSync(join(lab.folder, 'h1/data/plugins/state/marker'), '')
    await lab.ok(1, 'plugin', 'enable', 'wide')
    await lab.ok(1, 'volume', 'create', '-d', 'wide', 'wide')
    assert.equal(await lab.ok(1, 'volume', 'inspect', '-f', '{{.Status.hasMarker}}{{.Status.hasDevice}}', 'wide'), '11')
  })

  test('an image is refused as a plugin, and the layers of a plugin are applied in order', async () => {
    const folder = await build('layers')
    writeFileSync(join(folder, 'Dockerfile'), 'FROM busybox\nCOPY rootfs /\nRUN rm /bin/ls\n')
    assert.equal((await lab.shoal(1, 'build', '--network', 'none', '-t', `${REMOTE}:image`, folder)).status, 0)
    await lab.ok(1, 'push', `${REMOTE}:image`)
    await refused(1, `plugin install --grant-all-permissions ${REMOTE}:image`, /\(image\) when fetching/)
    const curl = async (tag: string, ...args: readonly string[]): Promise<string> => {
      const url = `http://10.99.0.1:5000/v2/team/store/manifests/${tag}`
      const headers = ['Accept', 'Content-Type'].flatMap(name => ['-H', `${name}: ${MEDIA.dockerManifest}`])
      return (await lab.lab('client', ...CURL, ...headers, ...args, url)).stdout
    }
    const { layers } = JSON.parse(await curl('image')) as { readonly layers: readonly unknown[] }
    assert.equal(layers.length, 3)
    await curl('layers', '-X', 'PUT', '-d', JSON.stringify({ ...(JSON.parse(await curl('1')) as object), layers }))
    await lab.ok(1, 'plugin', 'install', '--grant-all-permissions', '--alias', 'layers', `${REMOTE}:layers`)
    const id = await lab.ok(1, 'plugin', 'inspect', '-f', '{{.ID}}', 'layers')
    const pid = readFileSync(join(lab.folder, 'h1/exec/c', id.slice(0, 24), 'pid'), 'utf8').trim()
    const programs = readdirSync(`/proc/${pid}/root/bin`)
    assert.deepEqual([programs.includes('cat'), programs.includes('ls')], [true, false])
  })

  test('plugins stop with a daemon that ends its containers, and come back with the next', async () => {
    await lab.lab('stop', '2')
    await lab.start(2, ...FLAGS, '--live-restore=false')
    const pid = await pluginPid()
    await lab.lab('stop', '2')
    assert.equal(existsSync(`/proc/${pid}`), false)
    assert.equal(await mountsOf(2), '')
    await lab.start(2, ...FLAGS)
    assert.equal(await withData('cat /data/file'), 'kept')
  })

  test('a forced removal leaves no process, mount or file', async () => {
    const pid = await pluginPid()
    await lab.ok(2, 'plugin', 'rm', '-f', 'store')
    assert.equal(existsSync(`/proc/${pid}`), false)
    assert.equal(await mountsOf(2), '')
    assert.deepEqual(readdirSync(join(lab.folder, 'h2/data/plugins')), ['state'])
  })
})
