import type {
  Service,
  Stack,
  StackBlob,
  StackCommit,
  StackOrigin,
  StackRevision,
} from '../../src/api/generated/objects.ts'
import { plainServiceSpec } from '../../src/api/swarm/plain-task-spec.ts'
import { NOTED_MESSAGE } from '../../src/api/swarm/stack.ts'
import { serviceMode } from '../../src/api/swarm/task-state.ts'
import { ShoalError } from '../../src/base/errors.ts'
import { hasVersionOf, leavesUnproven } from '../control/unproven-revisions.ts'
import { blobIdsOf, blobNameOf, type Blob, type BlobKind } from '../store/blob-versions.ts'
import type { StoreTx, StoreView } from '../store/object-store.ts'
import { isSameContent } from './same-content.ts'
import { askedSpec, stackObjects } from '../store/stack-objects.ts'
import { managersWithout } from '../store/outdated-managers.ts'

/** Revisions kept of each stack. Each may keep versions of secrets and configs alive. */
export const REVISIONS_MAX = 10

/** Author and origin of a revision. */
export interface RevisionNote {
  readonly client: string
  readonly message: string
  readonly file: string
  readonly commit?: StackCommit
  readonly origin?: StackOrigin
  readonly unconfirmed?: boolean
}

/** The note of revisions that other clients deployed. */
export const NOTED = { message: NOTED_MESSAGE, file: '' }

/** The client in the revisions of image updates. */
export const IMAGE_UPDATES = 'image-updates'

/** Whether all managers know stacks: one that does not stops when it gets one (D-981). */
export function areStacksKept(view: StoreView): boolean {
  return managersWithout(view, 'stacks').length === 0
}

/** The stack's present content in the store. */
export function currentContent(
  view: StoreView,
  name: string,
): Pick<StackRevision, 'networks' | 'secrets' | 'configs' | 'services'> {
  const { services, networks, secrets, configs } = stackObjects(view, name)
  return {
    networks: networks.flatMap(({ spec }) => spec ?? []),
    secrets: secrets.map(blobOf),
    configs: configs.map(blobOf),
    services: services.flatMap(service => askedSpec(view, service) ?? []),
  }
}

/**
 * Adds a revision if the present content differs from the last one.
 * @returns the stack with the new revision; undefined if nothing changed, or a manager does not know stacks
 */
export function withNewRevision(view: StoreView, name: string, note: RevisionNote, nowMs: number): Stack | undefined {
  if (!areStacksKept(view)) return undefined
  const stack = view.get('stack', name)
  const last = stack?.revisions.at(-1)
  const content = contentInUse(view, name)
  if (last !== undefined && isSameRevision(last, content)) return undefined
  // Such as the mix of two versions that is left when one service has rolled back by itself.
  const inherited = note.message === NOTED_MESSAGE && last?.unconfirmed === true ? { unconfirmed: true } : {}
  const number = (last?.number ?? 0) + 1
  // Scaling or an image update does not make the stack another project's, but is not its last deployer's work.
  const project = note.client === '' || note.client === IMAGE_UPDATES ? last?.origin : undefined
  const origin = note.origin ?? (project && { ...project, person: '' })
  const revision: StackRevision = {
    number,
    createdAtMs: nowMs,
    ...note,
    ...inherited,
    ...content,
    ...(origin && { origin }),
  }
  const isFailed = last !== undefined && (isUndone(view, name, last) || hasUnprovenVersion(view, name, last, nowMs))
  const earlier = stack?.revisions.map(each => (isFailed && each === last ? { ...each, unapproved: true } : each))
  return {
    ...(stack ?? { id: name, spec: { annotations: { name, labels: {} } } }),
    revisions: [...keptOf(earlier ?? []), revision],
  }
}

/** The revisions that stay beside a new one: the newest, and always the last one that ran well. */
function keptOf(earlier: readonly StackRevision[]): readonly StackRevision[] {
  const newest = earlier.slice(1 - REVISIONS_MAX)
  const good = earlier.findLast(({ unapproved, unconfirmed }) => unapproved !== true && unconfirmed !== true)
  return good === undefined || newest.includes(good) ? newest : newest.with(0, good)
}

/**
 * Marks the last revision as one that rollbacks skip while a service has rolled back from it. The mark outlasts the
 * service's next update, which erases its status.
 * @returns undefined if the mark is as it should be
 */
export function withRollbackNoted(view: StoreView, name: string): Stack | undefined {
  const stack = view.get('stack', name)
  const last = stack?.revisions.at(-1)
  if (stack === undefined || last === undefined) return undefined
  const { unapproved: isMarked = false, ...unmarked } = last
  if (isMarked ? !isSameRevision(last, contentInUse(view, name)) : !isUndone(view, name, last)) return undefined
  return { ...stack, revisions: stack.revisions.with(-1, isMarked ? unmarked : { ...last, unapproved: true }) }
}

