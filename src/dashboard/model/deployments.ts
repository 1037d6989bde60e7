import { personOf, withRotations } from '../../api/engine/revision-text.ts'
import type { Stack, StackChange } from '../../api/engine/stack-json.ts'
import type { RolloutOutcome } from '../../api/engine/swarm-json.ts'
import { nameInStack, revisionCause, STACK_IMAGE_LABEL } from '../../api/swarm/stack.ts'
import { shortId } from '../../features/follow/model/json.ts'
import { specChanges, type SpecChange } from './spec-changes.ts'

export type Revision = Stack['Revisions'][number]

/** A revision of a stack, in the words of `shoal stack history`. */
export interface Deployment {
  readonly number: number
  readonly createdAt: string
  readonly state: RolloutOutcome['State'] | 'unknown'
  /** Why it has failed or was superseded, and why it was not rolled back. */
  readonly reason: string
  /** Empty if it is not known. */
  readonly person: string
  /** The short id; empty if the stack came from no checkout. */
  readonly commit: string
  /** Such as "rollback to 3", or else the commit's subject. */
  readonly message: string
}

/** The prefix that Docker's message of a failed update puts before the task's own error. */
const DOCKER_PREAMBLE = /^update [\w ]+ due to failure or early termination of task \w+: (task: )?/
/** The Compose file's words for fields of the API. Others are only split into words. */
const FIELD_NAMES: Readonly<Record<string, string>> = {
  Env: 'environment',
  Args: 'command',
  Mode: 'replicas',
  EndpointSpec: 'ports',
  Healthcheck: 'health check',
  ForceUpdate: 'restart',
}

export function deploymentsOf(revisions: readonly Revision[]): readonly Deployment[] {
  return revisions.map(revision => deploymentOf(revision, revisions))
}

function deploymentOf(revision: Revision, all: readonly Revision[]): Deployment {
  const { Number: number, CreatedAt, Message, Commit, Outcome, RollbackNote, Unapproved, Unconfirmed } = revision
  const cause = [Outcome?.Service, Outcome?.Reason?.replace(DOCKER_PREAMBLE, '')].filter(Boolean).join(': ')
  return {
    number,
    createdAt: CreatedAt,
    state: Outcome?.State ?? (Unapproved ? 'failed' : Unconfirmed ? 'unknown' : 'succeeded'),
    reason: [cause, RollbackNote].filter(Boolean).join('; '),
    person: personOf(revision),
    commit: commitOf(revision, all),
    message: withRotations(
      revisionCause(revision) === 'outside-change'
        ? 'changed outside a deployment'
        : Message || (Commit?.Subject ?? revision.Origin?.Subject ?? ''),
      revision,
    ),
  }
}

/** The commit to show. None for a manual change, which inherits the previous commit but may have undone it. */
function commitOf(revision: Revision, all: readonly Revision[]): string {
  const { Commit, Origin, RollbackTo } = revision
  const restored = all.filter(each => each.Number === RollbackTo)
  if ([revision, ...restored].some(each => revisionCause(each) === 'outside-change' && !each.IsRotation)) return ''
  if (Commit !== undefined) return shortId(Commit)
  return Origin?.Commit ? `${shortId({ ID: Origin.Commit })}${Origin.Modified ? ' (modified)' : ''}` : ''
}

/** A change in a few words: "web: image, environment", "secret key: data", "cache added". */
export function changeSummary(stack: string, change: StackChange): string {
  const { Kind, Name, Action } = change
  const subject = `${Kind === 'service' ? '' : `${Kind} `}${nameInStack(stack, Name)}`
  if (Action !== 'update') return `${subject} ${Action === 'create' ? 'added' : 'removed'}`
  const names = new Set(shownFields(change).map(({ Path }) => fieldName(Path)))
  return `${subject}: ${[...names].join(', ') || 'labels'}`
}

/** The old and new values of a change. Most are hidden from roles below admin. */
export function changedValues(change: StackChange): readonly SpecChange[] {
  return shownFields(change).flatMap(({ Path, Before, After }) =>
    // Zero replicas is a real value, but specChanges() treats zero as an absent field.
    Path.endsWith('.Replicas')
      ? specChanges(JSON.stringify(Before), JSON.stringify(After), Path)
      : specChanges(Before, After, Path),
  )
}

/** Leaves out the label that only repeats the image. */
function shownFields({ Fields }: StackChange): StackChange['Fields'] {
  return Fields.filter(({ Path }) => !Path.includes(STACK_IMAGE_LABEL))
}

function fieldName(path: string): string {
  const [field = ''] = path.replace(/^TaskTemplate\.(ContainerSpec\.)?/, '').split(/[.[]/)
  return FIELD_NAMES[field] ?? field.replace(/(?<=[a-z])(?=[A-Z])/g, ' ').toLowerCase()
}
