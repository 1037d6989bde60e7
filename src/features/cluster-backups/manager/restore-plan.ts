/** Decides what a restore brings back and where, for each volume and service. */
import { hostOf } from '../../../../manager/scheduler/found-data.ts'
import type { StoreTx, StoreView } from '../../../../manager/store/object-store.ts'
import { nameOf } from '../../../../manager/store/stack-objects.ts'
import type { VolumeInventories } from '../../../../manager/store/volume-inventories.ts'
import { make } from '../../../api/codec/codec.ts'
import type {
  BackupEntry,
  BackupOrder,
  BackupRun,
  PlannedVolume,
  RestorePlan,
} from '../../../api/generated/cluster-backups.ts'
import type { ServiceSpec } from '../../../api/generated/specs.ts'
import { withNewestLogin } from '../../../api/swarm/last-good.ts'
import { counted } from '../../../api/swarm/trouble/new-trouble.ts'
import { databaseOfSpec } from '../../../api/swarm/volume/data-mounts.ts'
import { hasCode, messageOf } from '../../../base/errors.ts'
import { chooseBackups } from './choose-backups.ts'
import { leftOutOf, servicesByStack, unpinnedImages } from './coverage.ts'
import { importShared } from './import-state.ts'
import { isolate, type IsolatedCopy } from './isolate.ts'
import { openManifest, type OpenBackup } from './manifest.ts'
import { NodeMap } from './node-map.ts'
import { planServices, rehearseParts, type Rehearsal, type StackPart } from './plan-services.ts'
import { planVolumes, rowOf, untouchedVolumes } from './plan-volumes.ts'
import { backupError } from './records.ts'
import type { BackupRepository } from './repository-link.ts'
import { choiceOfRun, choiceText, earlierRestores, parseChoice, type PinnedChoice } from './restore-choice.ts'
import { copyOfStack, type StackCopy } from './stack-copy.ts'
import { ownSettings } from './stage-volumes.ts'
import type { Listing } from './survey-volumes.ts'

/** What planning needs of the leader. */
export interface PlanningHost {
  readonly view: StoreView
  readonly nowMs: number
  readonly inventories: VolumeInventories
  repository(file: string): BackupRepository
  rehearse<T>(change: (tx: StoreTx) => T): T
  createId(): string
}

export interface RestorePart extends StackPart {
  readonly copy: IsolatedCopy
  /** It was restored by an earlier run or deployed by hand, and may have taken writes. */
  readonly isUntouched: boolean
}

/** A plan, with what it takes to carry it out. */
export interface PreparedRestore {
  readonly plan: RestorePlan
  /** The newest of its backups, which has the state that stacks share. */
  readonly state: OpenBackup
  readonly nodes: NodeMap
  readonly parts: readonly RestorePart[]
  /** What made the list of backups incomplete. */
  readonly warnings: readonly string[]
  /** The plain id of its backup would restore the same. */
  readonly isExact: boolean
}

/** @param run the one that carries out the order, if it has started @throws ShoalError `cluster-backup-failed` */
export async function planRestore(host: PlanningHost, order: BackupOrder, run?: BackupRun): Promise<PreparedRestore> {
  const pinned = pinnedChoice(host.view, order, run)
  const repository = host.repository(order.settings)
  const { entries, snapshots, warnings: unread } = await repository.ask('list')
  const opened = new Map<string, Promise<OpenBackup>>()
  const open = (entry: BackupEntry): Promise<OpenBackup> => {
    const backup = opened.get(entry.id) ?? openManifest(repository, entry)
    opened.set(entry.id, backup)
    return backup
  }
  const { base, sources, notes } = await chooseBackups(host.view, entries, order, pinned, open).catch(
    (error: unknown) => {
      throw unread.length === 0 ? error : backupError([messageOf(error), ...unread].join('; '))
    },
  )
  const backups = [base, ...sources.values()].sort((a, b) => a.entry.atMs - b.entry.atMs)
  const state = backups.at(-1) ?? base
  const own = pinned.volumes.length > 0 ? undefined : await listOwnRepositories(host, sources)
  const listings = new Map([['', { snapshots: snapshots?.all }], ...(own?.listings ?? [])])
  const { view, inventories } = host
  const nodes = new NodeMap(
    backups.map(({ saved }) => saved),
    view,
    order.stack === '',
  )
  const done = order.stack === '' ? earlierRestores(view, order).flatMap(({ restored }) => restored) : []
  const switched = run?.restored ?? []
  const parts = [...sources].map(([name, backup]): RestorePart => {
    const copy = copyFor(view, order, backup, copyOfStack(backup, name, nodes))
    const isThere = done.includes(name) || (order.stack === '' && name !== '' && servicesByStack(view).has(name))
    const isUntouched = isThere && !switched.includes(name)
    const facts = { view, inventories, entries, listings, entry: backup.entry, isNamed: pinned.isNamed }
    const decide = (): readonly PlannedVolume[] =>
      pinned.volumes.length > 0 ? pinnedVolumes(pinned, copy) : planVolumes(facts, copy)
    return { backup, copy, isUntouched, volumes: isUntouched ? untouchedVolumes(view, copy) : decide() }
  })
  const coming = parts.filter(({ isUntouched, copy }) => !isUntouched && !switched.includes(copy.name))
  const rehearsals = rehearseParts(host, coming, nodes, tx => {
    if (order.stack !== '') return
    nodes.copyLabels(tx)
    importShared(tx, state.saved, order.isTrial, () => host.createId())
  })
  const placed = parts.map(part => withPlaces(view, part, rehearsals.get(part.copy.name)))
  const warnings = [...unread, ...(own?.warnings ?? [])].map(text => `Warning: newer data may be hidden: ${text}`)
  const plan = make('RestorePlan', {
    ...rowsOf(view, placed, rehearsals),
    backupId: base.entry.id,
    atMs: base.entry.atMs,
    notes: [...warnings, ...notes, ...standInNotes(nodes), ...(order.stack === '' ? credentialNotes(state.saved) : [])],
  })
  const stacks = Object.fromEntries(plan.stacks.map(({ name, backupId }) => [name, backupId]))
  const choice = choiceText({ backupId: base.entry.id, isNamed: pinned.isNamed, stacks, volumes: plan.volumes })
  const isOfBase = ({ data }: PlannedVolume): boolean => data?.place === 'backup' && data.id === base.entry.id
  const isExact = pinned.isNamed || (backups.every(each => each.entry === base.entry) && plan.volumes.every(isOfBase))
  return { plan: { ...plan, choice }, state, nodes, parts: placed, warnings, isExact }
}