/** Stores the revision of withNewRevision(), if there is one. */
export function noteRevision(tx: StoreTx, name: string, how: RevisionNote, nowMs: number): void {
  const stack = withNewRevision(tx, name, how, nowMs)
  if (stack === undefined) return
  if (tx.get('stack', name) === undefined) tx.create('stack', stack)
  else tx.update('stack', stack)
}

function isSameRevision(a: ReturnType<typeof currentContent>, b: ReturnType<typeof currentContent>): boolean {
  const compared = ({ networks, secrets, configs, services }: typeof a): readonly unknown[] => [
    networks,
    secrets,
    configs,
    services.map(plainServiceSpec),
    services.map(spec => serviceMode({ spec })),
  ]
  return isSameContent(compared(a), compared(b))
}

/** Whether the revision has a service's present version, and that has not run well yet. */
function hasUnprovenVersion(view: StoreView, name: string, revision: StackRevision, nowMs: number): boolean {
  return stackObjects(view, name).services.some(
    service => leavesUnproven(view, service, nowMs) && hasVersionOf(view, revision, service),
  )
}

export function isRollingBack({ updateStatus }: Service): boolean {
  return updateStatus?.state.startsWith('rollback') === true
}

/**
 * The revision before the last one, if services have rolled back from the last one. Once their present state is noted
 * as a revision, "the one before the last" would be the deployment that failed.
 */
export function revisionBeforeFailure(view: StoreView, name: string): StackRevision | undefined {
  const revisions = view.get('stack', name)?.revisions ?? []
  const last = revisions.at(-1)
  // An image update is undone whole, and whoever rolls back then means the deployment before it.
  return last?.client !== IMAGE_UPDATES && isUndone(view, name, last) ? previousOf(revisions) : undefined
}

function isUndone(view: StoreView, name: string, revision: StackRevision | undefined): boolean {
  const deployed = revision?.services.map(plainServiceSpec) ?? []
  return stackObjects(view, name).services.some(service => {
    const spec = isRollingBack(service) ? askedSpec(view, service) : undefined
    return spec !== undefined && !deployed.some(other => isSameContent(other, plainServiceSpec(spec)))
  })
}

/**
 * Finds the revision to roll back to.
 * @param number 0: the one before the last
 * @throws ShoalError `no-such-revision` (not-found) listing the existing ones
 */
export function findRevision(stack: Stack | undefined, name: string, number: number): StackRevision {
  const revisions = stack?.revisions ?? []
  const found = number === 0 ? previousOf(revisions) : revisions.find(revision => revision.number === number)
  if (found !== undefined) return found
  throw new ShoalError('not-found', 'no-such-revision', `the stack ${name} ${whyNotFound(revisions, number)}`)
}

function whyNotFound(revisions: readonly StackRevision[], number: number): string {
  if (revisions.length === 0) return 'does not exist, or has no revisions yet'
  const kept = `kept: ${revisions.map(revision => revision.number).join(', ')}`
  if (number !== 0) return `has no revision ${number}; ${kept}`
  if (!revisions.slice(0, -1).some(({ unapproved }) => unapproved)) return `has no revision before the last; ${kept}`
  return `has no earlier revision that ran well; to use one anyway, name its number; ${kept}`
}

function previousOf(revisions: readonly StackRevision[]): StackRevision | undefined {
  const last = revisions.at(-1)
  return revisions.slice(0, -1).findLast(each => each.unapproved !== true && last && !isSameRevision(each, last))
}

function blobOf({ id, spec }: Blob): StackBlob {
  return { id, ...(spec?.annotations !== undefined && { annotations: spec.annotations }) }
}

/**
 * The present content, with the newest version of each secret and config that a service uses. Data that was stored
 * since has never run, so a rollback must not bring it.
 */
function contentInUse(view: StoreView, name: string): ReturnType<typeof currentContent> {
  const content = currentContent(view, name)
  const { services } = stackObjects(view, name)
  const inUse = (kind: BlobKind, newest: StackBlob): StackBlob => {
    const ids = services.flatMap(({ spec }) => blobIdsOf(spec?.task, kind))
    if (ids.includes(newest.id)) return newest
    const [used] = ids
      .flatMap(id => view.get(kind, id) ?? [])
      .filter(blob => blobNameOf(blob) === newest.annotations?.name)
      .sort((a, b) => (b.meta?.version ?? 0) - (a.meta?.version ?? 0))
    return { ...newest, id: used?.id ?? newest.id }
  }
  return {
    ...content,
    secrets: content.secrets.map(secret => inUse('secret', secret)),
    configs: content.configs.map(config => inUse('config', config)),
  }
}
