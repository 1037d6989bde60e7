import assert from 'node:assert/strict'
import test from 'node:test'
import { NO_INVENTORIES } from '../../../../../manager/store/volume-inventories.ts'
import { serviceDraft, TaskWorld } from '../../../../../test/support/task-world.ts'
import { make, type Draft } from '../../../../api/codec/codec.ts'
import type { Backup, RestoreRequest, RestoreResponse } from '../../../../api/generated/backups.ts'
import type { StoreObject, VolumeBackups } from '../../../../api/generated/objects.ts'
import { CAPABILITY } from '../../../../api/swarm/capability.ts'
import { FakeClock } from '../../../../platform/clock/fake-clock.ts'
import { SeededRandom } from '../../../../platform/clock/seeded-random.ts'
import { MemoryLogger } from '../../../../platform/log/memory-logger.ts'
import { BackupRepositoryClaims } from './backup-claims.ts'
import { BackupReconciler } from './backup-reconciler.ts'
import { BackupService } from './backup-service.ts'

const MINUTE_MS = 60_000
const HOUR_MS = 60 * MINUTE_MS
const SETTINGS =
  'RESTIC_REPOSITORY=s3:s3.example.test/b\nRESTIC_PASSWORD=p\nAWS_ACCESS_KEY_ID=i\nAWS_SECRET_ACCESS_KEY=k\n'
const LABELS = { 'shoal.volume.backup': 'backups', 'shoal.volume.backup.schedule': '@every 6h' }
const signal = new AbortController().signal
const from = (nodeId: string) => ({ identity: { nodeId, role: 'worker', clusterId: 'c' } as const, signal })

function volume(id: string, nodeId: string, service: string, labels = {}): Draft<StoreObject> {
  const spec = { annotations: { name: id, labels } }
  return { volume: { id, nodeId, hostname: nodeId, hasData: true, epoch: 1, spec, users: [{ service, slot: 1 }] } }
}

/** Service web has the volumes db and wal on n1, which are backed up, and tmp, which is not. */
async function cluster(): Promise<{ world: TaskWorld; service: BackupService; of: (id: string) => VolumeBackups }> {
  let ids = 0
  const createId = (): string => `id${++ids}`
  const world = await TaskWorld.create(
    [
      ...['n1', 'n2'].map(id => ({
        node: {
          id,
          status: { state: 'ready' as const },
          spec: { availability: 'active' as const },
          description: { hostname: id, capability: CAPABILITY },
        },
      })),
      { secret: { id: 'x', spec: { annotations: { name: 'backups' }, data: Buffer.from(SETTINGS) } } },
      serviceDraft({ replicated: { replicas: 0 } }),
      ...[volume('db', 'n1', 'web', LABELS), volume('wal', 'n1', 'web', LABELS), volume('tmp', 'n1', 'web')],
      volume('loose', 'n2', 'removed', LABELS),
    ],
    [new BackupReconciler(createId)],
  )
  await world.settle()
  const inventories = NO_INVENTORIES
  const service = new BackupService(
    { store: world.store, clock: new FakeClock(world.nowMs), random: new SeededRandom(1), logger: new MemoryLogger() },
    () => ({ createId, nowMs: world.nowMs, inventories, leadsSinceMs: 0 }),
  )
  return { world, service, of: id => world.store.view().get('volume', id)?.backups ?? make('VolumeBackups', {}) }
}

async function restore(
  service: BackupService,
  request: Draft<RestoreRequest>,
  nodeId: string,
  backups: readonly Draft<Backup>[],
): Promise<RestoreResponse> {
  const end = new AbortController()
  void (async () => {
    for await (const { id } of service.searches.watch(nodeId, end.signal))
      service.searches.answer(nodeId, make('AnswerSearchRequest', { id, backups }))
  })().catch(() => undefined)
  try {
    return await service.restore(make('RestoreRequest', { repository: { secret: 'backups' }, ...request }), from('n2'))
  } finally {
    end.abort()
  }
}

test('a schedule backs up the volumes of a task together, and rests for those of a removed service', async () => {
  const { world, of } = await cluster()
  await world.advance(6 * HOUR_MS - MINUTE_MS)
  assert.equal(of('db').job, undefined)
  await world.advance(MINUTE_MS)
  assert.equal(of('db').job?.secret, 'backups')
  assert.deepEqual([of('wal').job, of('tmp').job, of('loose').job], [of('db').job, undefined, undefined])
})

test('a scheduled backup of a node that is down fails, and is tried again at growing intervals', async () => {
  const { world, of } = await cluster()
  await world.setNode('n1', { state: 'down' })
  await world.advance(6 * HOUR_MS + 7 * MINUTE_MS)
  assert.deepEqual([of('db').failure?.message, of('db').failure?.count], ['its node n1 is down', 4])
  await world.setNode('n1', { state: 'ready' })
  await world.advance(8 * MINUTE_MS)
  assert.notEqual(of('db').job, undefined)
})