/** What is decided already: by the run itself, by the user, or by the run that this one continues. */
function pinnedChoice(view: StoreView, order: BackupOrder, run: BackupRun | undefined): PinnedChoice {
  if (order.isTrial && order.stack !== '')
    throw backupError('a trial is of the whole cluster; "shoal backup test STACK" tries one stack')
  const [begun] = order.stack === '' ? earlierRestores(view, order) : []
  if (order.stack === '' && begun === undefined && view.list('service').length > 0)
    throw backupError('this cluster has services: restore everything onto a new cluster, or one stack with --stack')
  const own = run === undefined ? parseChoice(order.backupId) : choiceOfRun(run)
  // A snapshot may have gone or come back since, so the volumes are decided anew.
  return own.backupId === '' && begun !== undefined ? { ...choiceOfRun(begun), volumes: [] } : own
}

function pinnedVolumes({ volumes }: PinnedChoice, copy: StackCopy): readonly PlannedVolume[] {
  return copy.volumes.map(order => {
    const chosen = volumes.find(({ id }) => id === order.record.id)
    if (chosen === undefined) throw backupError(`the plan has no choice for volume ${order.source}; make a new one`)
    return rowOf(copy, order, chosen)
  })
}

/** Lists the repositories that volumes' labels name. */
async function listOwnRepositories(
  host: PlanningHost,
  sources: ReadonlyMap<string, OpenBackup>,
): Promise<{ readonly listings: readonly (readonly [string, Listing])[]; readonly warnings: readonly string[] }> {
  const secrets = new Map(
    [...sources].flatMap(([name, backup]) =>
      backup.manifest.volumes.flatMap(({ stack, secret }) => (stack === name && secret ? [[secret, backup]] : [])),
    ),
  )
  const warnings: string[] = []
  const list = async (secret: string, backup: OpenBackup): Promise<Listing> => {
    try {
      const settings = ownSettings(host.view, backup, secret)
      if (settings === '') return { error: `there is no secret ${secret}` }
      const answer = await host.repository(settings).ask('list')
      warnings.push(...answer.warnings)
      return { snapshots: answer.snapshots?.all }
    } catch (error) {
      if (!hasCode(error, 'cluster-backup-failed') && !hasCode(error, 'bad-backup-settings')) throw error
      return { error: messageOf(error) }
    }
  }
  const listings = await Promise.all(
    [...secrets].map(async ([secret, backup]) => [secret, await list(secret, backup)] as const),
  )
  return { listings, warnings }
}

function copyFor(view: StoreView, { isTrial }: BackupOrder, { saved }: OpenBackup, plain: StackCopy): IsolatedCopy {
  if (isTrial) return isolate(plain)
  const services = plain.content.services.map(spec => withPresentLogin(view, plain.name, spec))
  const copy = { ...plain, content: { ...plain.content, services } }
  return saved.cluster()?.id === view.cluster()?.id ? { ...copy, skipped: [] } : withoutLostDatabases(copy)
}

