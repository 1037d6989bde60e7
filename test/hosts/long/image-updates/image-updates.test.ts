/** The label shoal.update on three managers, with Debian's registry behind a login. */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import type { ImageUpdateStatusJson } from '../../../../src/features/image-updates/model.ts'
import type { Service } from '../../../../src/api/engine/swarm-json.ts'
import { DebianRegistry, hasRegistry } from '../../../support/debian-registry.ts'
import { dispose } from '../../../support/dispose.ts'
import { EngineClient } from '../../../support/engine-client.ts'
import { Lab, run } from '../../../support/lab.ts'
import { ProjectFolder } from '../../../support/project-folder.ts'
import { eventually } from '../../../support/until.ts'

const skip = hasRegistry() ? false : 'needs docker-registry and skopeo (deploy/setup/install.sh test)'
const REGISTRY = '10.99.0.1:5000'
const SOON_MS = 60_000

let lab: Lab
let registry: DebianRegistry
before(async () => {
  if (skip !== false) return
  lab = await Lab.up('shoallongimages', 3, { flags: ['--insecure-registry', REGISTRY] })
  await lab.form(3, 3)
  registry = await DebianRegistry.start(lab, 1, { address: '10.99.0.1', port: 5000, auth: true })
  await lab.dockerWith({ input: 'secret' }, 1, 'login', '-u', 'user', '--password-stdin', REGISTRY)
  await shoal('login', '-u', 'user', '-p', 'secret', REGISTRY)
})
after(async () => dispose(registry, lab))

async function shoal(...args: readonly string[]): Promise<string> {
  const env = { DOCKER_CONFIG: join(lab.folder, 'client') }
  const { status, stdout, stderr } = await run('deploy/bin/shoal', ['-H', `unix://${lab.socket(2)}`, ...args], { env })
  assert.ok(status === 0 || args[0] === 'status', stdout + stderr)
  return stdout + stderr
}
let pushes = 0
/** @returns the image with its digest */
async function push(name: string, program = 'sleep'): Promise<string> {
  const [image, command] = [`${REGISTRY}/${name}`, JSON.stringify([program, String(600 + ++pushes)])]
  await lab.ok(1, 'import', '-c', `CMD ${command}`, join(lab.folder, 'busybox.tar'), image)
  return `${image}@${/sha256:\w{64}/.exec(await lab.ok(1, 'push', image))?.[0]}`
}
const get = async <T>(path: string): Promise<T> => new EngineClient(lab.socket(2)).get<T>(path)
const statusOf = async (name: string): Promise<ImageUpdateStatusJson | undefined> =>
  (await get<readonly ImageUpdateStatusJson[]>('/shoal/image-updates')).find(({ Service }) => Service === name)
async function runs(name: string, image: string, state = 'completed'): Promise<void> {
  await eventually(`${name} runs ${image}, ${state}`, SOON_MS, async () => {
    const { Spec, UpdateStatus } = await get<Service>(`/services/${name}`)
    const seen = [Spec?.TaskTemplate?.ContainerSpec?.Image, UpdateStatus?.State]
    assert.deepEqual(seen, [image, state], `${seen.join(' ')}: ${UpdateStatus?.Message}`)
    return true
  })
}
const count = (request: string): number => registry.requests().filter(each => each.startsWith(request)).length
async function checks(request: string, more: number): Promise<void> {
  const wanted = count(request) + more
  await eventually(`${more} more of ${request}`, SOON_MS, async () => count(request) >= wanted || undefined)
}
const serviceOf = (image: string, labels: string): string =>
  `{image: "${REGISTRY}/${image}", init: true, deploy: {update_config: {monitor: 2s}, ` +
  `rollback_config: {monitor: 1s}, labels: {shoal.update.every: 1s, ${labels}}}}`

test('a moved tag comes with the stored login; a bad image is rolled back, told and skipped', { skip }, async () => {
  const HEAD = 'HEAD /v2/app/manifests/stable'
  const first = await push('app:stable')
  const [web, told] = ['digest', 'notify'].map(label => serviceOf('app:stable', `shoal.update: ${label}`))
  using project = new ProjectFolder({ 'compose.yaml': `services: {web: ${web}, told: ${told}}` })
  const file = join(project.path, 'compose.yaml')
  await shoal('up', '-f', file, '-p', 'a', '--with-registry-auth')
  const [pulls, versions] = [count('GET /v2/app/'), await lab.ok(2, 'service', 'inspect', 'a_web', 'a_told')]
  await checks(HEAD, 3)
  assert.equal(count('GET /v2/app/'), pulls)
  assert.equal(await lab.ok(2, 'service', 'inspect', 'a_web', 'a_told'), versions)

  const second = await push('app:stable')
  await runs('a_web', second)
  assert.equal((await statusOf('a_told'))?.Image, first)
  assert.match(await shoal('status'), /There is a newer image for a_told/)
  assert.match(
    await shoal('service', 'updates'),
    /a_told +notify .* stable@\w{12} +available.*\na_web +digest .* up to date/,
  )
  assert.match(await shoal('stack', 'history', 'a'), /image update: a_web to/)

  const broken = await push('app:stable', 'no-such-program')
  await runs('a_web', second, 'rollback_completed')
  await eventually('the rollback is listed', SOON_MS, async () => {
    const status = (await shoal('status')).replace(/\s+/g, ' ')
    return /update of a_web has failed and was rolled back.*is skipped from now on/.test(status) || undefined
  })
  assert.match(await shoal('up', '-f', file, '-p', 'a'), /a is up to date/)
  project.write({ 'compose.yaml': `services: {web: ${web}}` })
  // The first deployment drops the Compose defaults that `up` has added.
  await shoal('stack', 'deploy', '--detach=false', '-c', file, 'a')
  assert.match(await shoal('stack', 'deploy', '-c', file, 'a'), /Unchanged service a_web/)
  await checks(HEAD, 2)
  assert.deepEqual(await statusOf('a_web').then(each => [each?.Image, each?.Skipped]), [second, [broken]])
  await runs('a_web', await push('app:stable'))
  await shoal('stack', 'rm', 'a')
})

