/** The stock docker CLI, Shoal and Debian's docker-registry, on one host of the lab. */
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmdirSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { DebianRegistry, hasRegistry } from '../../../support/debian-registry.ts'
import { EngineClient } from '../../../support/engine-client.ts'
import { Lab, run, type Output } from '../../../support/lab.ts'
import { Terminal } from '../../../support/terminal.ts'
import { eventually } from '../../../support/until.ts'
import { canRunContainers } from '../../end-to-end/engine-fixture.ts'

const skip = !canRunContainers()
  ? 'needs root, busybox-static and a runtime'
  : hasRegistry()
    ? false
    : 'needs docker-registry and skopeo (deploy/setup/install.sh test)'
const PLAIN = 'localhost:5000'
const SECURE = '10.99.0.1:5443'
let lab: Lab
let plain: DebianRegistry
const owned: AsyncDisposable[] = []

before(async () => {
  if (skip !== false) return
  lab = await Lab.up('shoalregistry', 1)
  owned.push(lab)
  plain = await DebianRegistry.start(lab, 1, { address: '127.0.0.1', port: 5000 })
  owned.push(plain)
})
after(async () => {
  for (const each of owned.splice(0).reverse()) await each[Symbol.asyncDispose]()
})

const onHost = (...args: readonly string[]): Promise<Output> => lab.lab('exec', '1', ...args)
const must = async (output: Promise<Output>): Promise<string> => {
  const { status, stdout, stderr } = await output
  assert.equal(status, 0, `${stdout}\n${stderr}`)
  return stdout
}
const downloads = (): readonly string[] => readdirSync(join(lab.folder, 'h1/data/downloads'))
/** Everything that images have on disk. */
const disk = (): readonly string[] =>
  ['layers', 'layers/blobs', 'layers/tmp', 'images/configs', 'downloads']
    .flatMap(folder => readdirSync(join(lab.folder, 'h1/data', folder)).map(name => `${folder}/${name}`))
    .sort()

test('push and pull bring back the same image from a registry', { skip }, async () => {
  const id = await lab.ok(1, 'images', '-q', '--no-trunc', 'busybox')
  await lab.ok(1, 'tag', 'busybox', `${PLAIN}/team/box:1`)
  const pushed = await lab.ok(1, 'push', `${PLAIN}/team/box:1`)
  assert.deepEqual(pushed.replaceAll(/\b[0-9a-f]{12}(?=:)|[0-9a-f]{64}|\d+$/g, 'X').split('\n'), [
    'The push refers to repository [localhost:5000/team/box]',
    'X: Preparing',
    'X: Pushed',
    '1: digest: sha256:X size: X',
  ])
  const digest = /sha256:[0-9a-f]{64}/.exec(pushed)?.[0] ?? ''
  assert.match(await lab.ok(1, 'push', `${PLAIN}/team/box:1`), /Layer already exists/)
  await lab.ok(1, 'tag', 'busybox', `${PLAIN}/other:1`)
  assert.match(await lab.ok(1, 'push', `${PLAIN}/other:1`), /Mounted from team\/box/)
  await lab.ok(1, 'rmi', '-f', id)
  assert.deepEqual(
    disk().filter(name => !/layers\/(blobs|tmp)$/.test(name)),
    [],
  )
  assert.match(await lab.ok(1, 'run', '--rm', `${PLAIN}/team/box:1`, 'echo', 'pulled'), /^pulled$/m)
  assert.equal(
    await lab.ok(1, 'images', '--no-trunc', '--digests', '--format', '{{.ID}} {{.Digest}}', `${PLAIN}/team/box`),
    `${id} ${digest}`,
  )
  assert.match(
    await lab.ok(1, 'pull', `${PLAIN}/team/box:1`),
    new RegExp(`Digest: ${digest}\nStatus: Image is up to date for ${PLAIN}/team/box:1`),
  )
  assert.equal(
    await lab
      .ok(1, 'create', '--pull', 'always', '--name', 'by-digest', `${PLAIN}/team/box@${digest}`, 'true')
      .then(() => lab.ok(1, 'inspect', '-f', '{{.Config.Image}}', 'by-digest')),
    `${PLAIN}/team/box@${digest}`,
  )
  assert.equal(await lab.ok(1, 'ps', '-a', '--format', '{{.Image}}'), `${PLAIN}/team/box`)
  const client = new EngineClient(lab.socket(1))
  const asked = async (name: string): Promise<unknown> =>
    JSON.parse((await client.call('GET', `/distribution/${name}/json`)).body.toString())
  const architecture = await lab.ok(1, 'image', 'inspect', '-f', '{{.Architecture}}', `${PLAIN}/team/box:1`)
  for (const name of [`${PLAIN}/team/box:1`, `${PLAIN}/team/box@${digest}`]) {
    const { Descriptor, Platforms } = (await asked(name)) as {
      Descriptor: { digest: string; size: number }
      Platforms: readonly unknown[]
    }
    assert.deepEqual([Descriptor.digest, Platforms], [digest, [{ architecture, os: 'linux' }]])
    assert.ok(Descriptor.size > 100)
  }
  await assert.rejects(asked(`${PLAIN}/team/box:none`), /404 .*manifest unknown/)
  await lab.ok(1, 'rm', 'by-digest')
  await lab.ok(1, 'tag', `${PLAIN}/team/box:1`, 'busybox:latest')
})

