import { ShoalError } from '../../base/errors.ts'
import { TemplateBudget } from '../../base/go-template/errors-and-limits.ts'
import type { Node, Task } from '../generated/objects.ts'
import { originOf } from './one-off.ts'
import { expandTemplate, templateContext, type TemplateContext } from './template.ts'

/** Budget for a host name template. Managers expand those of all tasks, for a result of at most 63 characters. */
const HOSTNAME_LIMITS = { steps: 1_000, characters: 20_000 }

/** The fields that templates of a task can use on its node. */
export function taskContext(task: Task, node: Node | undefined): TemplateContext {
  const { hostname = '', platform } = node?.description ?? {}
  return templateContext({
    service: {
      id: originOf(task),
      name: task.serviceAnnotations?.name ?? '',
      labels: task.serviceAnnotations?.labels ?? {},
    },
    node: { id: task.nodeId, hostname, os: platform?.os ?? '', architecture: platform?.architecture ?? '' },
    // A global service has no slots: its tasks use the node id.
    task: { id: task.id, name: task.annotations?.name ?? '', slot: task.slot > 0 ? String(task.slot) : task.nodeId },
  })
}

/** The host name of the task's container; undefined if it has the default one, or if its template fails. */
export function hostnameOf(task: Task, node: Node): string | undefined {
  const { hostname = '' } = task.spec?.container ?? {}
  if (!hostname.includes('{{')) return hostname || task.hostname
  try {
    return expandTemplate(hostname, { ...taskContext(task, node), budget: new TemplateBudget(HOSTNAME_LIMITS) })
  } catch (error) {
    if (error instanceof ShoalError) return undefined
    throw error
  }
}
