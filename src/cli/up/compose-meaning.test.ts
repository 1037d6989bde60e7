import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ProjectFolder, type ProjectFiles } from '../../../test/support/project-folder.ts'
import type { StackChange } from '../../api/engine/stack-json.ts'
import type { ServiceSpec } from '../../api/engine/swarm-json.ts'
import { loadStack } from '../../compose/load/load-stack.ts'
import type { StackModel } from '../../compose/model.ts'
import { fieldChanges } from '../../http/convert/field-changes.ts'
import { readSecrets } from '../build/build-secrets.ts'
import { convertBuilds } from '../stack/convert-builds.ts'
import { foldWarnings } from '../stack/load-for-command.ts'
import { withImageNames } from '../stack/project.ts'
import { bakedSecretWarnings } from './baked-secrets.ts'
import { lostVariableRisks, repositoryOf } from './check-plan.ts'
import { formatPlan } from './show-plan.ts'

async function load({ path: folder }: ProjectFolder): Promise<StackModel> {
  return withImageNames(
    'shop',
    await loadStack({ files: ['compose.yaml'], folder, environment: {}, dialect: 'compose' }),
  )
}

function planOf(before: ServiceSpec, after: ServiceSpec, showsValues = false): string {
  const [Spec, wanted] = [before, after].map(spec => ({ ...spec, Name: 'shop_web' })) as [ServiceSpec, ServiceSpec]
  const change: StackChange = {
    Kind: 'service',
    Name: 'shop_web',
    Action: 'update',
    Fields: fieldChanges(before, after),
  }
  return formatPlan([change], { request: { Services: [wanted] }, running: [{ Spec }], showsValues })
}

test('a plan names the downtime of start-first with a port in host mode', () => {
  const plan = (PublishMode: 'host' | 'ingress'): string => {
    const Spec: ServiceSpec = {
      ...{ Name: 'shop_web', Mode: { Replicated: { Replicas: 1 } }, UpdateConfig: { Order: 'start-first' } },
      EndpointSpec: { Ports: [{ TargetPort: 80, PublishedPort: 8080, PublishMode }] },
    }
    const change: StackChange = { Kind: 'service', Name: 'shop_web', Action: 'update', Fields: [], Restarts: 1 }
    const running = [{ Spec, ServiceStatus: { RunningTasks: 1 } }]
    return formatPlan([change], { request: { Services: [Spec] }, running, showsValues: false })
  }
  assert.match(plan('host'), /is unavailable while its task is replaced, unless another node has port 8080 free/)
  assert.doesNotMatch(plan('ingress'), /unavailable/)
})

test('a plan shows no value in which a password may be, unless it is asked to', () => {
  const spec = (word: string): ServiceSpec => ({
    Labels: { 'shoal.http.auth': word },
    TaskTemplate: {
      LogDriver: { Options: { token: word } },
      ContainerSpec: {
        Env: [`URL=postgres://a:${word}@db`],
        Args: [`${word}=1`],
        Command: ['sh', word],
        Labels: { users: word },
        Healthcheck: { Test: ['CMD', word] },
        Mounts: [{ Source: 'share', Target: '/s', VolumeOptions: { DriverConfig: { Options: { o: word } } } }],
        HostConfig: { PostStart: [{ Command: [word] }] },
      },
    },
  })
  const plan = planOf(spec('Xk29'), spec('Pq81'))
  assert.doesNotMatch(plan, /Xk29|Pq81|TaskTemplate|ContainerSpec/i)
  for (const key of ['environment.URL', 'entrypoint', 'labels.users', 'healthcheck.test', 'volumes'])
    assert.ok(plan.includes(`    ${key}: changed`), `${key} in\n${plan}`)
  assert.match(planOf(spec('Xk29'), spec('Pq81'), true), /environment\.URL: \S+Xk29@db -> \S+Pq81@db/)
})