test('shoal login asks for the password on a terminal, and both clients use it', { skip }, async () => {
  await using closed = await DebianRegistry.start(lab, 1, { address: '127.0.0.1', port: 5001, auth: true })
  assert.ok(closed.folder)
  const env = {
    DOCKER_HOST: `unix://${lab.socket(1)}`,
    DOCKER_CONFIG: join(lab.folder, 'cli'),
    DOCKER_CLI_HINTS: 'false',
  }
  const shoal = async (input: string | Buffer, ...args: readonly string[]): Promise<Output> =>
    run('deploy/bin/shoal', args, { env, input })
  assert.match(
    (await shoal('', 'login', 'localhost:5001')).stderr,
    /without a terminal: use --username and --password-stdin/,
  )
  assert.match((await shoal('wrong\n', 'login', '-u', 'user', '--password-stdin', 'localhost:5001')).stderr, /401/)

  await using window = await Terminal.open('deploy/bin/shoal login localhost:5001', { rows: 24, columns: 80, env })
  await window.shows('Username: ')
  window.type('user\r')
  await window.shows('Password: ')
  window.type('secrex\u007ft\r')
  await window.shows('Login Succeeded')
  assert.equal(await window.ended(), 0)
  assert.match((await shoal('', 'login', 'localhost:5001')).stdout, /Login Succeeded/)

  const image = 'localhost:5001/closed/box:1'
  await must(shoal('', 'tag', 'busybox', image))
  assert.match(await must(shoal('', 'push', image)), /digest: sha256:/)
  await must(shoal('', 'rmi', image))
  assert.match(await must(shoal('', 'pull', image)), /^Status: .*\nlocalhost:5001\/closed\/box:1$/m)
  await must(run('docker', ['pull', '-q', image], { env }))
  assert.match(await must(shoal('', 'logout', 'localhost:5001')), /Removing login credentials for localhost:5001/)
  assert.match((await shoal('', 'pull', image)).stderr, /no basic auth credentials/)
  // As PowerShell writes it.
  const saved = Buffer.from('\ufeffsecret\r\n', 'utf16le')
  await must(shoal(saved, 'login', '-u', 'user', '--password-stdin', 'localhost:5001'))
  await must(shoal('', 'rmi', image))
})

test("docker search and shoal search ask a registry's index", { skip }, async () => {
  const results = [
    { name: 'team/box', description: 'a box\nto put things into, which a table cuts short', star_count: 7 },
    { name: 'box', description: '', star_count: 70, is_official: true },
  ]
  mkdirSync(join(lab.folder, 'www/v1'), { recursive: true })
  writeFileSync(join(lab.folder, 'www/v1/_ping'), 'true')
  writeFileSync(join(lab.folder, 'www/v1/search'), JSON.stringify({ results }))
  const serve = ['-v', `${join(lab.folder, 'www')}:/www`, 'busybox', 'httpd', '-f', '-p', '18050', '-h', '/www']
  await lab.ok(1, 'run', '-d', '--name', 'index', '--network', 'host', ...serve)
  const search = async (...args: readonly string[]): Promise<string> =>
    must(lab.shoal(1, 'search', ...args, 'localhost:18050/box'))
  await eventually('the index answers', 10_000, async () =>
    (await lab.docker(1, 'search', 'localhost:18050/box')).status === 0 ? true : undefined,
  )
  assert.equal((await search()).trim(), await lab.ok(1, 'search', 'localhost:18050/box'))
  assert.equal(await search('-f', 'stars=50', '--format', '{{.Name}} {{.IsOfficial}}'), 'box [OK]\n')
  await lab.ok(1, 'rm', '-f', 'index')
})

