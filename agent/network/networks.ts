import type { EndpointSettings, EventMessage, Network, NetworkCreateRequest } from '../../src/api/engine/engine-json.ts'
import type { Filters } from '../../src/api/engine/filters.ts'
import type { NetworkExamination, NetworkExaminationRequest } from '../../src/api/engine/network-examination.ts'
import type { HostEncryption, OverlayTable } from '../../src/api/engine/overlay.ts'
import type { HostSubnets } from '../../src/base/address-pool.ts'
import type { PortConflict, TakenPort } from '../../src/api/engine/port-check.ts'

/** Networks of this host with the Engine API's types: local ones and those of the cluster. */
export interface Networks {
  create(request: NetworkCreateRequest): Promise<{ readonly Id: string; readonly Warning: string }>
  inspect(ref: string, options?: { readonly verbose?: boolean }): Promise<Network>
  list(filters?: Filters): Promise<readonly Network[]>
  remove(ref: string): Promise<void>
  connect(ref: string, containerRef: string, settings?: EndpointSettings): Promise<void>
  disconnect(ref: string, containerRef: string, force: boolean): Promise<void>
  prune(
    filters: Filters,
    signal?: AbortSignal,
    onDeleted?: (name: string) => void,
  ): Promise<{ readonly NetworksDeleted: readonly string[] }>
  /**
   * Creates or updates an overlay; resolves when the kernel has it. Revisions older than the applied one are ignored.
   */
  applyOverlay(table: OverlayTable): Promise<void>
  /** Removes an overlay from this host. @throws `network-in-use` (conflict) while a container is attached */
  removeOverlay(networkId: string): Promise<void>
  /** Network id -> applied revision. */
  overlayRevisions(): ReadonlyMap<string, number>
  /** Public keys of this host for encrypted overlays. Absent: not supported. */
  encryption?(): HostEncryption
  /** The subnets that this host uses, with those of its bridges. */
  hostSubnets?(): HostSubnets
  /** Smallest path MTU to the other hosts of the overlays; undefined if there are none. */
  pathMtu?(): number | undefined
  /** Whether the node's host, or any other if none is named, answers on an overlay; undefined if they share none. */
  probeHost?(nodeId?: string): Promise<boolean | undefined>
  /** Warnings for `docker info` about problems that cut containers off. */
  warnings?(): readonly string[]
  /**
   * Restores host settings that other programs have changed. The kernel reports no such changes, so call this often.
   */
  repairHost?(): Promise<void>
  /** Why this host cannot forward external clients to containers; undefined if it can. */
  hostProblem?(): string | undefined
  /** The programs of this host that published ports hide now. */
  hiddenPrograms?(): Promise<readonly PortConflict[]>
  /** The programs of this host that the routing mesh would hide if it had these ports. */
  portConflicts?(ports: readonly TakenPort[]): Promise<readonly PortConflict[]>
  /** Diagnoses connections between containers of this host and others. */
  examine?(request: NetworkExaminationRequest, signal: AbortSignal): Promise<NetworkExamination>
}

export interface NetworkEventSubject {
  readonly id: string
  readonly name: string
  /** The network's driver. */
  readonly type: string
  /** Id of the container that was connected or disconnected. */
  readonly container?: string
}

export type EmitNetworkEvent = (
  action: 'create' | 'destroy' | 'connect' | 'disconnect',
  subject: NetworkEventSubject,
) => void

/** An event of type "network", as in `GET /events`. */
export function networkEvent(action: string, subject: NetworkEventSubject, nowMs: number): EventMessage {
  const { id, name, type, container } = subject
  return {
    Type: 'network',
    Action: action,
    scope: 'local',
    time: Math.floor(nowMs / 1000),
    timeNano: nowMs * 1_000_000,
    Actor: { ID: id, Attributes: { name, type, ...(container === undefined ? {} : { container }) } },
  }
}
