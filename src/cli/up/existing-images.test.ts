import assert from 'node:assert/strict'
import { PassThrough } from 'node:stream'
import { test } from 'node:test'
import { ProjectFolder } from '../../../test/support/project-folder.ts'
import { ShoalError } from '../../base/errors.ts'
import { IMAGE_LABEL } from '../../compose/convert/convert-service.ts'
import { loadStack } from '../../compose/load/load-stack.ts'
import type { CliContext } from '../cli-context.ts'
import { withExistingImages, type ExistingImageOptions } from './existing-images.ts'

interface Situation extends Partial<ExistingImageOptions> {
  readonly where?: 'host' | 'registry' | 'both' | 'nowhere'
  readonly dockerfile?: string
  readonly app?: object
  readonly others?: object
}

async function isBuilt({ where = 'registry', dockerfile = 'Dockerfile', app, others, ...options }: Situation) {
  const services = { app: { image: 'acme/app', build: '.', ...app }, ...others }
  using folder = new ProjectFolder({ 'compose.yaml': JSON.stringify({ services }), [dockerfile]: 'FROM scratch' })
  const answerOf = (place: string) => async (): Promise<object> => {
    if (place !== where && where !== 'both') throw new ShoalError('not-found', 'api-error', 'no such image')
    return {}
  }
  const api = () => ({ get: answerOf('host'), json: answerOf('registry') })
  const context = { api, stderr: new PassThrough() } as unknown as CliContext
  const loaded = await loadStack({ files: ['compose.yaml'], folder: folder.path, environment: {}, dialect: 'compose' })
  const defaults = { followsPullPolicy: true, pull: false, withRegistryAuth: false, running: [], pulled: undefined }
  const model = await withExistingImages(context, 'shop', loaded, { ...defaults, ...options })
  return model.services['app']?.build !== undefined
}

test('pull_policy decides where an image may come from before it is built', async () => {
  const builtWhere = {
    default: ['nowhere'],
    missing: ['nowhere'],
    always: ['nowhere'],
    never: ['registry', 'both', 'nowhere'],
    build: ['host', 'registry', 'both', 'nowhere'],
  }
  for (const [policy, places] of Object.entries(builtWhere))
    for (const where of ['host', 'registry', 'both', 'nowhere'] as const) {
      const app = policy === 'default' ? {} : { pull_policy: policy }
      assert.equal(await isBuilt({ where, app }), places.includes(where), `${policy}, ${where}`)
    }
})

test('--pull overrides pull_policy', async () => {
  assert.equal(await isBuilt({ pull: true, app: { pull_policy: 'build' } }), false)
  assert.equal(await isBuilt({ pull: 'never', app: { pull_policy: 'always' } }), true)
})

test('shoal up builds what has its sources, and otherwise uses the image if there is one', async () => {
  const up = { followsPullPolicy: false }
  assert.equal(await isBuilt({ ...up, app: { pull_policy: 'always' } }), true)
  assert.equal(await isBuilt({ ...up, dockerfile: 'other' }), false)
  assert.equal(await isBuilt({ ...up, app: { build: 'missing-folder' } }), false)
  assert.equal(await isBuilt({ ...up, dockerfile: 'other', where: 'nowhere' }), true)
})

test('a deployed image is kept without a registry, unless another service needs it too', async () => {
  const running = [{ Spec: { Name: 'shop_app', Labels: { [IMAGE_LABEL]: 'acme/app' } } }]
  assert.equal(await isBuilt({ where: 'nowhere', running }), false)
  assert.equal(await isBuilt({ where: 'nowhere', running, others: { job: { image: 'acme/app:latest' } } }), true)
})

test('an image that Shoal has built for the stack is built again, and a pulled or pushed one is not', async () => {
  const Digest = `sha256:${'a'.repeat(64)}`
  const deployedAs = (image: string) => [
    {
      Spec: {
        Name: 'shop_app',
        Labels: { [IMAGE_LABEL]: image },
        TaskTemplate: { ContainerSpec: { Image: `x@${Digest}` } },
      },
    },
  ]
  const image = {
    Repository: 'acme/app',
    Tag: 'latest',
    Digest,
    Size: 0,
    Platform: '',
    PushedAt: '2026-01-01T00:00:00Z',
    Superseded: false,
    Managers: [],
  }
  const [built, running] = [[{ ...image, Stack: 'shop' }], deployedAs('acme/app')]
  assert.equal(await isBuilt({ running, stored: built }), true)
  assert.equal(await isBuilt({ running: [], stored: built }), true)
  for (const stored of [[], [image], [{ ...image, Stack: 'other' }]])
    assert.equal(await isBuilt({ running, stored }), false)
  assert.equal(await isBuilt({ running: deployedAs('acme/app:next'), stored: built }), false)
  const stored = [...built, { ...image, Stack: 'shop', Tag: 'next', Digest: 'other', PushedAt: '2026-01-02T00:00:00Z' }]
  assert.equal(await isBuilt({ running, stored }), false, 'after going back to a tag')
  assert.equal(await isBuilt({ running, stored, others: { job: { image: 'acme/app:next', build: '.' } } }), true)
})

test('an image is built if it has no name, or if the deployment depends on its build', async () => {
  const situations: readonly Situation[] = [
    { app: { image: undefined } },
    { pulled: { isBuilt: name => name === 'shop_app' } },
    { app: { 'x-shoal-http': 'app.example.com' } },
    { others: { child: { build: { context: '.', dockerfile_inline: 'FROM acme/app' } } } },
    { others: { web: { image: 'nginx', volumes: [{ type: 'image', source: 'acme/app', target: '/app' }] } } },
  ]
  for (const situation of situations) assert.equal(await isBuilt(situation), true, JSON.stringify(situation))
})
