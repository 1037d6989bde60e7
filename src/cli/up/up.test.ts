import assert from 'node:assert/strict'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { tmpdir } from 'node:os'
import { dirname, join, relative } from 'node:path'
import { after, test } from 'node:test'
import type { Service } from '../../api/engine/swarm-json.ts'
import { AFTER_FAILURE, NOTED_MESSAGE } from '../../api/swarm/stack.ts'
import { loadStack } from '../../compose/load/load-stack.ts'
import type { StackAddresses } from '../../features/ingress/model.ts'
import { KnownMachines } from '../../machine/known-machines.ts'
import type { Revision } from '../stack/read-revisions.ts'
import { mayHaveUnknownCluster, onlyCluster } from './connection.ts'
import { schemeOf, withHostNames } from './ingress.ts'
import { findSource } from './source.ts'
import { assertNoConcurrentDeploy } from './stack-state.ts'
import { stateText } from './up.ts'

const root = mkdtempSync(join(tmpdir(), 'shoal-up-'))
after(() => rmSync(root, { recursive: true }))

function folderWith(files: Readonly<Record<string, string>>): string {
  const folder = mkdtempSync(join(root, 'app-'))
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true })
    writeFileSync(join(folder, name), text)
  }
  return folder
}

test("files are found in Compose's order, also from a folder below, and a Dockerfile comes last", () => {
  const found = (files: Readonly<Record<string, string>>, below = ''): string => {
    const folder = folderWith(files)
    const source = findSource(join(folder, below), {}, { files: [], envFiles: [] })
    return source.files.map(file => relative(folder, file)).join(' ')
  }
  assert.equal(found({ 'docker-compose.yml': '', 'compose.yml': '', Dockerfile: '' }), 'compose.yml')
  assert.equal(
    found({ 'compose.yaml': '', 'compose.override.yml': '', 'a/b': '' }, 'a'),
    'compose.yaml compose.override.yml',
  )
  assert.equal(found({ 'compose.yaml': '', '.env': '\uFEFFCOMPOSE_FILE=a.yml:b.yml\r\n' }), 'a.yml b.yml')
  assert.equal(found({ Dockerfile: '' }), 'Dockerfile')
  assert.throws(() => found({ 'compose.yaml': '', 'a/Dockerfile': '' }, 'a'), /Say which to deploy/)
  assert.throws(() => found({}), { code: 'nothing-to-deploy' })
})

test('a lone Dockerfile gets a warning that the variables of its .env are not passed on', () => {
  const warnings = (file: string): string =>
    findSource(folderWith({ [file]: '', '.env': 'A=1' }), {}, { files: [], envFiles: [] }).warnings.join()
  assert.match(warnings('Dockerfile'), /no variables from \.env.*env_file/)
  assert.equal(warnings('compose.yaml'), '')
})

test('an address is printed as a URL only if its port is likely to speak HTTP', () => {
  assert.deepEqual(
    [schemeOf(8080, 80), schemeOf(80, 3000), schemeOf(443, 5601), schemeOf(9443, 9443), schemeOf(993, 993)],
    ['http', 'http', 'https', 'https', undefined],
  )
})

test('the only known cluster is chosen only if nothing else is selected or could be meant', async () => {
  const environment = { DOCKER_CONFIG: folderWith({}) }
  const save = async (name: string) => new KnownMachines(environment).saveCluster({ name, id: name, url: 'ssh://host' })
  assert.equal(
    onlyCluster({ environment }, () => false),
    undefined,
  )
  await save('production')
  assert.equal(
    onlyCluster({ environment }, () => false),
    'production',
  )
  assert.throws(() => onlyCluster({ environment }, () => true), /production, default \(this computer\)/)
  for (const more of [{ DOCKER_HOST: 'ssh://other' }, { DOCKER_CONTEXT: 'default' }])
    assert.equal(
      onlyCluster({ environment: { ...environment, ...more } }, () => false),
      undefined,
    )
  await save('staging')
  assert.throws(() => onlyCluster({ environment }, () => false), /production, staging/)
})

