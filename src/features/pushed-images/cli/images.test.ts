import assert from 'node:assert/strict'
import test from 'node:test'
import { parseReference } from '../../../api/engine/image-reference.ts'
import type { BuilderJson } from '../../../api/engine/pushed-image-json.ts'
import { isNamedForStack, stackImageName } from '../../../api/swarm/stack-image-names.ts'
import { orderBuilds, sameBuilds } from './build-order.ts'
import { describeUnavailableBuilders, chooseBuilder, platformsOfNodes } from './choose-builder.ts'
import { ImageNameMapping } from './cluster-builds.ts'
import { hasRegistryHost } from './stored-image.ts'

function node(ID: string, Architecture: string, more: Partial<BuilderJson> = {}): BuilderJson {
  const flags = { Self: false, Manager: false, Labelled: false, Available: true, Outdated: false }
  return { ID, Hostname: ID, Architecture, ...flags, ...more }
}
const MANAGERS = [node('a', 'amd64', { Manager: true }), node('self', 'amd64', { Manager: true, Self: true })]
const buildersOf = (...more: readonly BuilderJson[]): readonly string[] =>
  ['linux/amd64', 'linux/arm64'].map(platform => chooseBuilder([...MANAGERS, ...more], platform).ID)

test('the manager builds for its own processor, and a node with another builds for that', () => {
  assert.deepEqual(buildersOf(node('z', 'arm64'), node('y', 'arm64')), ['self', 'y'])
  assert.deepEqual(buildersOf(node('y', 'arm64', { Available: false })), ['self', 'self'])
  const all = platformsOfNodes([node('y', 'arm64', { Available: false }), ...MANAGERS])
  assert.deepEqual(all, ['linux/amd64', 'linux/arm64'])
})

test('only labelled nodes build while one of them is up', () => {
  const [big, small] = [node('big', 'amd64', { Labelled: true }), node('small', 'arm64')]
  assert.deepEqual(buildersOf(big, small), ['big', 'big'])
  assert.deepEqual(buildersOf(big, { ...small, Labelled: true }), ['big', 'small'])
  assert.equal(describeUnavailableBuilders([big]), undefined)
  assert.deepEqual(buildersOf({ ...big, Available: false }), ['self', 'self'])
  assert.match(describeUnavailableBuilders([{ ...big, Available: false }]) ?? '', /\(big\); building without them/)
})

test('a build comes after those whose images it reads, however its Dockerfile names them', () => {
  const base = { image: 'team/base', context: 'b', flags: {}, dockerfile: 'FROM team/base' }
  for (const [dockerfile, flags] of [
    ['\uFEFFfrom --platform=linux/amd64 \\\r\n  docker.io/team/base:latest AS x\r\n', {}],
    ['FROM scratch\nCOPY --from=team/base / /', {}],
    ['FROM x\nRUN --mount=type=bind,from=team/base,target=/b true', {}],
    ['ARG TAG="latest"\nFROM team/base:${TAG}', {}],
    ['ARG BASE=other\nFROM $BASE', { 'build-arg': ['BASE=team/base'] }],
    ['FROM x', { 'build-context': ['x=docker-image://team/base'] }],
  ] as const) {
    const web = { image: 'web', context: 'w', flags, dockerfile }
    const expected = [
      { build: base, after: [] },
      { build: web, after: [base] },
    ]
    assert.deepEqual(orderBuilds([web, base]), expected, dockerfile)
  }
})

test('builds of one folder take turns, and an image is built once', () => {
  const [web, same, job, other] = [
    ['web', '.'],
    ['web:latest', '.'],
    ['job', '.'],
    ['other', 'o'],
  ].map(([image = '', context = '']) => ({ image, context, flags: {}, dockerfile: '' }))
  assert.ok(web && same && job && other)
  assert.deepEqual(orderBuilds([web, same, job, other]), [
    { build: web, after: [] },
    { build: job, after: [web] },
    { build: other, after: [] },
  ])
})

test('builds are the same if only their names differ, and their Dockerfile uses neither name', () => {
  const web = { image: 'web', context: '.', flags: {}, dockerfile: 'FROM base' }
  const job = { ...web, image: 'job' }
  assert.deepEqual(sameBuilds(web, [web, job, { ...job, context: 'o' }, { ...job, flags: { target: 'a' } }]), [job])
  assert.deepEqual(sameBuilds(web, [web, { ...web, image: 'base' }]), [])
})

test('each stack and service gives a valid name, without a host', () => {
  assert.equal(stackImageName('shop-pr-4', 'web'), 'shop-pr-4_web')
  for (const [stack = '', service = ''] of [
    ['My.Shop', 'Web_'],
    ['a-', '_b'],
    ['a', '__b..c'],
  ])
    assert.ok(isNamedForStack(parseReference(stackImageName(stack, service)).repository, stack))
  const names = ['app:1', 'team/app', 'my.app', 'localhost/app', 'host:5000/app', 'docker.io/team/app']
  assert.deepEqual(names.filter(hasRegistryHost), names.slice(3))
})

test("a deployer's images get names of the stack, which other builds find under those of the file", () => {
  const images = ['shop_web', 'nginx', 'host:5000/team/api:2']
  const names = new ImageNameMapping(images, 'shop')
  assert.deepEqual(
    images.map(image => names.of(image)),
    ['shop_web', 'shop__nginx:latest', 'shop__host-5000-team-api:2'],
  )
  assert.deepEqual(names.optionsFor('nginx'), {
    'shoal.image': 'shop__nginx:latest',
    'shoal.alias:host:5000/team/api:2': 'shop__host-5000-team-api:2',
  })
  assert.deepEqual(new ImageNameMapping(images, undefined).optionsFor('nginx'), { 'shoal.image': 'nginx' })
})
