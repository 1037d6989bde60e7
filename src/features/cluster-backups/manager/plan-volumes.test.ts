/** Plans a volume in every combination of the inputs, and checks what must hold in each. */
import assert from 'node:assert/strict'
import test from 'node:test'
import type { StoreView } from '../../../../manager/store/object-store.ts'
import { createTestStore } from '../../../../manager/store/test-store.ts'
import { NO_INVENTORIES } from '../../../../manager/store/volume-inventories.ts'
import { make, type Draft } from '../../../api/codec/codec.ts'
import type { PlannedVolume } from '../../../api/generated/cluster-backups.ts'
import type { Volume } from '../../../api/generated/objects.ts'
import { CAPABILITY } from '../../../api/swarm/capability.ts'
import { STACK_LABEL } from '../../../api/swarm/stack.ts'
import { planVolumes } from './plan-volumes.ts'
import { RUN } from './records.ts'

const DAY_MS = 86_400_000
/** The capability of version 0.4.0. */
const WITHOUT_RESTORE_PLANS = 9
const YES_NO = [false, true]
/** The days on which snapshots were made. `own` is the backup's, and only a restore has saved `discarded`. */
const DAYS = { older: 1, own: 2, newer: 3, discarded: 4, foreign: 5 }
type SnapshotName = keyof typeof DAYS

const CLUSTER_INPUTS = {
  volume: ['none', 'intact', 'recreated', 'missing', 'node removed'],
  isStackRemoved: YES_NO,
  /** What the restore that made the backup has replaced. */
  replaced: ['no restore', 'nothing', 'this volume', 'another volume'],
  hasOldManager: YES_NO,
} as const
const BACKUP_INPUTS = {
  isNamed: YES_NO,
  setAsideOn: ['', 'a', 'b'],
  saved: ['saved', 'stale', 'failed'],
  hasOwnRepository: YES_NO,
  snapshots: ['unreadable', 'unlisted', ...subsets(Object.keys(DAYS) as SnapshotName[])],
} as const

type Choice<Inputs> = { readonly [Key in keyof Inputs]: Inputs[Key] extends readonly (infer Value)[] ? Value : never }
type Input = Choice<typeof CLUSTER_INPUTS> & Choice<typeof BACKUP_INPUTS>

function subsets<T>(all: readonly T[]): readonly (readonly T[])[] {
  return all.reduce<T[][]>((sets, each) => sets.flatMap(set => [set, [...set, each]]), [[]])
}

function combinations<Inputs extends Record<string, readonly unknown[]>>(inputs: Inputs): readonly Choice<Inputs>[] {
  return Object.entries(inputs).reduce<object[]>(
    (all, [key, values]) => all.flatMap(each => values.map(value => ({ ...each, [key]: value }))),
    [{}],
  ) as Choice<Inputs>[]
}

function record(id: string, name: string, fields: Draft<Volume> = {}): Volume {
  const place = { nodeId: 'a', hostname: 'a', hasData: true, users: [{ service: 'shop_db', slot: 1 }] }
  return make('Volume', { id, spec: { annotations: { name } }, ...place, ...fields })
}
const [DATA, FILES] = [record('v', 'data'), record('other', 'files')]

async function viewOf(input: Choice<typeof CLUSTER_INPUTS>): Promise<StoreView> {
  const volumes = {
    none: [],
    intact: [record('v', 'data', { backups: { last: { id: 'newer', atMs: DAYS.newer * DAY_MS } } })],
    recreated: [record('w', 'data')],
    missing: [record('v', 'data', { missing: 'its folder is gone' })],
    'node removed': [record('v', 'data', { nodeId: 'gone' })],
  }[input.volume]
  const capability = input.hasOldManager ? WITHOUT_RESTORE_PLANS : CAPABILITY
  const annotations = { name: 'shop_db', labels: { [STACK_LABEL]: 'shop' } }
  const { store } = await createTestStore({
    objects: [
      ...['a', 'b'].map(id => ({ node: { id, role: 'manager' as const, description: { hostname: id, capability } } })),
      ...[...volumes, FILES].map(volume => ({ volume })),
      ...(input.isStackRemoved ? [] : [{ service: { id: 'db', spec: { annotations } } }]),
    ],
  })
  const epochs = input.replaced === 'nothing' ? {} : { [input.replaced === 'this volume' ? 'v' : 'other']: 1 }
  if (input.replaced !== 'no restore')
    await store.update(tx => RUN.put(tx, 'run', { savedId: 'backup', restored: ['shop'], choice: 'night.', epochs }))
  return store.view()
}

const ENTRY = make('BackupEntry', { id: 'backup', series: 's', snapshots: ['own'], atMs: DAYS.own * DAY_MS })
const ENTRIES = [ENTRY, make('BackupEntry', { id: 'undo', series: 's', snapshots: ['discarded'], reason: 'restore' })]
const CONTENT = make('StackContent', {})

