/** Admission hooks that isolate previews from other stacks. */
import type { StoreTx, StoreView } from '../../../../manager/store/object-store.ts'
import { nameOf } from '../../../../manager/store/stack-objects.ts'
import type { Service } from '../../../api/generated/objects.ts'
import type { NetworkAttachmentConfig, ServiceSpec } from '../../../api/generated/specs.ts'
import type { StackContent } from '../../../api/generated/stacks.ts'
import { isWildcard, wildcardOver } from '../../../api/swarm/http/certificate-names.ts'
import type { ServiceRoutes } from '../../../api/swarm/http/service-routes.ts'
import { PREVIEW_LABEL, previewIdOf, previewMarkOf } from '../../../api/swarm/labels/preview.ts'
import { isOneOff } from '../../../api/swarm/one-off.ts'
import { stackOf } from '../../../api/swarm/stack.ts'
import { ShoalError } from '../../../base/errors.ts'
import { hostsOfPreview, PREVIEW_RECORD, previewOfStack } from './records.ts'

const STACK_OBJECT_KINDS = [
  ['network', 'networks'],
  ['secret', 'secrets'],
  ['config', 'configs'],
] as const

/**
 * Keeps previews and ordinary stacks apart, whichever client deploys them.
 * @throws ShoalError `preview-conflict` (conflict)
 */
export function checkPreviewIsolation(
  view: StoreView,
  spec: ServiceSpec,
  before: Service | undefined,
  routes: ServiceRoutes,
): void {
  const id = previewIdOf(spec.annotations?.labels)
  const stack = stackOf(spec.annotations) ?? ''
  const preview = previewOfStack(view, stack)
  if (preview !== undefined && id === undefined)
    throw previewConflict(
      `the stack ${stack} is the preview "${preview.value.name}" of ${preview.value.of}, and is removed with ` +
        `its data when it expires; choose another name, or remove it first: shoal stack rm ${preview.value.stack}`,
    )
  if (id !== undefined && id !== preview?.name)
    throw previewConflict(
      `its label ${PREVIEW_LABEL} names no preview of this stack; if the preview has expired or was removed ` +
        'meanwhile, run "shoal up --preview" again',
    )
  if (id !== undefined) checkHostConflicts(view, spec, before, routes)
}

/**
 * Rejects host names that another stack uses. With a weight, a longer path or a route takeover, the preview could
 * otherwise receive that stack's requests.
 */
function checkHostConflicts(
  view: StoreView,
  spec: ServiceSpec,
  before: Service | undefined,
  routes: ServiceRoutes,
): void {
  const known = new Set(routes.of(before ?? {}).map(({ host }) => host))
  const hosts = routes.of({ spec }).flatMap(({ host }) => (known.has(host) ? [] : host))
  if (hosts.length === 0) return
  for (const other of view.list('service')) {
    if (stackOf(other.spec?.annotations) === stackOf(spec.annotations)) continue
    const taken = routes
      .of(other)
      .find(({ host }) => hosts.includes(host) || (!isWildcard(host) && hosts.includes(wildcardOver(host))))
    if (taken !== undefined)
      throw previewConflict(
        `service ${other.spec?.annotations?.name ?? ''} has the host name ${taken.host}, and a preview shares none; ` +
          'give the preview another name or host name',
      )
  }
}

export function previewConflict(message: string): ShoalError {
  return new ShoalError('conflict', 'preview-conflict', message)
}

/** Marks the preview of a removed stack, so that its volumes, images and certificates are deleted. */
export function markPreviewForRemoval(tx: StoreTx, stack: string): void {
  const preview = previewOfStack(tx, stack)
  if (preview?.value.stack !== stack) return
  const hosts = hostsOfPreview(tx, preview)
  PREVIEW_RECORD.put(tx, preview.name, { ...preview.value, hosts, isRemoved: true, expiresAtMs: 0 })
  // A one-off task, such as a forgotten console, must not block the removal.
  for (const task of tx.list('task'))
    if (isOneOff(task) && stackOf(task.serviceAnnotations) === stack)
      tx.update('task', { ...task, desiredState: 'remove' })
}

/** An image with a preview's id in its name belongs to that preview's stack alone. */
export function ownsImage(view: StoreView, stack: string, repository: string): boolean | undefined {
  const id = previewMarkOf(repository)
  return id === undefined ? undefined : previewOfStack(view, stack)?.name === id
}

/**
 * Removes a preview's DNS aliases on shared networks, where its `db` would receive connections meant for another
 * stack's `db`. Stacks that are not previews are returned unchanged.
 * @throws ShoalError `preview-conflict` (conflict) if the preview would take over an existing object of the same name
 */
export function confinePreview(view: StoreView, stack: string, content: StackContent): StackContent {
  if (previewOfStack(view, stack) === undefined) return content
  for (const [kind, list] of STACK_OBJECT_KINDS)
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