test('push and pull take --all-tags, --platform and --quiet', { skip }, async () => {
  for (const tag of ['a', 'b']) await lab.ok(1, 'tag', 'busybox', `${PLAIN}/many:${tag}`)
  await lab.ok(1, 'push', '--all-tags', '--quiet', `${PLAIN}/many`)
  await lab.ok(1, 'rmi', `${PLAIN}/many:a`, `${PLAIN}/many:b`)
  await lab.ok(1, 'pull', '--all-tags', `${PLAIN}/many`)
  assert.equal((await lab.ok(1, 'images', '--format', '{{.Tag}}', `${PLAIN}/many`)).split('\n').sort().join(), 'a,b')
  await lab.ok(1, 'push', '--platform', 'linux/amd64', `${PLAIN}/many:a`)
  assert.equal(await lab.ok(1, 'pull', '--platform', 'linux/amd64', '--quiet', `${PLAIN}/many:a`), `${PLAIN}/many:a`)
  await lab.ok(1, 'rmi', `${PLAIN}/many:a`, `${PLAIN}/many:b`)
})

test('a registry with TLS and a password needs a known authority and the right password', { skip }, async () => {
  await using secure = await DebianRegistry.start(lab, 1, { address: '10.99.0.1', port: 5443, tls: true, auth: true })
  const wasThere = existsSync('/etc/shoal')
  mkdirSync('/etc/shoal', { recursive: true })
  try {
    // On the host of the lab alone: nothing of it is seen outside.
    await must(onHost('mount', '-t', 'tmpfs', 'tmpfs', '/etc/shoal'))
    const stranger = await lab.docker(1, 'login', '-u', 'user', '-p', 'secret', SECURE)
    assert.match(stranger.stderr, /x509: certificate signed by unknown authority/)
    await must(onHost('mkdir', '-p', `/etc/shoal/certs.d/${SECURE}`))
    await must(onHost('cp', join(secure.folder, 'ca.crt'), `/etc/shoal/certs.d/${SECURE}/ca.crt`))
    await lab.ok(1, 'tag', 'busybox', `${SECURE}/box:1`)
    assert.match((await lab.docker(1, 'push', `${SECURE}/box:1`)).stderr, /no basic auth credentials/)
    assert.match(
      (await lab.docker(1, 'login', '-u', 'user', '-p', 'wrong', SECURE)).stderr,
      /login attempt to https:\/\/10\.99\.0\.1:5443\/v2\/ failed with status: 401 Unauthorized/,
    )
    assert.match(await lab.ok(1, 'login', '-u', 'user', '-p', 'secret', SECURE), /Login Succeeded/)
    assert.match(
      await must(lab.dockerWith({ input: 'secret' }, 1, 'login', '-u', 'user', '--password-stdin', SECURE)),
      /Login Succeeded/,
    )
    await lab.ok(1, 'push', `${SECURE}/box:1`)
    await lab.ok(1, 'rmi', `${SECURE}/box:1`)
    await lab.ok(1, 'pull', `${SECURE}/box:1`)
    await lab.ok(1, 'logout', SECURE)
    assert.match((await lab.docker(1, 'pull', `${SECURE}/box:1`)).stderr, /no basic auth credentials/)
    await lab.ok(1, 'rmi', `${SECURE}/box:1`)
  } finally {
    await onHost('umount', '/etc/shoal')
    if (!wasThere) rmdirSync('/etc/shoal')
  }
})