test("Docker Desktop's context does not hide the only cluster, unlike one that the user has selected", async () => {
  const chosenWith = async (currentContext: string): Promise<string | undefined> => {
    const environment = { DOCKER_CONFIG: folderWith({ 'config.json': JSON.stringify({ currentContext }) }) }
    await new KnownMachines(environment).saveCluster({ name: 'swarm', id: 'id', url: 'ssh://host' })
    return onlyCluster({ environment }, () => false)
  }
  assert.deepEqual([await chosenWith('desktop-linux'), await chosenWith('staging')], ['swarm', undefined])
})

test('a local daemon could be meant only if it may be in another cluster', async () => {
  const folder = folderWith({})
  const context = { environment: { DOCKER_CONFIG: folder }, signal: new AbortController().signal }
  await new KnownMachines(context.environment).saveCluster({ name: 'swarm', id: 'known', url: 'ssh://host' })
  const couldBeMeant = async (Swarm: object, status = 200): Promise<boolean> => {
    await using server = createServer((_, response) =>
      response.writeHead(status, { Connection: 'close' }).end(JSON.stringify({ Swarm })),
    )
    await once(server.listen(join(folder, 'socket')), 'listening')
    return await mayHaveUnknownCluster(context, `unix://${folder}/socket`)
  }
  assert.equal(await mayHaveUnknownCluster(context, `unix://${folder}/none`), false)
  assert.equal(await couldBeMeant({ LocalNodeState: 'inactive' }), false)
  assert.equal(await couldBeMeant({ LocalNodeState: 'active', Cluster: { ID: 'known' } }), false)
  assert.equal(await couldBeMeant({ LocalNodeState: 'active', Cluster: { ID: 'other' } }), true)
  assert.equal(await couldBeMeant({}, 403), true)
})

test('--host finds its service unless that would be a guess, and is remembered until it is ended', async () => {
  const hosts = async (services: string, flags: readonly string[], running: readonly Service[] = []) => {
    const stdin = Buffer.from(`services: { ${services} }`)
    const model = await loadStack({ files: ['-'], stdin, folder: root, environment: {}, dialect: 'compose' })
    return Object.entries(withHostNames(model, flags, { stack: 's', running }).services).flatMap(
      ([name, { 'x-shoal-http': http }]) => (http === undefined ? [] : `${name} ${http.host?.join()} ${http.port}`),
    )
  }
  const [web, db] = ['web: { build: . }', 'db: { image: db, ports: ["5432:5432"] }']
  assert.deepEqual(await hosts(`${web}, db: { image: db }`, ['https://A.example/']), ['web a.example undefined'])
  await assert.rejects(hosts(`${web}, ${db}`, ['a.example']), /say which service/)
  assert.deepEqual(await hosts(`${web}, ${db}`, ['web=a.example:81']), ['web a.example 81'])
  const running = [{ Spec: { Name: 's_web', Labels: { 'shoal.up.host': 'a.example:81' } } }]
  assert.deepEqual(await hosts(web, [], running), ['web a.example 81'])
  assert.deepEqual(await hosts(web, ['none'], running), [])
  await assert.rejects(hosts(web, ['ssh://root@host']), /goes before the command/)
})

const revision = (number: number, more: Partial<Revision> = {}): Revision => ({
  ...{ Number: number, CreatedAt: `time ${number}`, Client: '', Message: '', File: '' },
  ...more,
})

test("others' deployments and updates overtake a command; scaling and a rollback after a failure do not", () => {
  const web = (Image: string, Replicas = 1): Service => ({
    ID: 'web',
    Spec: { Name: 's_web', Mode: { Replicated: { Replicas } }, TaskTemplate: { ContainerSpec: { Image } } },
  })
  const check = (Message: string, service: Service) => (): void =>
    assertNoConcurrentDeploy(
      's',
      { revisions: [revision(1)], services: [web('a')] },
      { revisions: [revision(2, { Message }), revision(1)], services: [service] },
    )
  assert.throws(check('', web('b')), /revision 2 was deployed/)
  assert.throws(check(NOTED_MESSAGE, web('b')), /the service s_web was changed/)
  assert.doesNotThrow(check(NOTED_MESSAGE, web('a', 5)))
  assert.doesNotThrow(check(`rollback to 0${AFTER_FAILURE}`, web('b')))
})

const IDLE = { paused: [], isIdle: true, services: ['web'] }
const textFor = (service: Service, hasWaited = false, servers: readonly string[] = []): string =>
  stateText(IDLE, [{ Spec: { Name: 'web' }, ...service }], { hasWaited, servers }).text

