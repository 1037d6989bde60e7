import assert from 'node:assert/strict'
import test from 'node:test'
import { make, type Draft } from '../../src/api/codec/codec.ts'
import type { Service, Task } from '../../src/api/generated/objects.ts'
import type { ContainerSpec, ServiceSpec } from '../../src/api/generated/specs.ts'
import { createTestStore } from '../store/test-store.ts'
import { databaseProblems, firstStartWarnings } from './database-sharing.ts'

const DATA = { type: 'volume', source: 'data', target: '/var/lib/postgresql/data' } as const
const HOST_PATH = { mounts: [{ ...DATA, type: 'bind', source: '/srv/db' }] } as const
const TWO = { replicated: { replicas: 2 } }
const GLOBAL = { replicated: undefined, global: {} }
const on = (node: string) => ({ task: { placement: { constraints: [`node.hostname==${node}`] } } })

function service(name: string, container: Draft<ContainerSpec> = {}, more: Draft<ServiceSpec> = {}): Service {
  const labels = { 'com.docker.stack.namespace': name.split('_')[0] ?? '', ...more.annotations?.labels }
  const task = { ...more.task, container: { image: 'postgres', mounts: [DATA], ...container } }
  const spec = { replicated: { replicas: 1 }, ...more, annotations: { name, labels }, task }
  return make('Service', { id: name, hasStickyVolumes: true, spec })
}
const built = (name: string, container: Draft<ContainerSpec> = {}) => service(name, { image: name, ...container })

/** Whether the last service is refused. A service named shop_old is no longer in its file. */
async function isRefused(services: readonly Service[], tasks: readonly Draft<Task>[] = []): Promise<boolean> {
  const objects = [...services.map(each => ({ service: each })), ...tasks.map(task => ({ task }))]
  const { store } = await createTestStore({ objects })
  return databaseProblems(store.view(), services.at(-1) ?? assert.fail(), ['shop_old']).length > 0
}

test('each way to a second server on the same files is refused', async () => {
  const nfs = { mounts: [{ ...DATA, volume: { driver: { options: { type: 'nfs' } } } }] }
  const sqlite = { mounts: [{ ...DATA, target: '/app' }] }
  const autoscaled = { 'swarm.autoscaler': 'true', 'swarm.autoscaler.maximum': '3' }
  const ways = {
    scaling: [service('shop_db', {}, TWO)],
    'scaling on a host path': [service('shop_db', HOST_PATH, TWO)],
    autoscaling: [service('shop_db', {}, { annotations: { labels: autoscaled } })],
    'start-first': [service('shop_db', {}, { update: { order: 'start-first' } })],
    'global on NFS': [service('shop_db', nfs, GLOBAL)],
    'another image and command': [service('shop_db'), service('shop_gis', { image: 'postgis', args: ['-N', '9'] })],
    'a built rename': [built('shop_old'), built('shop_db')],
    'a rename that is built now': [service('shop_old'), built('shop_db')],
    'a built rename of an unknown server': [built('shop_old', sqlite), built('shop_app', sqlite)],
    'built staging': [built('shop_db'), built('staging_db')],
    'staging on a host path': [service('shop_db', HOST_PATH, on('a')), service('staging_db', HOST_PATH, on('a'))],
  }
  for (const [name, services] of Object.entries(ways)) assert.ok(await isRefused(services), name)
})

test('separate files, clients and the override are accepted', async () => {
  const archiving = (source: string) => ({
    mounts: [
      { ...DATA, source },
      { ...DATA, source: 'wal', target: '/wal' },
    ],
  })
  const ways = {
    'a volume for each slot': [service('shop_db', { mounts: [{ ...DATA, source: 'db-{{.Task.Slot}}' }] }, TWO)],
    'a folder for each slot': [service('shop_db', { env: [`PGDATA=${DATA.target}/{{ .Task.Slot }}`] }, TWO)],
    'one on each node': [service('shop_db', {}, GLOBAL)],
    'host paths of two nodes': [service('shop_db', HOST_PATH, on('a')), service('shop_standby', HOST_PATH, on('b'))],
    'a shared archive': [service('shop_db', archiving('one')), service('shop_standby', archiving('two'))],
    'a dump': [service('shop_db'), service('shop_dump', { args: ['pg_dump'] })],
    'a built sidecar': [built('shop_db'), built('shop_backup')],
    'a stopped server': [service('shop_old', {}, { replicated: { replicas: 0 } }), service('shop_db')],
    'the override': [
      service('shop_db', {}, { ...TWO, annotations: { labels: { 'shoal.volume.single-writer': 'false' } } }),
    ],
  }
  for (const [name, services] of Object.entries(ways)) assert.ok(!(await isRefused(services)), name)
})

test('a built server on a common path is recognised by what its node reports', async () => {
  const cache = service('shop_cache', { image: 'shop_cache', mounts: [{ ...DATA, target: '/data' }] }, TWO)
  const task = { id: 't', serviceId: cache.id, spec: cache.spec?.task, status: { database: 'Redis' } }
  assert.deepEqual([await isRefused([cache]), await isRefused([cache], [task])], [false, true])
})

test('a changed first-start variable or its secret gets a warning without the value', async () => {
  const { store } = await createTestStore()
  const warnings = (before: Draft<ContainerSpec>, after: Draft<ContainerSpec>): string =>
    firstStartWarnings(store.view(), service('shop_db', before), service('shop_db', after)).join()
  const password = (value: string) => ({ env: [`POSTGRES_PASSWORD=${value}`, `TZ=${value}`] })
  const secret = (secretId: string) => ({
    env: ['POSTGRES_PASSWORD_FILE=/run/secrets/pw'],
    secrets: [{ secretId, file: { name: 'pw' } }],
  })
  const variable = (secretId: string) => ({
    secrets: [{ secretId, file: { name: 'env:POSTGRES_PASSWORD', uid: 'variable' } }],
  })
  assert.match(warnings(variable('1'), variable('2')), /reads POSTGRES_PASSWORD only/)
  assert.match(
    warnings(password('1'), password('2')),
    /^PostgreSQL reads POSTGRES_PASSWORD only at its first start\D*$/,
  )
  assert.match(warnings(secret('1'), secret('2')), /POSTGRES_PASSWORD_FILE/)
  assert.equal(warnings(password('1'), { ...password('2'), mounts: [{ ...DATA, source: 'new' }] }), '')
})