test("skopeo copies Shoal's images from a registry and from docker save", { skip }, async () => {
  const folder = join(lab.folder, 'skopeo')
  mkdirSync(folder)
  await lab.ok(1, 'save', '-o', join(folder, 'saved.tar'), 'busybox:latest', `${PLAIN}/team/box:1`)
  const sources = [
    `docker://${PLAIN}/team/box:1`,
    `docker-archive:${join(folder, 'saved.tar')}:docker.io/library/busybox:latest`,
    `oci-archive:${join(folder, 'saved.tar')}:latest`,
  ]
  for (const [at, source] of sources.entries()) {
    await must(
      onHost(
        'skopeo',
        'copy',
        '-q',
        '--insecure-policy',
        '--src-tls-verify=false',
        source,
        `dir:${join(folder, String(at))}`,
      ),
    )
    const { layers } = JSON.parse(readFileSync(join(folder, String(at), 'manifest.json'), 'utf8')) as {
      layers: readonly unknown[]
    }
    assert.equal(layers.length, 1, source)
  }
  // And the other way: what skopeo makes of it, zstd layers and an OCI layout, is loaded and pulled.
  await must(
    onHost(
      'skopeo',
      'copy',
      '-q',
      '--insecure-policy',
      '--src-tls-verify=false',
      '--dest-tls-verify=false',
      '--dest-compress-format',
      'zstd',
      '--format',
      'oci',
      sources[0] as string,
      `docker://${PLAIN}/zstd:1`,
    ),
  )
  await must(
    onHost(
      'skopeo',
      'copy',
      '-q',
      '--insecure-policy',
      '--src-tls-verify=false',
      '--format',
      'oci',
      sources[0] as string,
      `oci-archive:${join(folder, 'oci.tar')}:1`,
    ),
  )
  const id = await lab.ok(1, 'images', '-q', '--no-trunc', 'busybox')
  await lab.ok(1, 'rmi', '-f', id)
  await lab.ok(1, 'pull', '-q', `${PLAIN}/zstd:1`)
  assert.equal(await lab.ok(1, 'run', '--rm', `${PLAIN}/zstd:1`, 'echo', 'zstd'), 'zstd')
  await lab.ok(1, 'rmi', `${PLAIN}/zstd:1`)
  const loaded = /sha256:[0-9a-f]{64}/.exec(await lab.ok(1, 'load', '-i', join(folder, 'oci.tar')))?.[0] ?? ''
  await lab.ok(1, 'tag', loaded, 'busybox:latest')
  assert.equal(await lab.ok(1, 'run', '--rm', 'busybox', 'echo', 'oci'), 'oci')
})

test('push works with registries that refuse ranges, mounts and questions', { skip }, async () => {
  // A layer that the registry has in another repository is asked for there first.
  const behaviours = {
    5101: { rangedBytesMax: 4 * 2 ** 20 },
    5102: { hidesUploadRange: true },
    5103: { mountStatus: 401 },
    5104: { mountStatus: 403 },
    5105: { headStatus: 403 },
  }
  const args = Object.entries(behaviours).map(([port, behaviour]) => `${port}=${JSON.stringify(behaviour)}`)
  const registries = spawn(
    'bash',
    [
      lab.script,
      'exec',
      '1',
      process.execPath,
      join(import.meta.dirname, '../../../support/memory-registry-main.js'),
      ...args,
    ],
    { env: { ...process.env, LAB: lab.name }, stdio: 'ignore' },
  )
  try {
    await eventually('the last registry answers', 20_000, async () =>
      (await onHost('curl', '-so', '/dev/null', 'http://127.0.0.1:5105/v2/')).status === 0 ? true : undefined,
    )
    await lab.ok(1, 'run', '--name', 'big', 'busybox', 'sh', '-c', 'head -c 6000000 /dev/urandom >/random')
    await lab.ok(1, 'commit', 'big', 'big')
    const said: Record<string, string> = {}
    for (const name of [
      ...Object.keys(behaviours).map(port => `localhost:${port}/base:1`),
      'localhost:5103/app:1',
      'localhost:5104/app:1',
    ]) {
      await lab.ok(1, 'tag', 'big', name)
      const { status, stdout, stderr } = await lab.dockerWith({ timeoutMs: 20_000 }, 1, 'push', name)
      const ofLayers = stdout.matchAll(/: (Pushed|Retrying.*|Layer already exists|Mounted from .*)$/gm)
      said[name] = `${status} ${stderr.trim()} ${[...ofLayers].map(([, what]) => what).join()}`
    }
    assert.deepEqual(said, Object.fromEntries(Object.keys(said).map(name => [name, '0  Pushed,Pushed'])))
    await lab.ok(1, 'rm', 'big')
    await lab.ok(1, 'rmi', 'big', ...Object.keys(said))
    assert.equal(await lab.ok(1, 'run', '--rm', 'localhost:5101/base:1', 'sh', '-c', 'wc -c </random'), '6000000')
    await lab.ok(1, 'rmi', 'localhost:5101/base:1')
  } finally {
    const gone = new Promise<void>(resolve => {
      registries.once('exit', () => resolve())
    })
    if (registries.exitCode === null && registries.kill('SIGTERM')) await gone
  }
})

