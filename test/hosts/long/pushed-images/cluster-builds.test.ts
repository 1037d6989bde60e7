/** Builds in the cluster, whose results become pushed images, and files as images that tasks mount. */
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, readdirSync, utimesSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { after, before, test } from 'node:test'
import type { PushedImageJson } from '../../../../src/api/engine/pushed-image-json.ts'
import { storeArchiveAsImage } from '../../../../src/features/pushed-images/cli/store-archive.ts'
import { ApiClient } from '../../../../src/client/api-client.ts'
import { SystemClock } from '../../../../src/platform/clock/system-clock.ts'
import { packTar } from '../../../../src/system/tar.ts'
import { dispose } from '../../../support/dispose.ts'
import { Lab, run, type Output } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'

/** Two managers, and a worker without any image that joins later. */
const [FIRST, SECOND, WORKER] = [1, 2, 3]
const WAIT_MS = 60_000
const [OWN, FOREIGN] = process.arch === 'x64' ? ['amd64', 'arm64'] : ['arm64', 'amd64']
const QUICK = { stop_grace_period: '0s', deploy: { mode: 'global', update_config: { parallelism: 0, monitor: '0s' } } }
const IDLE = { deploy: { replicas: 0 } }
let lab: Lab

before(async () => {
  lab = await Lab.up('shoalbuilt', 3, { images: false })
  const settings = join(lab.folder, 'daemon.json')
  writeFileSync(settings, JSON.stringify({ builder: { resources: { memory: '100m' } } }))
  await lab.lab('stop', String(WORKER))
  await Promise.all([lab.form(2, 2), lab.importBusybox([FIRST]), lab.start(WORKER, '--config-file', settings)])
  assert.equal((await lab.shoal(FIRST, 'machine', 'push', '--to', address(FIRST), 'busybox')).status, 0)
  write({
    'shop/web/Dockerfile': [
      'FROM shop_base AS tools',
      'RUN cat /proc/sys/kernel/random/uuid >/random',
      'FROM shop_base',
      'COPY --from=tools /random /',
      'COPY version /',
      'CMD ["httpd", "-f", "-h", "/"]',
    ].join('\n'),
    'shop/web/version': 'one',
  })
  stackFile('shop', {
    web: { ...QUICK, image: 'shop_web', build: 'web', ports: ['8080:80'] },
    base: { ...IDLE, image: 'shop_base', build: { dockerfile_inline: 'FROM busybox\nRUN date +%s%N >/date' } },
  })
})
after(async () => dispose(lab))

const address = (host: number): string => `unix://${lab.socket(host)}`
const pathOf = (name: string): string => join(lab.folder, 'user', name)
const api = (): ApiClient => new ApiClient({ kind: 'unix', path: lab.socket(FIRST) })
const pushed = (): Promise<readonly PushedImageJson[]> => api().get('/swarm/images')
const imageOf = (service: string): Promise<string> =>
  lab.ok(FIRST, 'service', 'inspect', '-f', '{{.Spec.TaskTemplate.ContainerSpec.Image}}', service)
const deployment = (stack: string): readonly string[] => [
  'stack',
  'deploy',
  '-d',
  '--build',
  '-c',
  pathOf(`${stack}/compose.yaml`),
  stack,
]

function write(files: Readonly<Record<string, string>>): void {
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(pathOf(name)), { recursive: true })
    writeFileSync(pathOf(name), text)
  }
}

function stackFile(stack: string, services: object, more: object = {}): void {
  write({ [`${stack}/compose.yaml`]: JSON.stringify({ services, ...more }) })
}

async function deploy(stack: string, host = FIRST): Promise<Output> {
  const output = await lab.shoal(host, ...deployment(stack))
  assert.equal(output.status, 0, output.stderr)
  return output
}

async function untilReads(hosts: readonly number[], service: string, path: string, text: string): Promise<void> {
  for (const host of hosts)
    await eventually(`${service} on h${host} has "${text}" in ${path}`, WAIT_MS, async () => {
      const id = await lab.ok(host, 'ps', '-lq', '-f', `name=${service}`)
      assert.equal(await lab.ok(host, 'exec', id, 'cat', path), text)
      return true
    })
}

async function untilBuilderAnswers(): Promise<void> {
  await eventually('the builder answers', WAIT_MS, async () => {
    const builder = (await api().get('/swarm/builders')).find(({ Labelled }) => Labelled)
    if (builder?.Available !== true) return undefined
    return (await api().hijack(`/swarm/builders/${builder.ID}/grpc`, {}, 'h2c')).destroy()
  })
}

