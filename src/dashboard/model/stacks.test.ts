import assert from 'node:assert/strict'
import { test } from 'node:test'
import { dashboardClient } from '../../api/dashboard/access.ts'
import { TASK_CURRENT, TASK_WANTED, type ServiceRow, type TaskRow } from '../../api/dashboard/live.ts'
import type { StackChange } from '../../api/engine/stack-json.ts'
import { NOTED_MESSAGE } from '../../api/swarm/stack.ts'
import { ClusterState } from './cluster-state.ts'
import { changedValues, changeSummary, deploymentsOf, type Deployment, type Revision } from './deployments.ts'
import { withSizeUnits } from './format.ts'
import { overviewOf } from './overview.ts'
import { stackSummaries } from './stacks.ts'
import { readViewAddress } from './view-address.ts'

const NONE = { cpus: 0, memoryBytes: 0 }
const Origin = {
  Repository: '',
  Folder: '',
  Commit: 'c0ffee1'.padEnd(40, '0'),
  Modified: true,
  Person: 'ada',
  Variables: [],
}

function service(stack: string, name: string): ServiceRow {
  const updateRule = { parallelism: 1, delayMs: 0, order: 'stop-first', failureAction: 'pause' } as const
  const details = { version: 1, ports: [], reserved: NONE, limit: NONE, updateRule }
  return { ...details, id: name, name, stack, image: 'web:2', mode: 'replicated', replicas: 1 }
}

function task(serviceId: string, state: string): TaskRow {
  return [`${serviceId}.1`, serviceId, 1, 'tern', state, TASK_WANTED | TASK_CURRENT, 0, 0, '', 0, 0]
}

function revision(changes: Partial<Revision>): Revision {
  return { Number: 2, CreatedAt: '', Client: 'shoal', Message: '', File: '', ...changes }
}

function deploymentOf(only: Revision): Deployment {
  const [deployment] = deploymentsOf([only])
  assert.ok(deployment)
  return deployment
}

function update(...Fields: StackChange['Fields']): StackChange {
  return { Kind: 'service', Name: 'shop_web', Action: 'update', Fields }
}

test('a stack has the health of its worst service, and unwell stacks come first', () => {
  const state = new ClusterState()
  state.apply({
    reset: true,
    services: [service('blog', 'ghost'), service('shop', 'db'), service('shop', 'web'), service('', 'lone')],
    tasks: [task('ghost', 'running'), task('db', 'running'), task('web', 'failed'), task('lone', 'running')],
  })
  assert.deepEqual(
    stackSummaries(overviewOf(state, 1_000)).map(
      ({ name, running, wanted, worst }) => `${name} ${running}/${wanted} ${worst.health.level}`,
    ),
    ['shop 1/2 down', 'blog 1/1 healthy'],
  )
})

test('a deployment has its person, commit and outcome', () => {
  const Reason = 'update paused due to failure or early termination of task 89juk: task: it exited'
  const Outcome = { State: 'failed', StartedAt: '', Service: 'shop_web', Reason } as const
  const { person, commit, state, reason } = deploymentOf(revision({ Origin, Outcome }))
  assert.deepEqual([person, commit, state, reason], ['ada', 'c0ffee1 (modified)', 'failed', 'shop_web: it exited'])
  assert.equal(deploymentOf(revision({ Unconfirmed: true })).state, 'unknown')
})

test('a rollback is not credited to the person who had deployed its target', () => {
  const personOf = (Client: string, Message: string): string =>
    deploymentOf(revision({ Origin, Client, Message })).person
  assert.equal(personOf('shoal', 'rollback to 1'), '')
  assert.equal(personOf(dashboardClient('grace (ops)'), 'rollback to 1'), 'grace (ops)')
  assert.equal(personOf(dashboardClient('grace'), 'rollback to 1 after a failure'), '')
})

test('a change by hand, and a rollback to it, do not claim the commit of the deployment before', () => {
  const revisions = [
    revision({ Number: 4, Origin, Message: 'rollback to 1', RollbackTo: 1 }),
    revision({ Number: 3, Origin, Message: 'rollback to 2', RollbackTo: 2 }),
    revision({ Number: 2, Origin, Message: NOTED_MESSAGE }),
    revision({ Number: 1, Origin }),
  ]
  assert.deepEqual(
    deploymentsOf(revisions).map(({ commit }) => commit !== ''),
    [true, false, false, true],
  )
})

test('a change is summarised in the words of a Compose file, each part once', () => {
  const paths = ['Image', 'Env.A', 'Env.B', 'Args[0]', 'StopGracePeriod'].map(
    field => `TaskTemplate.ContainerSpec.${field}`,
  )
  const change = update(...[...paths, 'Labels."com.docker.stack.image"'].map(Path => ({ Path })))
  assert.equal(changeSummary('shop', change), 'web: image, environment, command, stop grace period')
  assert.equal(
    changeSummary('shop', { ...change, Kind: 'secret', Name: 'shop_key', Action: 'create' }),
    'secret key added',
  )
})

test('a change to zero replicas shows the zero, and a field without values shows nothing', () => {
  const path = 'Mode.Replicated.Replicas'
  assert.deepEqual(changedValues(update({ Path: path, Before: 2, After: 0 }, { Path: 'Labels' })), [
    { path, before: '2', after: '0' },
  ])
})

test('bookmarks of the view "files" lead to the views of stacks, secrets and configs', () => {
  const hashes = ['files', 'files/stack%2Fshop', 'files/new', 'files/secret%2Fx', 'files/config%2Fx', 'stack/%E0?a=b']
  assert.deepEqual(
    hashes.map(hash =>
      Object.values(readViewAddress(`#/${hash}`))
        .join(' ')
        .trim(),
    ),
    ['stacks', 'stack-file shop', 'stack-file', 'secrets', 'config x', 'stack %E0'],
  )
})

test("the editor gives memory sizes a unit, and leaves a variable's digits alone", () => {
  const file = (size: string): string =>
    `services:
  web:
    deploy:
      resources:
        limits:
          cpus: "0.5"
          memory: "${size}"
    environment:
      memory: "67108864"
    shm_size: "${size}"
`
  assert.equal(withSizeUnits(file('67108864')), file('64M'))
})
