/** Today's docker CLI, buildx and Compose, as people use them, on one host and on a swarm of three. */
import assert from 'node:assert/strict'
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { ComposeProject } from '../../../support/compose-project.ts'
import { installPlugins } from '../../../support/current-clients.ts'
import { CURRENT_DOCKER, unpackCurrentDocker } from '../../../support/current-docker.ts'
import { Lab, run, type Output } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'

const SOON_MS = 20_000

await unpackCurrentDocker()
let lab: Lab

before(async () => {
  lab = await Lab.up('shoallongclients', 3)
})
after(async () => {
  await lab[Symbol.asyncDispose]()
})

async function docker(host: number, ...args: readonly string[]): Promise<Output> {
  return run(CURRENT_DOCKER.docker, args, { env: { DOCKER_HOST: `unix://${lab.socket(host)}` } })
}
async function ok(...args: readonly string[]): Promise<string> {
  return okOn(1, ...args)
}
async function okOn(host: number, ...args: readonly string[]): Promise<string> {
  const { status, stdout, stderr } = await docker(host, ...args)
  assert.equal(status, 0, `docker ${args.join(' ')}: ${stderr}`)
  return stdout.trim()
}

/** For fields that are newer than the client. */
async function askApi52(path: string, body?: object): Promise<string> {
  const post = body === undefined ? [] : ['--json', JSON.stringify(body)]
  const { status, stdout } = await run('curl', [
    '-s',
    '--fail-with-body',
    '--unix-socket',
    lab.socket(1),
    ...post,
    `http://d/v1.52${path}`,
  ])
  assert.equal(status, 0, stdout)
  return stdout
}

test("today's docker build, Compose and bake build images by BuildKit's API", async () => {
  const config = join(lab.folder, 'config')
  installPlugins(config)
  const env = { DOCKER_HOST: `unix://${lab.socket(1)}`, DOCKER_CONFIG: config }
  const folder = join(lab.folder, 'built')
  const inFolder = async (...args: readonly string[]): Promise<Output> =>
    run('sh', ['-c', 'cd "$0" && exec "$@"', folder, CURRENT_DOCKER.docker, ...args], { env })
  const done = async (...args: readonly string[]): Promise<string> => {
    const { status, stdout, stderr } = await inFolder(...args)
    assert.equal(status, 0, `docker ${args.join(' ')}: ${stderr}`)
    return `${stdout}${stderr}`
  }
  mkdirSync(join(folder, 'ignored'), { recursive: true })
  const steps = ['ARG WHO=nobody', 'COPY . /c', 'RUN --mount=type=secret,id=key cp /run/secrets/key /key || true']
  const files = {
    Dockerfile: ['FROM busybox', ...steps, 'RUN ls /c >/list && echo $WHO >/who', 'CMD ["sleep", "1000"]'].join('\n'),
    '.dockerignore': 'ignored\n',
    key: 'a key',
    'compose.yaml': 'services:\n  web: { build: { context: ., args: { WHO: compose } }, stop_grace_period: 0s }\n',
    'docker-bake.hcl': 'target "default" {\n  tags = ["baked:1"]\n  args = { WHO = "bake" }\n}\n',
  }
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text)
  assert.match(
    await done('build', '--progress=plain', '-t', 'site:2', '--secret', 'id=key,src=key', '.'),
    /\[4\/4\] RUN/,
  )
  const read = 'cat /key /who; ls /c'
  assert.match(await done('run', '--rm', 'site:2', 'sh', '-c', read), /^a keynobody\nDockerfile\ncompose.yaml\n/)
  assert.match(await done('build', '--progress=plain', '--secret', 'id=key,src=key', '.'), /CACHED/)
  await done('compose', 'up', '-d', '--build')
  assert.match(await done('compose', 'exec', '-T', 'web', 'cat', '/who'), /^compose/)
  await done('compose', 'down')
  await done('buildx', 'bake', '-f', 'docker-bake.hcl')
  assert.match(await done('run', '--rm', 'baked:1', 'cat', '/who'), /^bake/)
  writeFileSync(join(folder, 'Dockerfile'), 'FROM busybox\nRUN --mount=type=cache,target=/c echo kept >/c/x\n')
  await done('build', '.')
  for (const filter of ['until=24h', 'id=other', 'type=regular']) {
    await done('buildx', 'prune', '-af', '--filter', filter)
    assert.match(await done('buildx', 'du'), /5B/, `prune --filter ${filter} removed a cache that it protects`)
  }
  assert.match(await done('buildx', 'prune', '-af', '--filter', 'type=exec.cachemount'), /5B/)
  writeFileSync(join(folder, 'Dockerfile'), 'FROM busybox\nRUN exit 3\n')
  assert.match((await inFolder('build', '.')).stderr, /did not complete successfully: exit code: 3/)
})

