/** What today's docker build makes of a result: files, archives, images and pushes, by BuildKit's API. */
import assert from 'node:assert/strict'
import { lstatSync, readFileSync, readlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { BuildxUser } from '../../support/current-clients.ts'
import { unpackCurrentDocker } from '../../support/current-docker.ts'
import { DebianRegistry, hasRegistry } from '../../support/debian-registry.ts'
import { Lab } from '../../support/lab.ts'
import { canRunContainers } from './engine-fixture.ts'

await unpackCurrentDocker()
const skip = canRunContainers() && hasRegistry() ? false : 'needs root, a runtime and docker-registry'
const REGISTRY = 'localhost:5000'
let lab: Lab
let user: BuildxUser
const owned: AsyncDisposable[] = []

before(async () => {
  if (skip !== false) return
  lab = await Lab.up('shoaloutputs', 1)
  owned.push(lab)
  owned.push(await DebianRegistry.start(lab, 1, { address: '127.0.0.1', port: 5000, auth: true }))
  user = new BuildxUser(lab)
  const make = 'mkdir -p /out/d && echo made >/out/d/file && ln /out/d/file /out/d/same && ln -s file /out/d/link'
  user.write({
    Dockerfile: [
      'FROM busybox AS made',
      `RUN ${make} && chmod 4750 /out/d/file`,
      'FROM scratch',
      'COPY --from=made /out /',
    ],
  })
})
after(async () => {
  for (const each of owned.splice(0).reverse()) await each[Symbol.asyncDispose]()
})

const fileOf = (name: string): string => readFileSync(join(user.folder, name), 'utf8')
interface Metadata {
  readonly 'containerimage.digest': string
  readonly 'containerimage.config.digest': string
  readonly 'image.name': string
}
const metadata = (): Metadata => JSON.parse(fileOf('metadata')) as Metadata

test('docker build -o writes the files of the result into a folder, again and again', { skip }, async () => {
  for (const _time of [1, 2]) await user.ok('build', '-o', 'files', '.')
  const file = lstatSync(join(user.folder, 'files/d/file'))
  assert.equal(file.mode & 0o7777, 0o4750)
  assert.equal(fileOf('files/d/same'), 'made\n')
  assert.equal(lstatSync(join(user.folder, 'files/d/same')).ino, file.ino, 'they are one file')
  assert.equal(readlinkSync(join(user.folder, 'files/d/link')), 'file')
  assert.doesNotMatch(await user.ok('images'), /site/)
})

test('docker build writes the files of the result as a tar', { skip }, async () => {
  const names = 'd/\nd/file\nd/link\nd/same\n'
  await user.ok('build', '-o', 'type=tar,dest=files.tar', '.')
  assert.equal((await user.sh('tar tf files.tar')).stdout, names)
  assert.equal((await user.sh('docker build -q -o - . | tar t')).stdout, names)
})

test('docker build writes images as archives that docker load takes', { skip }, async () => {
  for (const [type, name] of [
    ['oci', 'archived:1'],
    ['docker', 'archived:2'],
  ] as const) {
    await user.ok('build', '-t', name, '-o', `type=${type},dest=image.tar`, '--metadata-file', 'metadata', '.')
    assert.equal(metadata()['image.name'], `docker.io/library/${name}`)
    const digest = metadata()['containerimage.digest'].replace(':', '/')
    assert.match((await user.sh('tar tf image.tar')).stdout, new RegExp(`^blobs/${digest}$`, 'm'))
    assert.doesNotMatch(await user.ok('images'), new RegExp(name))
    assert.match(await user.ok('load', '-i', 'image.tar'), new RegExp(`Loaded image: ${name}`))
  }
})

test('docker build names images, and says which it has made', { skip }, async () => {
  await user.ok('build', '-t', 'site:1', '-t', 'site:latest', '--iidfile', 'id', '--metadata-file', 'metadata', '.')
  await user.ok('build', '-o', 'type=image,name=site:3', '.')
  await user.ok('build', '-t', 'site:4', '--load', '.')
  const id = fileOf('id')
  for (const name of ['site:1', 'site', 'site:3', 'site:4'])
    assert.equal((await user.ok('inspect', '-f', '{{.Id}}', name)).trim(), id)
  assert.equal(metadata()['containerimage.config.digest'], id)
})

test('docker build --push pushes with the credentials of the client', { skip }, async () => {
  const name = `${REGISTRY}/team/site:1`
  const push = ['build', '-t', name, '--push', '--metadata-file', 'metadata', '.']
  assert.match((await user.docker(...push)).stderr, /failed to push .*(no basic auth credentials|unauthorized)/)
  const auth = Buffer.from('user:secret').toString('base64')
  writeFileSync(join(user.config, 'config.json'), JSON.stringify({ auths: { [REGISTRY]: { auth } } }))
  assert.match(await user.ok(...push), /pushing localhost:5000\/team\/site:1/)
  const digest = metadata()['containerimage.digest']
  await user.ok('rmi', '-f', name)
  await user.ok('pull', `${REGISTRY}/team/site@${digest}`)
  assert.equal((await user.ok('inspect', '-f', '{{.Id}}', digest)).trim(), metadata()['containerimage.config.digest'])
})

test('several outputs of one build are all written', { skip }, async () => {
  await user.ok('build', '-t', 'several', '-o', 'type=docker', '-o', 'type=tar,dest=several.tar', '-o', 'several', '.')
  assert.equal(fileOf('several/d/file'), 'made\n')
  assert.match((await user.sh('tar tf several.tar')).stdout, /^d\/file$/m)
  await user.ok('inspect', 'several')
})

test('what an output cannot do is refused by name, before anything is built', { skip }, async () => {
  for (const [output, message] of [
    ['type=oci,dest=x.tar,compression=estargz', /compression=estargz of an output of type oci is not supported/],
    ['type=image,name=x,typo=true', /typo.* of an output of type image/],
  ] as const) {
    const { status, stderr } = await user.docker('build', '-o', output, '.')
    assert.notEqual(status, 0)
    assert.match(stderr, message)
    assert.doesNotMatch(stderr, /FROM busybox/)
  }
})

test('shoal build writes the files of the result into a folder', { skip }, async () => {
  const folder = join(lab.folder, 'own')
  user.write({ '../own/Dockerfile': ['FROM scratch', 'COPY file /'], '../own/file': 'sent' })
  const { status, stderr } = await lab.shoal(1, 'build', '-o', join(folder, 'out'), folder)
  assert.equal(status, 0, stderr)
  assert.equal(fileOf('../own/out/file'), 'sent')
})
