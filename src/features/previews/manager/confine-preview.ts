import type { NetworkAttachmentConfig, ServiceSpec } from '../../../api/generated/specs.ts'
import { stackOf } from '../../../api/swarm/stack.ts'
import type { StackContent } from '../../../api/generated/stacks.ts'
import { previewConflict } from './check-preview.ts'
import type { StoreView } from '../../../../manager/store/object-store.ts'
import { previewOfStack } from './records.ts'
import { nameOf } from '../../../../manager/store/stack-objects.ts'

const KINDS = [
  ['network', 'networks'],
  ['secret', 'secrets'],
  ['config', 'configs'],
] as const

/**
 * The content of a preview without aliases on networks that it shares, where its `db` would get connections for
 * another's. That of other stacks is returned as it is.
 * @throws ShoalError `preview-conflict` (conflict) if it would take over an object of the same name
 */
export function confinePreview(view: StoreView, stack: string, content: StackContent): StackContent {
  if (previewOfStack(view, stack) === undefined) return content
  for (const [kind, list] of KINDS)
    for (const spec of content[list]) {
      const existing = view.findByName(kind, nameOf({ spec }))
      if (existing !== undefined && stackOf(existing.spec?.annotations) !== stack)
        throw previewConflict(`the ${kind} ${nameOf({ spec })} exists and is not the preview's; choose another name`)
    }
  const own = new Set(content.networks.map(spec => nameOf({ spec })))
  const confined = (network: NetworkAttachmentConfig): NetworkAttachmentConfig =>
    own.has(network.target) ? network : { ...network, aliases: [] }
  const withoutAliases = (spec: ServiceSpec): ServiceSpec =>
    spec.task === undefined ? spec : { ...spec, task: { ...spec.task, networks: spec.task.networks.map(confined) } }
  return { ...content, services: content.services.map(withoutAliases) }
}