test("today's docker runs, changes, copies and removes containers and images", async () => {
  const [client = '', server = ''] = (await ok('version', '-f', '{{.Client.APIVersion}} {{.Server.APIVersion}}')).split(
    ' ',
  )
  assert.ok(Number(client.slice(2)) >= 51 && Number(server.slice(2)) >= 54, `${client} ${server}`)
  await ok('run', '-d', '--name', 'site', '-m', '64m', '-p', '8080:80', 'busybox', 'httpd', '-f', '-h', '/')
  assert.match(await ok('ps'), /site/)
  assert.match(await ok('stats', '--no-stream', 'site'), /64MiB/)
  assert.match(await ok('top', 'site'), /httpd/)
  assert.match(await ok('port', 'site'), /80\/tcp -> 0\.0\.0\.0:8080/)
  await ok('update', '-m', '32m', '--memory-swap', '64m', 'site')
  assert.equal(await ok('inspect', '-f', '{{.HostConfig.Memory}}', 'site'), String(32 * 2 ** 20))
  writeFileSync(join(lab.folder, 'file'), 'copied')
  await ok('cp', join(lab.folder, 'file'), 'site:/file')
  assert.equal(await ok('exec', 'site', 'cat', '/file'), 'copied')
  assert.match(await ok('diff', 'site'), /^A \/file$/m)
  await ok('commit', 'site', 'site:1')
  await ok('save', '-o', join(lab.folder, 'site.tar'), 'site:1')
  await ok('rmi', 'site:1')
  assert.match(await ok('load', '-i', join(lab.folder, 'site.tar')), /Loaded image: site:1/)
  assert.match(await ok('images'), /^site +1 /m)
  assert.match(await ok('system', 'df'), /Containers +1 +1 /)
  assert.match(await ok('system', 'df', '-v'), /site/)
  assert.match(await ok('events', '--since', '1h', '--until', String(Date.now() / 1000)), /container start .*name=site/)
  await ok('rm', '-f', 'site')
  assert.match(await ok('system', 'prune', '-af'), /Total reclaimed space/)
  await ok('import', join(lab.folder, 'busybox.tar'), 'busybox:latest')
})

test("today's Compose brings a project up, works in it, and takes it down", async () => {
  const project = new ComposeProject(lab, 'test/hosts/long/clients/current-clients/shop')
  const compose = project.ok.bind(project)
  await compose('up', '-d', '--wait', 'web', 'cache', 'worker')
  assert.match(await compose('logs', 'migration'), /migrated/)
  assert.equal(await compose('exec', '-T', 'web', 'wget', '-qO-', 'localhost'), '<h1>shop</h1>')
  assert.equal(await compose('run', '--rm', '-T', 'database', 'cat', '/data/password'), 'a password')
  assert.equal(await compose('exec', '-T', 'worker', 'cat', '/settings'), 'level=debug')
  await compose('cp', join(project.folder, 'password'), 'worker:/copy')
  assert.equal(await compose('exec', '-T', 'worker', 'cat', '/copy'), 'a password')
  await compose('up', '-d', '--wait', '--scale', 'web=3', 'web')
  assert.equal((await compose('ps', '-q', 'web')).split('\n').length, 3)
  await project.during(['logs', '-f', 'worker'], output =>
    eventually('a log that grows', SOON_MS, async () => (output().match(/tick/g) ?? []).length > 5 || undefined).then(),
  )
  await project.during(['watch', '--no-up', 'worker'], async output => {
    const synced = async (): Promise<string> => compose('exec', '-T', 'worker', 'sh', '-c', 'ls /synced || true')
    await eventually('the watch', SOON_MS, async () => output().includes('Watch enabled') || undefined)
    writeFileSync(join(project.folder, 'source/second'), '')
    await eventually('the file there', SOON_MS, async () => (await synced()).includes('second') || undefined)
    rmSync(join(project.folder, 'source/second'))
    await eventually('the file gone', SOON_MS, async () => !(await synced()).includes('second') || undefined)
    assert.doesNotMatch(output(), /Error/)
  })
  await compose('down', '-v')
  assert.equal(await ok('ps', '-aq'), '')
  assert.equal(await ok('volume', 'ls', '-q'), '')
})

test("today's docker runs services and stacks on a swarm of three", async () => {
  await ok('swarm', 'init', '--advertise-addr', '10.99.0.1')
  const token = await ok('swarm', 'join-token', '-q', 'manager')
  for (const host of [2, 3]) await okOn(host, 'swarm', 'join', '--token', token, '10.99.0.1:2377')
  assert.equal((await ok('node', 'ls', '-q')).split('\n').length, 3)
  await ok('service', 'create', '-q', '--name', 'web', '--replicas', '3', 'busybox', 'sleep', '1000')
  // The flags for swap came with docker 29, which Debian does not have.
  await askApi52('/services/create', {
    Name: 'api',
    Mode: { Replicated: { Replicas: 3 } },
    TaskTemplate: {
      ContainerSpec: { Image: 'busybox', Args: ['sleep', '1000'] },
      Resources: { Limits: { MemoryBytes: 64 * 2 ** 20 }, SwapBytes: 32 * 2 ** 20, MemorySwappiness: 10 },
    },
  })
  assert.match(await askApi52('/services/api'), /"SwapBytes":33554432,"MemorySwappiness":10/)
  const task = await eventually(
    'a task runs here',
    SOON_MS,
    async () =>
      (await ok('ps', '-q', '--filter', 'label=com.docker.swarm.service.name=api')).split('\n')[0] || undefined,
  )
  assert.equal(await ok('inspect', '-f', '{{.HostConfig.MemorySwap}}', task), String(96 * 2 ** 20))
  await ok('service', 'scale', '-d', 'api=1')
  writeFileSync(join(lab.folder, 'stack.yaml'), 'services: {web: {image: busybox, command: httpd -f}}\n')
  await ok('stack', 'deploy', '-d', '-c', join(lab.folder, 'stack.yaml'), 'office')
  await eventually('the stack runs', SOON_MS, async () =>
    (await ok('stack', 'services', 'office')).includes(' 1/1 ') ? true : undefined,
  )
  const status = await askApi52('/networks/office_default')
  assert.match(status, /"IPsInUse":\d+,"DynamicIPsAvailable":2\d\d/)
  await ok('stack', 'rm', 'office')
  await ok('service', 'rm', 'api', 'web')
})
