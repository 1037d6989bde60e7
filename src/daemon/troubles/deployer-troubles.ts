import type { ListTroublesResponse, Trouble, TroubleSubject } from '../../api/generated/troubles.ts'
import type { Service } from '../../api/generated/objects.ts'
import { withoutLargestUser } from '../../api/swarm/trouble/memory-kill.ts'
import { isInScope, type StackScope } from '../../api/swarm/stack-scope.ts'
import { stackOf } from '../../api/swarm/stack.ts'
import { newTrouble } from '../../api/swarm/trouble/new-trouble.ts'

/** Reduces the leader's answer to a deployer's stacks and their services, and hides the names of other services. */
export function deployerTroubles(
  { list, notes, pending }: ListTroublesResponse,
  services: readonly Service[],
  scope: StackScope,
): ListTroublesResponse {
  const own = new Map<string, string>()
  const foreign = new Set<string>()
  for (const { id, spec } of services) {
    const name = spec?.annotations?.name ?? ''
    if (isInScope(scope, stackOf(spec?.annotations))) own.set(id, name)
    else foreign.add(name)
  }
  const isOwn = (subject: TroubleSubject | undefined): boolean =>
    subject?.type === 'stack' ? isInScope(scope, subject.name) : own.has(subject?.id ?? '')
  const hide = (text: string): string =>
    withoutLargestUser(text).replace(/[\w.-]*\w/g, word =>
      foreign.has(word) || foreign.has(word.replace(/\.\w+$/, '')) ? '(hidden)' : word,
    )
  const visible = (trouble: Trouble): Trouble | readonly Trouble[] => {
    const { subject, title, cause, remedy } = trouble
    if (!isOwn(subject)) return ownEffects(trouble, own)
    return { ...trouble, title: hide(title), cause: hide(cause), remedy: hide(remedy) }
  }
  return {
    ...(list && { list: { ...list, troubles: list.troubles.flatMap(visible) } }),
    notes: notes.filter(({ subject }) => isOwn(subject)),
    pending: pending.flatMap(visible),
  }
}

/** The troubles of the deployer's services that are listed only under a cause which it may not see. */
function ownEffects(cause: Trouble, own: ReadonlyMap<string, string>): readonly Trouble[] {
  const effects = new Map(cause.explains.map(id => [id.split('/')[1] ?? '', id]))
  return [...effects].flatMap(([serviceId, id]) => {
    const name = own.get(serviceId)
    if (name === undefined) return []
    const draft = {
      kind: cause.kind,
      key: serviceId,
      subject: { type: 'service', id: serviceId, name },
      isCritical: cause.severity === 'critical',
      title: `Service ${name} is affected by a trouble outside your stacks`,
      cause: `That trouble is of the kind ${cause.kind}.`,
      remedy: `See "shoal service ps ${name}", and ask an admin to run "shoal status".`,
    }
    return { ...newTrouble(draft, cause.sinceMs), id }
  })
}
