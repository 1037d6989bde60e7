/** A sidecar joins the network, PID or IPC namespace of another service of its stack, which is its owner. */
import type { Annotations, TaskSpec } from '../../generated/specs.ts'
import { stackOf } from '../stack.ts'

const NAMESPACE_MODES = ['networkMode', 'pidMode', 'ipcMode'] as const
export type NamespaceMode = (typeof NAMESPACE_MODES)[number]

export interface Owner {
  readonly mode: NamespaceMode
  /** The service's name in the stack file. */
  readonly name: string
  readonly fullName: string
}

/** The name in `service:NAME`; undefined for other modes. */
export function ownerIn(mode: string | null | undefined): string | undefined {
  return mode?.startsWith('service:') === true ? mode.slice('service:'.length) : undefined
}

/** Empty unless the spec is a sidecar's. */
export function ownersOf(spec: TaskSpec | undefined, service: Annotations | undefined): readonly Owner[] {
  const host = spec?.container?.host
  if (host === undefined) return []
  return NAMESPACE_MODES.flatMap(mode => {
    const name = ownerIn(host[mode])
    return name === undefined ? [] : { mode, name, fullName: `${stackOf(service)}_${name}` }
  })
}

/** Whether tasks have their owner's network, and so no address, name or port of their own. */
export function joinsNetwork(spec: TaskSpec | undefined): boolean {
  return ownerIn(spec?.container?.host?.networkMode) !== undefined
}