test('a restarted daemon continues an interrupted pull where it stopped', { skip }, async () => {
  const [log, hold] = [join(lab.folder, 'proxy.log'), join(lab.folder, 'hold')]
  writeFileSync(hold, '')
  const proxy = spawn(
    'bash',
    [
      lab.script,
      'exec',
      '1',
      process.execPath,
      join(import.meta.dirname, '../../../support/holding-proxy-main.js'),
      '5002',
      '5000',
      log,
      hold,
    ],
    { env: { ...process.env, LAB: lab.name }, stdio: 'ignore' },
  )
  try {
    await eventually('the proxy answers', 20_000, async () =>
      (await onHost('curl', '-so', '/dev/null', 'http://127.0.0.1:5002/v2/')).status === 0 ? true : undefined,
    )
    await lab.ok(1, 'image', 'prune', '-af')
    const before = disk()
    const pulling = lab.spawnDocker(1, 'pull', 'localhost:5002/team/box:1')
    const ended = new Promise<void>(resolve => {
      pulling.once('exit', () => resolve())
    })
    await eventually('half of it is there', 20_000, async () =>
      downloads().some(name => name.endsWith('.part') && existsSync(join(lab.folder, 'h1/data/downloads', name))) &&
      readFileSync(log, 'utf8').includes('GET /v2/team/box/blobs')
        ? true
        : undefined,
    )
    const part = join(lab.folder, 'h1/data/downloads', downloads().find(name => name.endsWith('.part')) ?? '')
    await eventually('the first half is on disk', 20_000, async () =>
      readFileSync(part).length > 100_000 ? true : undefined,
    )
    await lab.lab('kill', '1')
    await ended
    rmSync(hold)
    await lab.start(1)
    writeFileSync(log, '')
    assert.match(await lab.ok(1, 'pull', 'localhost:5002/team/box:1'), /Status: Downloaded newer image/)
    assert.match(readFileSync(log, 'utf8'), /GET \/v2\/team\/box\/blobs\/sha256:[0-9a-f]{64} bytes=\d{5,}-/)
    assert.equal(await lab.ok(1, 'run', '--rm', 'localhost:5002/team/box:1', 'echo', 'whole'), 'whole')
    assert.deepEqual(downloads(), [])
    await lab.ok(1, 'rmi', 'localhost:5002/team/box:1')
    assert.deepEqual(disk(), before)
  } finally {
    const gone = new Promise<void>(resolve => {
      proxy.once('exit', () => resolve())
    })
    if (proxy.exitCode === null && proxy.kill('SIGTERM')) await gone
  }
})

const imported = async (version: string, name: string): Promise<string> =>
  lab.ok(1, 'import', '-c', `ENV V=${version}`, join(lab.folder, 'busybox.tar'), name)

test('a service pulls missing images, by the digest that it was pinned to', { skip }, async () => {
  await lab.ok(1, 'swarm', 'init', '--advertise-addr', '10.99.0.1')
  await lab.ok(
    1,
    'service',
    'create',
    '-d',
    '--stop-grace-period',
    '1s',
    '--name',
    'pulled',
    `${PLAIN}/team/box:1`,
    'sleep',
    '1000',
  )
  assert.match(
    await lab.ok(1, 'service', 'inspect', '-f', '{{.Spec.TaskTemplate.ContainerSpec.Image}}', 'pulled'),
    /^localhost:5000\/team\/box:1@sha256:[0-9a-f]{64}$/,
  )
  await eventually('the task runs', 30_000, async () =>
    (await lab.ok(1, 'service', 'ps', '--format', '{{.CurrentState}}', 'pulled')).startsWith('Running')
      ? true
      : undefined,
  )
  // A client that does not pin gets what the tag means now, although the host has an older image of that name.
  const moving = `${PLAIN}/team/moving:latest`
  const [old = ''] = [await imported('one', moving), await imported('two', moving)]
  await lab.ok(1, 'push', moving)
  await lab.ok(1, 'tag', old, moving)
  const asked = ['--no-resolve-image', '--stop-grace-period', '1s', '--replicas', '2', '--name', 'moving', moving]
  await lab.ok(1, 'service', 'create', '-d', ...asked, 'sh', '-c', 'echo "V=$V"; sleep 1000')
  await eventually('both tasks have the newer image', 30_000, async () =>
    (await lab.ok(1, 'service', 'logs', '--raw', 'moving')) === 'V=two\nV=two' ? true : undefined,
  )
  await lab.ok(1, 'swarm', 'leave', '--force')
  await eventually('its container is gone', 30_000, async () =>
    (await lab.ok(1, 'ps', '-aq')) === '' ? true : undefined,
  )
})