function plan(view: StoreView, input: Input): PlannedVolume {
  const secret = input.hasOwnRepository ? 'repository' : ''
  const saved = make('SavedVolume', {
    ...{ id: 'v', secret, atMs: ENTRY.atMs, bytes: 7 },
    snapshot: input.saved === 'failed' ? '' : 'own',
    error: input.saved === 'saved' ? '' : 'disk full',
  })
  const snapshotOf = (id: SnapshotName) => {
    const series = id === 'foreign' ? 'another' : 's'
    return { id, series, original: '', volumeIds: ['v'], atMs: DAYS[id] * DAY_MS, bytes: 9 }
  }
  const listing =
    typeof input.snapshots === 'string'
      ? { ...(input.snapshots === 'unreadable' && { error: 'no route' }) }
      : { snapshots: input.snapshots.map(snapshotOf) }
  const setAsideFrom = (name: string) =>
    input.setAsideOn === '' ? [] : [{ nodeId: input.setAsideOn, name: `${name}.epoch-1`, expiresAtMs: 20 * DAY_MS }]
  const inventories = { ...NO_INVENTORIES, hasReported: () => true, setAsideFrom }
  const listings = new Map([[secret, listing]])
  const facts = { view, inventories, entries: ENTRIES, entry: ENTRY, isNamed: input.isNamed, listings }
  const volumes = [
    { saved, source: 'data', record: DATA, labels: {} },
    { saved: { ...saved, id: 'other' }, source: 'files', record: FILES, labels: {} },
  ]
  const [row] = planVolumes(facts, { name: 'shop', content: CONTENT, shared: CONTENT, finished: new Map(), volumes })
  return row ?? assert.fail()
}

const CASES: (readonly [Input, PlannedVolume])[] = []
for (const cluster of combinations(CLUSTER_INPUTS)) {
  const view = await viewOf(cluster)
  for (const backup of combinations(BACKUP_INPUTS))
    CASES.push([{ ...cluster, ...backup }, plan(view, { ...cluster, ...backup })])
}

type Claim = (input: Input, row: PlannedVolume) => boolean

function holds(name: string, where: Claim, claim: Claim): void {
  test(name, () => {
    const cases = CASES.filter(each => where(...each))
    assert.notEqual(cases.length, 0)
    assert.equal(JSON.stringify(cases.find(each => !claim(...each))), undefined)
  })
}

const hasData = ({ volume }: Input): boolean => volume === 'intact' || volume === 'recreated'
const isListed = ({ snapshots }: Input, name: string): boolean =>
  typeof snapshots !== 'string' && snapshots.some(each => each === name)
const isKeptForRemovedStack = (input: Input): boolean =>
  input.volume === 'intact' && input.isStackRemoved && !input.isNamed
const isLeftByUndo = ({ volume, replaced, setAsideOn }: Input): boolean =>
  volume === 'intact' && (replaced === 'nothing' || (replaced === 'another volume' && setAsideOn !== ''))
const canTakeBack = ({ replaced, setAsideOn, hasOldManager, volume }: Input): boolean =>
  replaced === 'this volume' && setAsideOn === 'a' && !hasOldManager && volume !== 'none' && volume !== 'recreated'
const needsSnapshot = (input: Input): boolean =>
  !isKeptForRemovedStack(input) && !isLeftByUndo(input) && !canTakeBack(input)

holds(
  'a removed stack keeps its data unless a backup is named, and an undo what its restore has left alone',
  input => isKeptForRemovedStack(input) || isLeftByUndo(input),
  (_, { step, isLost }) => step === 'keep' && !isLost,
)
holds(
  'otherwise an undo takes back the data that was set aside, and nothing else does',
  input => !isKeptForRemovedStack(input),
  (input, { data }) => (data?.place === 'aside') === canTakeBack(input),
)
holds(
  'otherwise a named backup gives its own snapshot, if that is in the repository',
  input => needsSnapshot(input) && input.isNamed && input.saved !== 'failed' && isListed(input, 'own'),
  (_, { step, snapshot }) => step === 'restore' && snapshot === 'own',
)
holds(
  'a named backup never gives another snapshot',
  ({ isNamed }) => isNamed,
  (_, { snapshot }) => snapshot === '' || snapshot === 'own',
)
holds(
  "without a name the newest snapshot is taken, but not another cluster's, nor what a restore has discarded",
  input => needsSnapshot(input) && !input.isNamed && Object.keys(DAYS).some(name => isListed(input, name)),
  (input, { snapshot }) => snapshot === (['newer', 'own', 'older'].find(name => isListed(input, name)) ?? ''),
)
holds(
  'without a source a volume keeps any intact data, or else waits, and the plan says why',
  (_, { step }) => step !== 'restore',
  (input, { step, reason }) => step === (hasData(input) ? 'keep' : 'wait') && reason !== '',
)
holds(
  'a restore has a source, and names the data on the node that it replaces',
  (_, { step }) => step === 'restore',
  (input, { data, newer }) => data !== undefined && newer.some(({ place }) => place === 'node') === hasData(input),
)
holds(
  'a newer snapshot that is passed over is named',
  input => needsSnapshot(input) && isListed(input, 'foreign'),
  (_, { newer }) => newer.some(({ id }) => id === 'foreign'),
)
holds(
  'a snapshot that is older than the backup promises comes with the reason',
  ({ saved, replaced }, { snapshot }) =>
    (snapshot === 'older' && saved !== 'failed') ||
    (snapshot === 'own' && saved === 'stale') ||
    (snapshot !== '' && replaced === 'this volume'),
  (_, { reason }) => reason !== '',
)
holds(
  'a volume without a source counts as lost exactly if the backup had saved it',
  (input, { step }) => needsSnapshot(input) && step !== 'restore',
  ({ saved }, { isLost }) => isLost === (saved !== 'failed'),
)