/** Starts a deployment, and returns when its output shows that a step runs. */
async function untilBuilding(stack: string) {
  const child = spawn('deploy/bin/shoal', ['-H', address(FIRST), ...deployment(stack)], { timeout: WAIT_MS })
  let said = ''
  child.stderr.on('data', (chunk: Buffer) => (said += chunk.toString()))
  const ended = once(child, 'close').then(([status]) => ({ status: status as number | null, said }))
  await eventually('the step runs', WAIT_MS, async () => /\d begun\n/.test(said) || undefined)
  return { child, ended }
}

test('an image is built FROM one of the same run, and runs on all nodes, pinned by its digest', async () => {
  const { stderr } = await deploy('shop')
  assert.match(stderr, /\[shop_web tools 2\/2\] RUN cat/)
  assert.match(await imageOf('shop_web'), /^shop_web:latest@sha256:[0-9a-f]{64}$/)
  await untilReads([FIRST, SECOND], 'shop_web', '/version', 'one')
  assert.equal((await pushed()).find(({ Repository }) => Repository === 'shop_web')?.Stack, 'shop')
})

test('the digest stays after a new README, new times, an emptied cache, and through another manager', async () => {
  const [image, catalog] = [await imageOf('shop_web'), await pushed()]
  const isUnchanged = async (host: number): Promise<string> => {
    const { stdout, stderr } = await deploy('shop', host)
    assert.match(stdout + stderr, /Unchanged service shop_\w+\n[^]*Unchanged service/)
    assert.equal(await imageOf('shop_web'), image)
    return stderr
  }
  write({ 'shop/web/README.md': 'new' })
  utimesSync(pathOf('shop/web/version'), 1000, 1000)
  await isUnchanged(FIRST)
  await lab.ok(FIRST, 'builder', 'prune', '-af')
  assert.match(await isUnchanged(FIRST), /RUN cat.*\n(#\d+ .*\n)*#\d+ DONE/)
  await isUnchanged(SECOND)
  const versions = (all: readonly PushedImageJson[]) => all.map(({ Digest, PushedAt }) => [Digest, PushedAt])
  assert.deepEqual(versions(await pushed()), versions(catalog))
})

test('a changed file is rolled out, a node that joins later runs it, and a rollback undoes it', async () => {
  write({ 'shop/web/version': 'two' })
  await deploy('shop')
  const token = await lab.ok(FIRST, 'swarm', 'join-token', '-q', 'worker')
  await lab.ok(WORKER, 'swarm', 'join', '--token', token, '--advertise-addr', '10.99.0.3', '10.99.0.1:2377')
  await untilReads([FIRST, SECOND, WORKER], 'shop_web', '/version', 'two')
  await lab.ok(FIRST, 'service', 'rollback', '-d', 'shop_web')
  await untilReads([WORKER], 'shop_web', '/version', 'one')
})

test('the nodes fetch a new image while the update is still at the first task', async () => {
  const web = { ...QUICK, image: 'early_web', build: 'web', deploy: { mode: 'global', update_config: { delay: '1h' } } }
  stackFile('early', { web })
  for (const version of ['one', 'two']) {
    write({ 'early/web/Dockerfile': `FROM busybox\nRUN echo ${version} >/version\nCMD ["sleep", "600"]` })
    await deploy('early')
    if (version === 'one') await untilReads([FIRST, SECOND, WORKER], 'early_web', '/version', version)
  }
  const image = await imageOf('early_web')
  for (const host of [FIRST, SECOND, WORKER])
    await eventually(`h${host} has the image`, WAIT_MS, async () => lab.ok(host, 'image', 'inspect', image))
  const tasks = await lab.ok(FIRST, 'service', 'ps', '--no-trunc', '--format', '{{.Image}}', 'early_web')
  assert.equal(tasks.split('\n').filter(each => each === image).length, 1)
  await lab.ok(FIRST, 'stack', 'rm', 'early')
})

test('no_cache gives a new image each time, and an image may be built FROM its own name', async () => {
  const dockerfile_inline = 'FROM busybox\nRUN cat /proc/sys/kernel/random/uuid >/random'
  await lab.ok(FIRST, 'tag', 'busybox', 'plain')
  const up = async (): Promise<void> => {
    const { status, stderr } = await lab.shoal(FIRST, 'up', '-f', pathOf('again/compose.yaml'))
    assert.equal(status, 0, stderr)
  }
  stackFile('again', {
    fresh: { ...IDLE, image: 'fresh', build: { dockerfile_inline, no_cache: true } },
    plain: { ...IDLE, image: 'plain', build: { dockerfile_inline: 'FROM plain\nLABEL a=b' } },
  })
  await up()
  const [fresh, plain] = [await imageOf('again_fresh'), await imageOf('again_plain')]
  await up()
  assert.notEqual(await imageOf('again_fresh'), fresh)
  assert.equal(await imageOf('again_plain'), plain)
})

test('a name with a host that was sent with machine push goes to no registry, and stays pushed', async () => {
  const image = 'images.invalid/sent'
  await lab.ok(FIRST, 'tag', 'busybox', image)
  await lab.shoal(FIRST, 'machine', 'push', '--to', address(FIRST), image)
  stackFile('sent', { web: { ...QUICK, image, build: { dockerfile_inline: 'FROM shop_web\nRUN echo 3 >/version' } } })
  await deploy('sent')
  await untilReads([WORKER], 'sent_web', '/version', '3')
  await lab.shoal(FIRST, 'stack', 'rm', 'sent')
  await eventually('only the pushed version is left', WAIT_MS, async () => {
    const left = (await pushed()).filter(({ Repository }) => Repository === image)
    assert.deepEqual(
      left.map(({ Stack, Superseded }) => [Stack, Superseded]),
      [[undefined, false]],
    )
    return true
  })
})

test('a labelled worker builds, with the secrets, SSH keys and further contexts of the client', async () => {
  await lab.ok(FIRST, 'node', 'update', '--label-add', 'shoal.builder=true', 'h3')
  const steps = [
    'FROM busybox',
    'COPY --from=more file /',
    'COPY large /',
    'RUN --mount=type=secret,id=s --mount=type=ssh,required test -S $SSH_AUTH_SOCK && cat /file /run/secrets/s >/all',
    'CMD ["sleep", "600"]',
  ]
  write({ 'far/Dockerfile': steps.join('\n'), 'far/more/file': 'more ', 'far/token': 'token' })
  write({ 'far/large': 'x'.repeat(20_000_000) })
  await run('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', pathOf('far/key')])
  const build = { context: '.', secrets: ['s'], ssh: ['default=./key'], additional_contexts: { more: './more' } }
  stackFile('far', { web: { ...QUICK, image: 'far_web', build } }, { secrets: { s: { file: './token' } } })
  await deploy('far')
  await untilReads([FIRST, SECOND, WORKER], 'far_web', '/all', 'more token')
  assert.match(await lab.ok(WORKER, 'system', 'df', '-v'), /regular/)
  assert.match((await deploy('far', SECOND)).stdout, /Unchanged service far_web/)
})

test('a RUN that eats all memory fails alone: no request fails, and the leader stays', async () => {
  const dockerfile_inline = 'FROM busybox\nRUN head -c 1500000000 /dev/zero | tail -n 1'
  stackFile('greedy', { web: { image: 'greedy', build: { dockerfile_inline } } })
  const leader = (): Promise<string> => lab.ok(FIRST, 'node', 'ls', '--format', '{{.Hostname}} {{.ManagerStatus}}')
  const before = await leader()
  await eventually('the worker answers', WAIT_MS, () => lab.fetch(WORKER, 8080, '/version'))
  let isBuilding = true
  const asking = (async (): Promise<void> => {
    while (isBuilding) assert.equal(await lab.fetch(WORKER, 8080, '/version'), 'one')
  })()
  const building = lab.shoal(FIRST, ...deployment('greedy')).finally(() => (isBuilding = false))
  const [{ stderr }] = await Promise.all([building, asking])
  assert.match(stderr, /out of memory: all build steps together may use 100MiB[^]*failed on h3; nothing was deployed/)
  assert.equal(await leader(), before)
})

test('a stopped or killed client, leader or builder changes nothing, and the next run finishes', async () => {
  const image = await imageOf('far_web')
  const build = (seconds: number) => ({
    dockerfile_inline: `FROM busybox\nRUN echo begun | tee /all; sleep ${seconds}\nCMD ["sleep", "600"]`,
  })
  stackFile('far', { web: { ...QUICK, image: 'far_web', build: build(601) } })
  for (const signal of ['SIGINT', 'SIGKILL'] as const) {
    const { child, ended } = await untilBuilding('far')
    child.kill(signal)
    assert.equal((await ended).status, signal === 'SIGINT' ? 130 : null)
    await eventually('the step has ended', WAIT_MS, async () =>
      readdirSync(join(lab.folder, 'h3/data/snapshots')).some(name => name.startsWith('step')) ? undefined : true,
    )
  }
  for (const host of [FIRST, WORKER]) {
    const { ended } = await untilBuilding('far')
    await lab.lab('kill', String(host))
    assert.match((await ended).said, /connection to the daemon was lost[^]*far_web failed on h3; nothing was deployed/)
    await lab.start(host)
    await untilBuilderAnswers()
    assert.equal(await imageOf('far_web'), image)
  }
  stackFile('far', { web: { ...QUICK, image: 'far_web', build: build(0) } })
  await deploy('far')
  await untilReads([FIRST], 'far_web', '/all', 'begun')
})

test('several platforms make an index, of which nodes and builds take theirs', async () => {
  const platforms = [`linux/${OWN}`, `linux/${FOREIGN}`]
  const cross = 'FROM --platform=$$BUILDPLATFORM busybox AS tools\nARG TARGETARCH\nRUN echo $$TARGETARCH >/arch'
  stackFile('mixed', {
    base: {
      ...IDLE,
      image: 'mixed_base',
      build: { platforms, dockerfile_inline: `${cross}\nFROM scratch\nCOPY --from=tools / /` },
    },
    web: {
      ...QUICK,
      image: 'mixed_web',
      build: { platforms, dockerfile_inline: 'FROM mixed_base\nCMD ["/bin/sleep", "600"]' },
    },
  })
  await deploy('mixed')
  await untilReads([FIRST, SECOND, WORKER], 'mixed_web', '/arch', OWN)
  await eventually('both managers store the index', WAIT_MS, async () => {
    const { Platform, Managers = [] } = (await pushed()).find(({ Repository }) => Repository === 'mixed_web') ?? {}
    assert.equal(Platform, 'linux/amd64,linux/arm64')
    return Managers.every(({ Stored }) => Stored) || undefined
  })
  const dockerfile_inline = 'FROM mixed_base\nRUN ["/bin/true"]'
  stackFile('foreign', { web: { ...IDLE, image: 'foreign', build: { platforms, dockerfile_inline } } })
  // With QEMU on this machine it is built.
  const { status, stderr } = await lab.shoal(FIRST, ...deployment('foreign'))
  if (status !== 0) assert.match(stderr, /install qemu-user-static[^]*build on a node with that processor/)
})

test('files become an image by their content, which every node mounts, also after a prune and a rollback', async () => {
  const { stdin, stdout, stderr } = process
  const { signal } = new AbortController()
  const context = { api, clock: new SystemClock(), stdin, stdout, stderr, environment: {}, signal, setExitCode() {} }
  const store = (text: string): Promise<string> => {
    const open = () => packTar(tar => tar.add({ name: 'page', mtime: new Date(0) }, text))
    return storeArchiveAsImage(context, { stack: 'site', name: 'site_pages', open })
  }
  const mount = async (text: string): Promise<void> => {
    const volumes = [{ type: 'image', source: await store(text), target: '/pages' }]
    stackFile('site', { web: { ...QUICK, image: 'busybox', command: 'sleep 600', volumes } })
    await deploy('site')
    await untilReads([FIRST, WORKER], 'site_web', '/pages/page', text)
  }
  assert.equal(await store('old'), await store('old'))
  await mount('old')
  await mount('new')
  await lab.ok(WORKER, 'system', 'prune', '-af')
  await lab.ok(FIRST, 'service', 'rollback', '-d', 'site_web')
  await untilReads([FIRST, WORKER], 'site_web', '/pages/page', 'old')
  const { stderr: refusal } = await lab.shoal(FIRST, 'machine', 'rmi', '--to', address(FIRST), 'site_pages')
  assert.match(refusal, /needed to run or roll back these services: site_web/)
})

test('images go with their stacks, and their blobs from the managers', async () => {
  const stacks = (await lab.shoal(FIRST, 'stack', 'ls', '--format', '{{.Name}}')).stdout.trim().split('\n')
  for (const stack of stacks) await lab.shoal(FIRST, 'stack', 'rm', stack)
  await eventually('only what the user has pushed is left', WAIT_MS, async () => {
    assert.deepEqual(
      (await pushed()).map(({ Repository }) => Repository),
      ['busybox', 'images.invalid/sent'],
    )
    return true
  })
  await eventually('a manager has the manifest, configuration and layer of busybox', WAIT_MS, async () => {
    const blobs = readdirSync(join(lab.folder, 'h2/data/swarm/images'))
    assert.equal(blobs.length, 3, String(blobs))
    return true
  })
})
