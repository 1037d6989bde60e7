import type { ComponentChildren, VNode } from 'preact'
import { useState } from 'preact/hooks'
import type { TroubleJson, TroubleNoteJson } from '../../api/engine/trouble-json.ts'
import { isOverLimit, isUpdating } from '../model/health.ts'
import { slotKey, type ServiceSummary } from '../model/overview.ts'
import type { TroubleGroup } from '../model/troubles.ts'
import { counted, duration, sentence } from '../model/format.ts'
import { linkTo, useDashboard, useHasRole } from './dashboard.ts'
import { RemoveNode } from './node-actions.tsx'
import { Mark, More, type Children } from './components.tsx'
import { Edit, UpdateActions } from './service-actions.tsx'

/** Lines shown before the list is expanded. More would push the node map off the first screen. */
const LINES_MAX = 6

export function TroubleLines({ lines }: { readonly lines: readonly VNode[] }): VNode | null {
  const [isExpanded, setExpanded] = useState(false)
  if (lines.length === 0) return null
  return (
    <section class="troubles" aria-label="Troubles">
      {isExpanded ? lines : lines.slice(0, LINES_MAX)}
      {lines.length > LINES_MAX && (
        <button type="button" aria-expanded={isExpanded} onClick={() => setExpanded(!isExpanded)}>
          {isExpanded ? 'Show fewer' : `Show ${counted(lines.length - LINES_MAX, 'more trouble')}`}
        </button>
      )}
    </section>
  )
}

interface LineProps extends Children {
  readonly title: string
  readonly isSevere: boolean
  /** Serving and wanted replicas, such as `0/3`. */
  readonly figure?: string
  readonly reason?: string
  /** Shown at the end of the line, such as the trouble's age. */
  readonly note?: ComponentChildren
  readonly isOpen?: boolean | undefined
}

/** A summary line that expands to show its children. */
export function TroubleLine({ title, isSevere, figure, reason, note, isOpen, children }: LineProps): VNode {
  return (
    <details class={isSevere ? 'trouble severe' : 'trouble'} open={isOpen}>
      <summary>
        <Mark phase={isSevere ? 'failed' : 'pending'} />
        <span class="title">
          <b>{title}</b> {figure && <span class={isSevere ? 'tag failure' : 'tag warning'}>{figure}</span>}
        </span>
        <span class="reason">{reason}</span>
        <small>{note}</small>
      </summary>
      <div class="explanation">{children}</div>
    </details>
  )
}

/** Renders a sentence, and formats its quoted commands, and keys in backticks, as code. */
export function Prose({ text }: { readonly text: string }): VNode {
  // Text that starts with `shoal` or `docker` is not capitalized, because that word is a command or a user name.
  const parts = (/^(shoal|docker) /.test(text) ? text : sentence(text)).split(
    /[`"]((?:shoal|docker|journalctl) [^`"]+|(?<=`)[\w.]+(?=`))[`"]/,
  )
  return <p>{parts.map((part, at) => (at % 2 === 0 ? part : <code>{part}</code>))}</p>
}

export function CauseAndRemedy({ cause, remedy }: Readonly<Record<'cause' | 'remedy', string>>): VNode {
  return <Explanation parts={{ Cause: cause, Remedy: remedy }} />
}

/** Sentences under their headings. Empty ones are left out. */
export function Explanation({ parts }: { readonly parts: Readonly<Record<string, string>> }): VNode {
  return (
    <dl>
      {Object.entries(parts)
        .filter(([, text]) => text !== '')
        .map(([name, text]) => (
          <div>
            <dt>{name}</dt>
            <dd>
              <Prose text={text} />
            </dd>
          </div>
        ))}
    </dl>
  )
}

interface DetailsProps extends Children {
  readonly group: TroubleGroup
  /** Set on the page of the trouble's subject: the entry starts expanded, and omits actions that the page has. */
  readonly isOnOwnPage?: boolean
  readonly isOpen?: boolean | undefined
  readonly tag?: ComponentChildren
}