/** The backup's registry login may have expired. The service's present one wins, and then the stack's newest. */
function withPresentLogin(view: StoreView, stack: string, spec: ServiceSpec): ServiceSpec {
  const present = stack === '' ? [] : (servicesByStack(view).get(stack) ?? [])
  const same = present.filter(service => nameOf(service) === nameOf({ spec }))
  const others = spec.task?.container?.registryAuth ? present : []
  return [...others.toSorted((a, b) => (a.meta?.updatedAtMs ?? 0) - (b.meta?.updatedAtMs ?? 0)), ...same].reduce(
    (earlier, service) => withNewestLogin(earlier, service.spec),
    spec,
  )
}

/** A database whose files were in a host path would start empty on a new host. */
function withoutLostDatabases(copy: StackCopy): IsolatedCopy {
  const lost = copy.content.services.filter(
    spec => spec.replicated && databaseOfSpec(spec.task?.container)?.mount.type === 'bind',
  )
  const services = copy.content.services.map(spec =>
    lost.includes(spec) ? { ...spec, replicated: { replicas: 0 } } : spec,
  )
  return {
    ...copy,
    content: { ...copy.content, services },
    skipped: lost.map(spec => `${nameOf({ spec })} (put its files back, then scale it up)`),
  }
}

/** Names each volume's node. A further replica's volume is left out if every node has one of its name. */
function withPlaces(view: StoreView, part: RestorePart, rehearsal: Rehearsal | undefined): RestorePart {
  if (rehearsal === undefined) return part
  const volumes = part.volumes.map((row, at): PlannedVolume => {
    if (row.step !== 'restore') return row
    const node = view.get('node', rehearsal.targets.find(({ record }) => record.id === row.id)?.nodeId ?? '')
    if (node !== undefined || rehearsal.obstacle !== '') return { ...row, hostname: node ? hostOf(node) : '' }
    const reason = `no node is left for the replica's volume from ${part.copy.volumes[at]?.record.hostname}`
    return { ...row, step: 'remove', data: undefined, reason }
  })
  return { ...part, volumes }
}

function rowsOf(
  view: StoreView,
  parts: readonly RestorePart[],
  rehearsals: ReadonlyMap<string, Rehearsal>,
): Pick<RestorePlan, 'stacks' | 'volumes' | 'services'> {
  const stacks = parts.map(({ backup: { entry, saved }, copy, isUntouched }) => {
    const { name, skipped } = copy
    const services = servicesByStack(saved).get(name) ?? []
    const notes = [
      ...[...leftOutOf(services), ...unpinnedImages(saved, services)].map(what => `not in the backup: ${what}`),
      ...skipped.map(service => `not started: ${service}`),
      ...(isUntouched ? [] : changedValueNotes(view, copy)),
    ]
    return { name, backupId: entry.id, atMs: entry.atMs, notes, obstacle: rehearsals.get(name)?.obstacle ?? '' }
  })
  const services = parts.flatMap(part => {
    const rows = rehearsals.get(part.copy.name)?.services ?? planServices(view, part, new Map())
    if (!part.isUntouched) return rows
    return rows.map(({ stack, name, step, image, notes }) => {
      const state = step === 'wait' ? { step, notes: notes.slice(0, 1) } : { step: 'keep' as const }
      return make('PlannedService', { stack, name, image, imageSource: 'unneeded', ...state })
    })
  })
  return { stacks, services, volumes: parts.flatMap(({ volumes }) => volumes) }
}

/** Restored data may hold the password of its time, and so may a system outside the cluster hold the present one. */
function changedValueNotes(view: StoreView, { content, shared }: StackCopy): readonly string[] {
  return (['secret', 'config'] as const).flatMap(kind => {
    const changed = (part: StackCopy['shared']): readonly string[] =>
      part[`${kind}s`].flatMap(spec => {
        const present = view.findByName(kind, nameOf({ spec }))?.spec?.data
        const isSame = present === undefined || Buffer.compare(present, spec.data) === 0
        return isSame ? [] : `${kind} ${nameOf({ spec })} has changed since the backup`
      })
    return [
      ...changed(shared).map(
        text => `${text}, and keeps its present value; the restored data may need the earlier one`,
      ),
      ...(content.services.length === 0 ? [] : changed(content)).map(
        text => `${text}, and gets its earlier value back`,
      ),
    ]
  })
}

function standInNotes(nodes: NodeMap): readonly string[] {
  return nodes.replaced
    .filter(([old, next]) => hostOf(old) !== hostOf(next))
    .map(([old, next]) => `node ${hostOf(next)} takes the place of ${hostOf(old)}`)
}

/** A backup cannot know what was revoked after it. */
function credentialNotes(saved: StoreView): readonly string[] {
  const counts = ['token', 'trust'].flatMap(type => {
    const { length } = saved.list('resource').filter(resource => resource.type === type)
    return length === 0 ? [] : counted(length, type)
  })
  if (counts.length === 0) return []
  return [
    `it brings back ${counts.join(' and ')}, also any that you have revoked since; ` +
      'check "shoal token ls" and "shoal trust ls" afterwards',
  ]
}
