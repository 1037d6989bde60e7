import type { OtherUsage } from '../api/engine/other-usage-json.ts'
import type { TaskAccessBackend } from './task-access/task-access-backend.ts'
import type { LiveBackend, LoadBackend } from './live/live-backend.ts'
import type { AuditBackend } from './routes/audit.ts'
import type { BuildBackend } from './routes/build.ts'
import type { ContainerFilesBackend } from './routes/container-files.ts'
import type { ContainersBackend } from './routes/containers.ts'
import type { ContainerStreamsBackend } from './routes/container-streams.ts'
import type { ControlBackend } from './routes/control-backend.ts'
import type { DescribeImage, DistributionBackend } from './routes/distribution.ts'
import type { EventsBackend } from './routes/events.ts'
import type { ExecsBackend } from './routes/execs.ts'
import type { ImagesBackend } from './routes/images.ts'
import type { NetworkDoctorBackend } from './routes/network-doctor.ts'
import type { NetworksBackend } from './routes/networks.ts'
import type { PluginsBackend } from './routes/plugins.ts'
import type { StackFilesBackend } from './routes/stacks.ts'
import type { RecoveryBackend } from './routes/swarm-recovery.ts'
import type { SwarmBackend } from './routes/swarm.ts'
import type { SystemBackend } from './routes/system.ts'
import type { VolumesBackend } from './routes/volumes.ts'

/**
 * Everything behind the API. The engine's parts implement theirs directly (containers, execs, images, networks,
 * volumes, events); src/daemon creates the rest.
 */
export interface Backends {
  readonly system: SystemBackend
  readonly containers: ContainersBackend & ContainerStreamsBackend & ContainerFilesBackend
  readonly execs: ExecsBackend
  readonly images: ImagesBackend & DistributionBackend
  /** Absent: building answers 501. */
  readonly builder?: BuildBackend
  readonly networks: NetworksBackend
  readonly volumes: VolumesBackend
  /** Managed plugins; absent: no such endpoints. */
  readonly plugins?: PluginsBackend
  readonly events: EventsBackend
  /** Absent: GET /system/df has only Docker's kinds. */
  readonly otherUsage?: () => Promise<OtherUsage>
  /** Containers of tasks on other nodes; absent: only this host's containers are available. */
  readonly taskAccess?: TaskAccessBackend
  /** Absent: nothing is recorded, and no such endpoint. */
  readonly audit?: AuditBackend
  /** This node's membership in a swarm. */
  readonly swarm: SwarmBackend
  /** Backup and restore of the swarm; absent: no such endpoints. */
  readonly recovery?: RecoveryBackend
  /** Finds images that the swarm itself holds; absent: it holds none. */
  readonly describePushedImage?: DescribeImage
  /** CPU and memory of the last hour; absent: none is reported. */
  readonly load?: LoadBackend
  /** Stacks as Compose files; absent: no such endpoints. */
  readonly stackFiles?: StackFilesBackend
  /** Network diagnosis; absent: no such endpoint. */
  readonly doctor?: NetworkDoctorBackend
  /** Rows and logs for the dashboard; absent: no such endpoint. */
  readonly live?: LiveBackend
  /** The control service of the swarm's managers. */
  readonly control: ControlBackend
}
