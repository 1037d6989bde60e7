import assert from 'node:assert/strict'
import test from 'node:test'
import { toStoreObject } from '../../../../manager/store/store-object.ts'
import { createTestStore } from '../../../../manager/store/test-store.ts'
import { NO_INVENTORIES, type SetAside } from '../../../../manager/store/volume-inventories.ts'
import { make, type Draft } from '../../../api/codec/codec.ts'
import type {
  BackupEntry,
  BackupOrder,
  BackupRun,
  RestorePlan,
  VolumeSnapshot,
} from '../../../api/generated/cluster-backups.ts'
import type { StoreObject, Volume } from '../../../api/generated/objects.ts'
import type { ServiceSpec } from '../../../api/generated/specs.ts'
import { CAPABILITY } from '../../../api/swarm/capability.ts'
import { STACK_LABEL } from '../../../api/swarm/stack.ts'
import { describePlan } from './describe-plan.ts'
import { RUN } from './records.ts'
import { planRestore, type PreparedRestore } from './restore-plan.ts'

type Objects = readonly Draft<StoreObject>[]

const DAY_MS = 86_400_000

function node(id: string, labels: Record<string, string> = {}): Draft<StoreObject> {
  const spec = { role: 'manager', availability: 'active', annotations: { labels } } as const
  const description = { hostname: id, capability: CAPABILITY }
  return { node: { id, role: 'manager', spec, status: { state: 'ready' }, description } }
}

function service(name: string, spec: Draft<ServiceSpec> = {}): Draft<StoreObject> {
  const mounts = name === 'db' ? [{ type: 'volume' as const, source: 'shop_data' }] : []
  const annotations = { name: `shop_${name}`, labels: { ...spec.annotations?.labels, [STACK_LABEL]: 'shop' } }
  const task = { ...spec.task, container: { image: 'registry.test/app', mounts, ...spec.task?.container } }
  return { service: { id: name, hasStickyVolumes: true, spec: { replicated: { replicas: 1 }, annotations, task } } }
}

function volume(fields: Draft<Volume> = {}): Draft<StoreObject> {
  const users = [{ service: 'shop_db', slot: 1 }]
  const spec = { annotations: { name: 'shop_data' } }
  return { volume: { id: 'v', spec, nodeId: 'a', hostname: 'a', epoch: 1, hasData: true, users, ...fields } }
}

const RUNNING: Draft<StoreObject> = {
  task: { id: 't', serviceId: 'db', slot: 1, nodeId: 'a', desiredState: 'running', status: { state: 'running' } },
}
const SHOP = [node('a'), service('db'), volume()]

/** A repository whose backups and snapshots are a day apart, in the order in which they are added. */
class Repository {
  readonly backups: { readonly entry: BackupEntry; readonly objects: Objects; readonly volumeId: string }[] = []
  snapshots: VolumeSnapshot[] = []
  warnings: readonly string[] = []
  runs: readonly Draft<BackupRun>[] = []
  #atMs = 0