test(
  'a range outlasts its leader, and neither docker stack deploy nor a rollback starts a fight',
  { skip },
  async () => {
    const first = await push('lib:1.4.0')
    const web = serviceOf('lib:1.4.0', 'shoal.update: "~1.4", shoal.update.min-age: 12s')
    using project = new ProjectFolder({ 'stack.yaml': `version: "3.8"\nservices: {web: ${web}}` })
    const deploy = async () =>
      lab.ok(2, 'stack', 'deploy', '--with-registry-auth', '-c', join(project.path, 'stack.yaml'), 'b')
    await deploy()
    await push('lib:1.5.0')
    const newer = await push('lib:1.4.1')
    const offer = await eventually('an offer', SOON_MS, async () => (await statusOf('b_web'))?.Offered[0])
    assert.equal(offer.Image, newer)
    process.kill(lab.pid(1, 'manager'), 'SIGKILL')
    await runs('b_web', newer)
    const { UpdateStatus } = await get<Service>('/services/b_web')
    assert.ok(Date.parse(UpdateStatus?.StartedAt ?? '') >= Date.parse(offer.SeenAt) + 12_000)

    const tasks = await lab.ok(2, 'service', 'ps', '-q', 'b_web')
    await deploy()
    await checks('GET /v2/lib/tags/list', 2)
    assert.equal(await lab.ok(2, 'service', 'ps', '-q', 'b_web'), tasks)
    await shoal('stack', 'rollback', '--detach=false', 'b')
    await checks('GET /v2/lib/tags/list', 2)
    assert.deepEqual(await statusOf('b_web').then(each => [each?.Image, each?.Offered, each?.Skipped]), [
      first,
      [],
      [newer],
    ])
    await shoal('stack', 'rm', 'b')
  },
)

test('a service without the login is a trouble, and learns nothing from the login of another', { skip }, async () => {
  const image = await push('private:1')
  const flags = ['-d', '--replicas', '0', '--label', 'shoal.update=digest', '--label', 'shoal.update.every=1s']
  await shoal('service', 'create', ...flags, '--name', 'with', '--with-registry-auth', image)
  await shoal('service', 'create', ...flags, '--name', 'without', image)
  const newer = await push('private:1')
  await eventually('the update', SOON_MS, async () => (await statusOf('with'))?.Image === newer || undefined)
  await eventually(
    'the trouble',
    SOON_MS,
    async () => /Image updates are stuck for without/.exec(await shoal('status')) ?? undefined,
  )
  assert.deepEqual(await statusOf('without').then(each => [each?.Image, each?.Offered]), [image, []])
  assert.doesNotMatch(lab.log(1) + lab.log(2) + lab.log(3), /"secret"|dXNlcjpzZWNyZXQ|eyJ1c2Vy/)
})

test('an image that runs, but answers only 500, is rolled back, told and skipped', { skip }, async () => {
  const pushSite = async (status: number): Promise<string> => {
    const page = `#!/bin/sh\\necho Status: ${status} Page\\necho\\n`
    const serve = `mkdir -p /w/cgi-bin; cd /w/cgi-bin; printf '${page}' >index.cgi; chmod +x *; exec httpd -f -h /w`
    const command = `CMD ${JSON.stringify(['sh', '-c', serve])}`
    await lab.ok(1, 'import', '-c', command, join(lab.folder, 'busybox.tar'), `${REGISTRY}/site:1`)
    return `${REGISTRY}/site:1@${/sha256:\w{64}/.exec(await lab.ok(1, 'push', `${REGISTRY}/site:1`))?.[0]}`
  }
  const good = await pushSite(200)
  await shoal('swarm', 'update', '--http-ingress', 'true')
  const route = 'shoal.http: site.test, shoal.http.port: "80", shoal.http.tls: "off"'
  const web = serviceOf('site:1', `shoal.update: digest, ${route}`)
  using project = new ProjectFolder({ 'compose.yaml': `services: {web: ${web}}` })
  await shoal('up', '-f', join(project.path, 'compose.yaml'), '-p', 'site', '--with-registry-auth')
  const erring = await pushSite(500)
  await eventually('the rollback', 2 * SOON_MS, async () => {
    assert.match(await shoal('stack', 'history', 'site'), /succeeded +rollback to 1.*\n.*failed .*answers 500/)
    return true
  })
  assert.deepEqual(await statusOf('site_web').then(each => [each?.Image, each?.Skipped]), [good, [erring]])
  assert.match(await shoal('status'), /The deployment of stack site has failed and was rolled back/)
})