const SHARED_STACK = `
version: "3.8"
services:
  web:
    image: ${PLAIN}/team/box:1
    command: sh -c "sleep 1000"
    stop_grace_period: 1s
    environment: { B: "2", A: "1" }
    ports: ["8451:80", "8450:81"]
    networks: { front: { aliases: [www] }, back: }
    volumes: ["data:/data", "/tmp:/host:ro", { type: tmpfs, target: /t, tmpfs: { size: 1000000 } }]
    configs: [{ source: b, mode: 0440 }, a]
    healthcheck: { test: "true", interval: 1s }
    cap_add: [net_admin]
    ulimits: { nofile: 1000 }
    extra_hosts: ["other:10.1.1.1"]
    depends_on: [plain]
    deploy: { replicas: 2, resources: { limits: { memory: 50M } }, update_config: { order: start-first } }
  plain: { image: "${PLAIN}/team/box", command: sleep 1000, stop_grace_period: 1s }
networks: { front: , back: { attachable: true } }
volumes: { data: }
configs: { a: { file: ./a.txt }, b: { file: ./a.txt } }
`

test('docker and shoal deploy the same stack in turn without replacing a task', { skip }, async () => {
  await lab.importBusybox([1])
  for (const name of ['box:1', 'box:latest']) {
    await lab.ok(1, 'tag', 'busybox', `${PLAIN}/team/${name}`)
    await lab.ok(1, 'push', '-q', `${PLAIN}/team/${name}`)
  }
  await lab.ok(1, 'swarm', 'init', '--advertise-addr', '10.99.0.1')
  const file = join(lab.folder, 'shared.yaml')
  writeFileSync(file, SHARED_STACK)
  writeFileSync(join(lab.folder, 'a.txt'), 'a')
  const tasks = async (): Promise<string> =>
    (await lab.ok(1, 'stack', 'ps', '-q', '--no-trunc', 'shared')).split('\n').sort().join(' ')
  const deploys = [
    ['docker', 'always'],
    ['shoal', 'always'],
    ['docker', 'changed'],
    ['shoal', 'never'],
    ['docker', 'always'],
  ] as const
  let first: string | undefined
  for (const [tool, resolve] of deploys) {
    const args = ['stack', 'deploy', '--with-registry-auth', '--resolve-image', resolve, '-c', file, 'shared'] as const
    const { status, stderr } = await lab[tool](1, ...args)
    assert.equal(status, 0, stderr)
    first ??= await eventually('its tasks run', 30_000, async () => {
      const states = await lab.ok(1, 'stack', 'ps', '--format', '{{.CurrentState}}', 'shared')
      return /^(Running.*\n?){3}$/.test(states) ? tasks() : undefined
    })
    const images = await lab.ok(1, 'stack', 'services', '--format', '{{.Image}}', 'shared')
    assert.equal(await tasks(), first, `${tool} ${resolve}: ${images}`)
  }
  await lab.ok(1, 'swarm', 'leave', '--force')
  await eventually('its containers are gone', 30_000, async () =>
    (await lab.ok(1, 'ps', '-aq')) === '' ? true : undefined,
  )
})

test('pull refuses a layer that was changed in the registry, and leaves nothing of it', { skip }, async () => {
  await lab.ok(1, 'image', 'prune', '-af')
  const before = disk()
  const [layer = ''] = await plain.layers('team/box', '1')
  const path = plain.blobPath(layer)
  const bytes = readFileSync(path)
  bytes[1000] = (bytes[1000] ?? 0) ^ 1
  truncateSync(path)
  writeFileSync(path, bytes)
  const refused = await lab.docker(1, 'pull', `${PLAIN}/team/box:1`)
  assert.equal(refused.status, 1)
  assert.match(refused.stderr, new RegExp(`filesystem layer verification failed for digest ${layer}`))
  assert.deepEqual(disk(), before)
})