  snapshot(id: string, series = 'own', volumeId = 'v'): this {
    this.snapshots.push(make('VolumeSnapshot', { id, series, volumeIds: [volumeId], atMs: (this.#atMs += DAY_MS) }))
    return this
  }

  backup(id: string, fields: Draft<BackupEntry> = {}, objects: Objects = SHOP): this {
    const { series = 'own', snapshots = [`of-${id}`] } = fields
    const volumeId = objects.find(each => each.volume)?.volume?.id ?? ''
    for (const each of snapshots) this.snapshot(each, series, volumeId)
    const defaults = { id, series, snapshots, atMs: this.#atMs, isWhole: true, stacks: ['shop'], bytes: 9 }
    this.backups.push({ entry: make('BackupEntry', { ...defaults, ...fields }), objects, volumeId })
    return this
  }

  async prepare(order: Draft<BackupOrder>, now: Objects, setAside: readonly SetAside[] = []): Promise<PreparedRestore> {
    const { store } = await createTestStore({ objects: [{ cluster: { id: 'own' } }, ...now] })
    await store.update(tx => this.runs.forEach((run, at) => RUN.put(tx, `run${at}`, run)))
    let count = 0
    const ask = async (verb: string, call?: { readonly entry?: BackupEntry }) => {
      const { snapshots: all, warnings, backups } = this
      if (verb === 'list')
        return make('RepositoryAnswer', { entries: backups.map(({ entry }) => entry), snapshots: { all }, warnings })
      const { entry, objects, volumeId } = backups.find(each => each.entry.id === call?.entry?.id) ?? assert.fail()
      const { atMs, bytes, snapshots } = entry
      const volumes = [{ id: volumeId, stack: 'shop', snapshot: snapshots[0], atMs, bytes }]
      const cluster = toStoreObject('cluster', make('Cluster', { id: entry.series }))
      return make('RepositoryAnswer', { manifest: { format: 1, objects: [cluster, ...objects], volumes } })
    }
    const host = {
      view: store.view(),
      nowMs: this.#atMs,
      inventories: { ...NO_INVENTORIES, setAsideFrom: () => setAside },
      repository: () => ({ settings: '', ask }),
      rehearse: store.rehearse.bind(store),
      createId: () => `id${++count}`,
    }
    return planRestore(host, make('BackupOrder', { action: 'restore', ...order }))
  }

  async plan(...args: Parameters<Repository['prepare']>): Promise<RestorePlan> {
    return (await this.prepare(...args)).plan
  }
}

/** The first volume's step, snapshot, and newer data. */
function dataOf({ volumes: [row] }: RestorePlan): string {
  return [row?.step, row?.snapshot || row?.data?.id, ...(row?.newer ?? []).map(({ id, place }) => id || place)]
    .filter(Boolean)
    .join(' ')
}

test("a restore takes a stack's and a volume's newer backups, unless a backup is named", async () => {
  const repository = new Repository()
    .backup('night', { series: 'lost' })
    .backup('noon', { series: 'lost', isWhole: false })
  assert.equal(dataOf(await repository.plan({}, [node('b')])), 'restore of-noon')
  repository.snapshot('hourly', 'lost')
  const plan = await repository.plan({}, [node('b')])
  assert.deepEqual([dataOf(plan), plan.stacks[0]?.backupId], ['restore hourly', 'noon'])
  assert.equal(dataOf(await repository.plan({ backupId: 'night' }, [node('b')])), 'restore of-night hourly')
})

test('the choice of a plan is carried out although newer backups have appeared', async () => {
  const repository = new Repository().backup('night').snapshot('hourly')
  const { plan, isExact } = await repository.prepare({ stack: 'shop' }, SHOP)
  repository.backup('later')
  const pinned = await repository.plan({ stack: 'shop', backupId: plan.choice }, SHOP)
  assert.deepEqual([dataOf(pinned), pinned.backupId, isExact], ['restore hourly', 'night', false])
  await assert.rejects(repository.plan({ stack: 'shop', backupId: 'night.____' }, SHOP), /neither the ID/)
})

test('a named backup whose snapshot is gone gets no substitute, and an unreadable snapshot is named', async () => {
  const repository = new Repository().backup('night', { series: 'lost' }).snapshot('damaged', 'lost')
  repository.snapshots.shift()
  repository.warnings = ['snapshot 1234 is unreadable']
  const plan = await repository.plan({ backupId: 'night' }, [node('b')])
  assert.deepEqual([dataOf(plan), plan.services[0]?.step], ['wait damaged', 'wait'])
  assert.match(describePlan(plan).join('\n'), /1234 is unreadable[^]*no longer has the snapshot of-night/)
  assert.equal(dataOf(await repository.plan({ stack: 'shop', backupId: 'night' }, SHOP)), 'keep damaged')
})

test("a lost cluster's data beats a fresh start that is empty, and competes with one that is not", async () => {
  const choose = async (bytes: number, fields: Draft<Volume> = {}): Promise<string> => {
    const fresh = [node('a'), service('db'), volume({ id: 'w', ...fields })]
    const repository = new Repository().backup('old', { series: 'lost' }).backup('new', { bytes }, fresh)
    return (await repository.plan({ stack: 'shop' }, fresh)).backupId
  }
  assert.equal(await choose(0), 'old')
  await assert.rejects(choose(5), /started afresh in backup new .* another cluster .* backup old/)
  assert.equal(await choose(5, { firstEpoch: 2 }), 'new')
})

test('a removed stack keeps its intact data, unless a backup is named', async () => {
  const repository = new Repository().backup('night')
  assert.equal(dataOf(await repository.plan({ stack: 'shop' }, [node('a'), volume()])), 'keep')
  const named = await repository.plan({ stack: 'shop', backupId: 'night' }, [node('a'), volume()])
  assert.equal(dataOf(named), 'restore of-night node')
})

test('an undo takes the data that was set aside, and says what it lacks once that has expired', async () => {
  const repository = new Repository().backup('night').backup('undo', { reason: 'restore', isWhole: false })
  repository.runs = [{ savedId: 'undo', restored: ['shop'], choice: 'night.', epochs: { v: 1 } }]
  const now = [node('a'), service('db'), volume({ epoch: 2, firstEpoch: 2 })]
  const order = { stack: 'shop', backupId: 'undo' }
  const aside = { nodeId: 'a', name: 'shop_data.epoch-1', expiresAtMs: 10 * DAY_MS }
  assert.equal(dataOf(await repository.plan(order, now, [aside])), 'restore shop_data.epoch-1 node')
  const late = await repository.plan(order, now)
  assert.equal(dataOf(late), 'restore of-undo node')
  assert.match(late.volumes[0]?.reason ?? '', /lacks what was written/)
  assert.equal(dataOf(await repository.plan({ stack: 'shop' }, now)), 'restore of-night undo node')
})

test('the backup before a cancelled restore gets its own snapshot, and names data that was set aside', async () => {
  const repository = new Repository().backup('cancelled', { reason: 'restore', isWhole: false })
  repository.runs = [
    { savedId: 'cancelled', choice: 'night.', isCancelled: true },
    { savedId: 'later', restored: ['shop'], choice: 'night.', epochs: { v: 1 } },
  ]
  const now = [node('a'), service('db'), volume({ epoch: 2, firstEpoch: 2 })]
  const aside = { nodeId: 'a', name: 'shop_data.epoch-1', expiresAtMs: 10 * DAY_MS }
  const plan = await repository.plan({ stack: 'shop', backupId: 'cancelled' }, now, [aside])
  assert.equal(dataOf(plan), 'restore of-cancelled shop_data.epoch-1 node')
})

test('once an undo is over, its backup also restores the volumes that the restore had left alone', async () => {
  const repository = new Repository().backup('undo', { reason: 'restore', isWhole: false })
  repository.runs = [{ savedId: 'undo', restored: ['shop'], choice: 'night.', epochs: { other: 1 } }]
  assert.equal(dataOf(await repository.plan({ stack: 'shop', backupId: 'undo' }, SHOP)), 'restore of-undo node')
})

test('the plan names the data of a removed volume', async () => {
  const removed = { nodeId: 'a', name: 'shop_data.removed', expiresAtMs: 10 * DAY_MS }
  const plan = await new Repository().backup('night').plan({ stack: 'shop' }, [node('a')], [removed])
  assert.equal(dataOf(plan), 'restore of-night shop_data.removed')
})

test('the plan names removed services and dropped logins, and uses the newest registry login', async () => {
  const login = (registryAuth: string): Draft<ServiceSpec> => ({ task: { container: { registryAuth } } })
  const repository = new Repository().backup('night', {}, [node('a'), service('db', login('monday')), volume()])
  const guarded = { ...login('tuesday'), annotations: { labels: { 'shoal.http.auth': 'secret:users' } } }
  const now = [node('a'), service('db', guarded), service('web'), volume()]
  const { plan, parts } = await repository.prepare({ stack: 'shop' }, now)
  assert.match(describePlan(plan).join('\n'), /loses the protection of shoal.http.auth\n.*shop_web is removed/)
  assert.equal(parts[0]?.copy.content.services[0]?.task?.container?.registryAuth, 'tuesday')
})

test('a running service is not replaced by one that has no place', async () => {
  const pinned = service('db', { task: { placement: { constraints: ['node.labels.disk==ssd'] } } })
  const repository = new Repository().backup('night', {}, [node('a'), pinned, volume()])
  const obstacle = async (now: Objects) => (await repository.plan({ stack: 'shop' }, now)).stacks[0]?.obstacle ?? ''
  assert.match(await obstacle([...SHOP, RUNNING]), /shop_db: 1 task has no place/)
  assert.equal(await obstacle(SHOP), '')
})

test('on a smaller cluster, a constraint on a label that no node gets is dropped and named', async () => {
  const on = (role: string): Draft<ServiceSpec> => ({
    task: { placement: { constraints: [`node.labels.role==${role}`] } },
  })
  const lost = [
    node('x', { role: 'web' }),
    node('a', { role: 'db' }),
    service('db', on('db')),
    service('web', on('web')),
  ]
  const token = { resource: { id: 'r', type: 'token' } }
  const plan = await new Repository()
    .backup('night', { series: 'lost' }, [...lost, volume(), token])
    .plan({}, [node('b')])
  assert.deepEqual(
    plan.services.map(({ hostnames }) => hostnames),
    [['b'], ['b']],
  )
  assert.match(describePlan(plan).join('\n'), /brings back 1 token[^]*node.labels.role==\w+ of shop_\w+ is dropped/)
})

test('the plan names the secrets that have changed since the backup, and says which value each gets', async () => {
  const secrets = ['shared', 'own', 'same'].map(name => ({ secretId: name, secretName: name }))
  const shop = (value: string): Objects => [
    ...[node('a'), service('db', { task: { container: { secrets } } }), volume()],
    ...secrets.map(({ secretName: name }) => {
      const annotations = { name, labels: { ...(name === 'own' && { [STACK_LABEL]: 'shop' }) } }
      return { secret: { id: name, spec: { annotations, data: Buffer.from(name === 'same' ? 'x' : value) } } }
    }),
  ]
  const plan = await new Repository().backup('night', {}, shop('first')).plan({ stack: 'shop' }, shop('second'))
  assert.deepEqual(
    plan.stacks[0]?.notes.filter(note => note.startsWith('secret')),
    [
      'secret shared has changed since the backup, and keeps its present value; ' +
        'the restored data may need the earlier one',
      'secret own has changed since the backup, and gets its earlier value back',
    ],
  )
})