test('a stack is not simply up if an address is silent, none was checked, or a node has the old version', () => {
  const textOf = (seen: StackAddresses | undefined) =>
    stateText(IDLE, [{ Spec: { Name: 'web' } }], { hasWaited: true, servers: ['web'], seen, isObserved: true })
  const address = { Service: 'web', Key: '80/tcp', State: 'answered', Note: '' } as const
  const Report = { Addresses: [address], IsFinal: true, ProxyFaults: [] }
  assert.deepEqual(textOf({ Report, AbsentNodes: [] }), { text: 'is up to date' })
  assert.deepEqual(textOf(undefined), { text: 'is deployed, but no address was checked' })
  assert.deepEqual(textOf({ Report, AbsentNodes: [{ Hostname: 'h3', State: 'down', HasOldVersion: true }] }), {
    text: 'is deployed, but h3 (down) may still run the old version',
  })
  const besideUdp = [
    { ...address, State: 'silent' },
    { ...address, Key: '53/udp', State: 'unchecked' },
  ] as const
  assert.deepEqual(textOf({ Report: { ...Report, Addresses: besideUdp }, AbsentNodes: [] }), {
    text: 'is deployed, but no address has answered',
  })
  const unchecked = (Note: string) =>
    textOf({ Report: { ...Report, Addresses: [{ ...address, State: 'unchecked', Note }] }, AbsentNodes: [] }).text
  assert.equal(unchecked('UDP'), 'is up to date')
  assert.equal(unchecked('no node responds'), 'is deployed, but no address was checked')
  const Fault = { Service: 'web', Reason: 'does not answer' }
  assert.deepEqual(textOf({ Report: { ...Report, Fault }, AbsentNodes: [] }), {
    text: 'is deployed, but web does not answer',
    isDown: true,
  })
})

test('a stack is not simply up while a service that was not deployed lacks tasks', () => {
  const besides = (db: Service) =>
    stateText(IDLE, [{ Spec: { Name: 'web' } }, { Spec: { Name: 'db' }, ...db }], { hasWaited: true, servers: [] })
  const ServiceStatus = { RunningTasks: 0, DesiredTasks: 1 }
  assert.deepEqual(besides({ ServiceStatus }), { text: 'is deployed, but its other service db runs 0 of 1 tasks' })
  const crashing = {
    ServiceStatus: { RunningTasks: 1, DesiredTasks: 1 },
    Rollout: { State: 'failed', StartedAt: '' },
  } as const
  assert.equal(besides(crashing).text, 'is deployed, but its other service db failed to start')
  assert.equal(besides({ ...crashing, UpdateStatus: { State: 'rollback_completed' } }).text, 'is up to date')
  const Spec = { Name: 'db', TaskTemplate: { RestartPolicy: { Condition: 'none' } } } as const
  assert.match(besides({ Spec, ServiceStatus }).text, /db runs 0 of 1 tasks/)
  assert.equal(besides({ Spec, ServiceStatus: { ...ServiceStatus, CompletedTasks: 1 } }).text, 'is up to date')
})

test('an unchanged stack is up to date only if no update is open and its services run', () => {
  const short = { ServiceStatus: { RunningTasks: 0, DesiredTasks: 1 } }
  assert.equal(textFor({}), 'is up to date')
  assert.equal(textFor({ UpdateStatus: { State: 'paused' } }), 'is paused')
  assert.equal(textFor({ UpdateStatus: { State: 'updating' } }), 'is being deployed')
  assert.equal(textFor(short), 'is deployed, but web runs 0 of 1 tasks')
  const exited = {
    ...short,
    Spec: { Name: 'web', TaskTemplate: { RestartPolicy: { Condition: 'on-failure' } } },
  } as const
  assert.equal(textFor(exited, true), 'is up to date')
  assert.equal(textFor(exited), 'is deployed, but web runs 0 of 1 tasks')
  assert.equal(textFor({ ...exited, ServiceStatus: { ...short.ServiceStatus, CompletedTasks: 1 } }), 'is up to date')
  assert.equal(textFor(exited, true, ['web']), 'is deployed, but web runs 0 of 1 tasks')
})