test('settings go only to the node of a job, one job at a time, and those of a request are not stored', async () => {
  const { world, service } = await cluster()
  const start = (name: string, repository = {}) =>
    service.backUp(make('StartBackupRequest', { name, repository }), from('n1'))
  const first = await start('db')
  const second = await start('loose', { settings: SETTINGS })
  assert.doesNotMatch(JSON.stringify(world.store.view().list('volume')), /RESTIC/)
  await assert.rejects(start('wal'), /is being backed up/)
  assert.throws(() => service.claim(first.jobId, from('n2')), { code: 'no-such-transfer' })
  assert.equal(service.claim(first.jobId, from('n1')).settings, SETTINGS)
  assert.deepEqual(service.claim(second.jobId, from('n2')), make('ClaimBackupResponse', { isBusy: true }))
  await service.cancel({ name: 'wal', from: '' }, from('n1'))
  assert.throws(() => service.claim(first.jobId, from('n1')), { code: 'no-such-transfer' })
  assert.equal(service.claim(second.jobId, from('n2')).settings, SETTINGS)
})

test("a restore prefers the volume's own backups, and does not guess between others", async () => {
  const { service } = await cluster()
  const own = { id: 'a1', series: 'a', volumes: ['db', 'wal'], volumeIds: ['db', 'wal'] }
  const foreign = { id: 'b1', series: 'b', volumes: ['db', 'wal'], volumeIds: ['y', 'z'] }
  const plan = await restore(service, { name: 'db', dryRun: true }, 'n1', [own, foreign])
  assert.deepEqual([plan.backup?.id, plan.replaced, plan.jobId], ['a1', ['db', 'wal'], ''])
  await assert.rejects(restore(service, { name: 'new', source: 'db' }, 'n2', [own, foreign]), /choose one/)
  await assert.rejects(restore(service, { name: 'db' }, 'n1', []), { code: 'no-such-backup' })
  await assert.rejects(restore(service, { name: 'db', node: 'n2' }, 'n2', [own]), /it is on node n1/)
  await assert.rejects(restore(service, { name: '../x' }, 'n2', [own]), /not a valid name/)
})

test('a restore creates the missing volumes of its backup, and leaves no volume of a task behind', async () => {
  const { world, service } = await cluster()
  const plan = await restore(service, { name: 'one' }, 'n2', [{ id: 'a', volumes: ['one', 'two'] }])
  assert.deepEqual([plan.names, plan.replaced, plan.hostname], [['one', 'two'], [], 'n2'])
  assert.equal(world.store.view().volumesNamed('two')[0]?.move?.id, plan.jobId)
  await world.setNode('n1', { state: 'down' })
  await assert.rejects(
    restore(service, { name: 'db' }, 'n2', [{ id: 'b', volumes: ['db', 'wal'] }]),
    /tmp .* is not in the backup/,
  )
})

test('a backup by hand is counted apart from the scheduled ones, and keeps those of the last day', async () => {
  const { world, service, of } = await cluster()
  const kept = make('StoreObject', volume('kept', 'n1', 'web', { ...LABELS, 'shoal.volume.backup.keep': 'daily=7' }))
  await world.store.update(tx => kept.volume && tx.create('volume', kept.volume))
  await service.backUp(make('StartBackupRequest', { name: 'kept' }), from('n1'))
  assert.deepEqual([of('kept').job?.pool, of('kept').job?.keep], ['manual', 'within=1d,daily=7'])
})

test("a trial's newer backup is not restored unasked", async () => {
  const backup = { volumes: ['db'], volumeIds: ['db'] }
  const found = [
    { ...backup, id: 'real', atMs: 1 },
    { ...backup, id: 'trial', atMs: 2, incarnation: 7 },
  ]
  const plan = await restore((await cluster()).service, { name: 'db', dryRun: true }, 'n1', found)
  assert.deepEqual([plan.backup?.id, plan.warnings.length], ['real', 1])
})

test('--force gives up a node that was not seen since a restore, and takes the other volumes along', async () => {
  const { world, service } = await cluster()
  await world.store.update(tx => {
    const node = tx.get('node', 'n1')
    if (node?.status)
      tx.update('node', { ...node, hasUnknownVolumes: true, status: { ...node.status, state: 'unknown' } })
  })
  const found = [{ id: 'b', volumes: ['db', 'wal'] }]
  await assert.rejects(
    restore(service, { name: 'db' }, 'n2', found),
    /tmp of its service is not in the backup; --force/,
  )
  const { warnings } = await restore(service, { name: 'db', force: true }, 'n2', found)
  const view = world.store.view()
  assert.deepEqual(
    [warnings, view.get('node', 'n1')?.status?.state, view.get('volume', 'tmp')?.move?.toNodeId],
    [['volume tmp of the same service has no backup, and starts empty'], 'down', 'n2'],
  )
})

test('a job that its node never begins is given up after ten minutes, and a silent one after six hours', async () => {
  const { world, service, of } = await cluster()
  const claims = new BackupRepositoryClaims()
  const stalledAt = (nowMs: number): readonly string[] => [...claims.findStalled(world.store.view(), nowMs).values()]
  stalledAt(0)
  await service.backUp(make('StartBackupRequest', { name: 'db' }), from('n1'))
  assert.deepEqual([stalledAt(0), stalledAt(10 * MINUTE_MS)], [[], ['its node did not begin it']])
  claims.claim(world.store.view(), of('db').job?.id ?? '', 'n1')
  assert.deepEqual([stalledAt(HOUR_MS), stalledAt(6 * HOUR_MS)], [[], []])
  assert.deepEqual(stalledAt(7 * HOUR_MS), ['its node has reported no progress for six hours'])
})