/** One entry in the list of troubles. Its children are additional actions. */
export function TroubleDetails({ group, isOnOwnPage, isOpen = isOnOwnPage, tag, children }: DetailsProps): VNode {
  const { nowMs, troubleGroups } = useDashboard()
  const { title, isSevere, figure, reason, troubles, summary } = group
  // The managers report a down node, but not the services that wait for it, so the node's trouble explains those.
  const lostNodeGroup = troubleGroups.find(
    other => other.class === 'node-down' && other.troubles[0]?.Subject.ID === summary?.health.lostNodeId,
  )
  const explained = troubles.length > 0 ? troubles : (lostNodeGroup?.troubles ?? [])
  const troubleForAge = explained.find(({ IsEvent }) => !IsEvent) ?? (figure === '' ? explained[0] : undefined)
  const age =
    troubleForAge && `${duration(nowMs - Date.parse(troubleForAge.Since))}${troubleForAge.IsEvent ? ' ago' : ''}`
  const note = (
    <>
      {tag} {age}
    </>
  )
  return (
    <TroubleLine {...{ title, isSevere, figure, reason, note }} isOpen={isOpen}>
      {explained.map(({ Title, Cause, Remedy }) => (
        <>
          {!Title.startsWith(title) && <h3>{Title}</h3>}
          <CauseAndRemedy cause={Cause} remedy={Remedy} />
        </>
      ))}
      {explained.length === 0 && <CauseAndRemedy cause={reason} remedy={summary ? firstRemedy(summary) : ''} />}
      {!isOnOwnPage && (
        <div class="actions">
          <Actions group={group} />
          {children}
        </div>
      )}
    </TroubleLine>
  )
}

/** What to do about a service's fault that the managers do not list as a trouble, such as a single kill. */
function firstRemedy({ service: { name }, health }: ServiceSummary): string {
  return isOverLimit(health.slot?.failures[0])
    ? `Make it need less memory, or raise its limit with "shoal service update --limit-memory SIZE ${name}"`
    : `Read its last lines, or see its tasks with "shoal service ps --no-trunc ${name}"`
}

/** What is no trouble, but may explain a slow service. */
export function Notes({ notes }: { readonly notes: readonly TroubleNoteJson[] }): VNode | null {
  if (notes.length === 0) return null
  return (
    <div class="banner">
      {notes.slice(0, LINES_MAX).map(({ Text }) => (
        <Prose text={Text} />
      ))}
      <More count={notes.length - LINES_MAX} />
    </div>
  )
}

/** The troubles of one service, node or volume, for its own page. */
export function SubjectTroubles({ id, isOpen }: { readonly id: string; readonly isOpen?: boolean }): VNode {
  const groups = useDashboard().troubleGroups.filter(
    ({ key, troubles }) => key === id || troubles[0]?.Subject.ID === id,
  )
  return (
    <TroubleLines
      lines={groups.map(group => (
        <TroubleDetails key={group.key} group={group} isOnOwnPage isOpen={isOpen} />
      ))}
    />
  )
}

function subjectLink({ Type, ID, Name }: TroubleJson['Subject'], isAdmin: boolean): string | undefined {
  if (Type === 'node') return linkTo('node', ID || Name)
  if (Type === 'service') return linkTo('service', Name)
  if (Type === 'channel') return linkTo('alerts')
  if (Type === 'stack') return linkTo('stack', Name)
  if (Type === 'host') return linkTo('routes')
  return Type === 'volume' && isAdmin ? linkTo('volume', ID || Name) : undefined
}

function Actions({ group: { troubles, summary } }: { readonly group: TroubleGroup }): VNode {
  const { state, overview } = useDashboard()
  const isAdmin = useHasRole('admin')
  const service = summary?.service
  const subject = service ? { Type: 'service', ID: service.id, Name: service.name } : troubles[0]?.Subject
  const link = subject && subjectLink(subject, isAdmin)
  const node = state.nodes.get(subject?.ID ?? '')
  const task = state.tasks.get(troubles[0]?.TaskID ?? '')
  const owner = state.services.get(task?.serviceId ?? '')
  const slot = summary?.health.slot ?? (task && owner && overview.slots.get(slotKey(owner, task)))
  return (
    <>
      {link !== undefined && (
        <a class="button" href={link}>
          Open {subject?.Name}
        </a>
      )}
      {slot && (
        <a class="button" href={linkTo('task', slot.key)}>
          {slot.task.phase === 'pending' ? 'Compare nodes' : 'Last lines'}
        </a>
      )}
      {slot && isOverLimit(slot.failures[0]) && <Edit service={slot.service}>Raise the limit…</Edit>}
      {service && isUpdating(service) && <UpdateActions service={service} />}
      {node && <RemoveNode node={node} />}
    </>
  )
}