test('a plan writes ports, restarts and limits as the file does', () => {
  const after: ServiceSpec = {
    EndpointSpec: { Ports: [{ TargetPort: 5432, PublishedPort: 15432 }] },
    TaskTemplate: {
      RestartPolicy: { Condition: 'none' },
      Placement: { Constraints: ['node.hostname==h1'] },
      ContainerSpec: { HostConfig: { HostIps: { '5432/tcp': '127.0.0.1' } } },
    },
  }
  assert.deepEqual(planOf({}, after).split('\n').slice(1), [
    '    ports: (none) -> 127.0.0.1:15432:5432',
    '    restart: always -> no',
    '    deploy.placement.constraints: ["node.hostname==h1"]',
  ])
})

test('the addresses of one repository have one spelling, without credentials', () => {
  const remotes = [
    'git@Example.com:acme/shop.git',
    'ssh://git@example.com:22/acme/shop',
    'https://ci:t@example.com/acme/shop.git/',
  ]
  assert.deepEqual(new Set(remotes.map(repositoryOf)), new Set(['example.com/acme/shop']))
  assert.deepEqual(['', '/srv/git/shop', 'file:///srv/shop'].map(repositoryOf), ['', '', ''])
})

test('a stack without an origin notices a lost variable by its value, but not one that was emptied on purpose', () => {
  const spec = (...Env: readonly string[]): ServiceSpec => ({ Name: 'web', TaskTemplate: { ContainerSpec: { Env } } })
  const deployed = { origin: undefined, services: [{ Spec: spec('A=1', 'B=1', 'C=1') }] }
  const used = new Map([
    ['A', undefined],
    ['C', false],
  ])
  const [risk] = lostVariableRisks({ Services: [spec('A=', 'B', 'C=')] }, used, deployed)
  assert.match(risk?.text ?? '', /^A(,| and) B had a value/)
})

test("every spelling of a built image's name gets the built image", async () => {
  using folder = new ProjectFolder({
    'compose.yaml': `services:
      web: {build: {context: ., tags: [other]}}
      api: {build: ., image: app}
      a: {image: shop-web}
      b: {image: 'other:latest'}
      c: {image: docker.io/library/app}
      d: {image: 'app:1'}`,
  })
  const images = Object.values((await load(folder)).services).map(({ image }) => image)
  assert.deepEqual(images, ['shop_web', 'app', 'shop_web', 'shop_web', 'app', 'app:1'])
})

test('a Dockerfile that copies .env or a secret gets a warning', async () => {
  const warningsOf = async (files: ProjectFiles): Promise<string> => {
    const compose = 'services: {web: {build: ., secrets: [key]}}\nsecrets: {key: {file: keys/a}}'
    using folder = new ProjectFolder({
      'compose.yaml': compose,
      '.env': '',
      '.env.example': '',
      'keys/a': 'x',
      ...files,
    })
    const model = await load(folder)
    return (await bakedSecretWarnings(convertBuilds({ stack: 'shop', model, isShoal: true }), model)).join()
  }
  assert.match(await warningsOf({ Dockerfile: 'FROM x\nCOPY --chown=1 . /app' }), /copies \.env, keys\/a into/)
  assert.match(await warningsOf({ Dockerfile: 'FROM x\nCOPY ["keys", "/k"]' }), /copies keys\/a into/)
  assert.equal(await warningsOf({ Dockerfile: 'FROM x\nCOPY . .', '.dockerignore': '.env\nkeys' }), '')
  assert.equal(await warningsOf({ Dockerfile: 'FROM x\nCOPY src .\nCOPY --from=a . .' }), '')
})

test("a build's secret gets the value that its variable has in .env", async () => {
  using folder = new ProjectFolder({
    'compose.yaml': 'services: {web: {build: {context: ., secrets: [key]}}}\nsecrets: {key: {environment: KEY}}',
    '.env': 'KEY=sesame',
  })
  const [build] = convertBuilds({ stack: 'shop', model: await load(folder), isShoal: true })
  const secrets = readSecrets({ secret: [], ...build?.flags }, {}, (_text, name) => assert.fail(`${name} is unset`))
  assert.equal(String(secrets.get('key')), 'sesame')
})

test('many warnings of one kind become one line', () => {
  const unset = [3, 5, 9].map(line => `a.yaml:${line}:1: x: V${line} is not set and counts as empty`)
  assert.deepEqual(foldWarnings([...unset, 'another']), [`${unset[0]} (and 2 more like it, in lines 5, 9)`, 'another'])
})
