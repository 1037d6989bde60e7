import type { CertificateAuthority } from '../base/certificate-authority.ts'
import type { Clock } from '../base/clock.ts'
import type { NetworkSettings } from '../daemon/outbound/network.ts'
import { ACCESS } from './access/manager/feature.ts'
import { lazySender } from './alerts/channels/lazy-sender.ts'
import { alerts } from './alerts/manager/feature.ts'
import type { SendAlert } from './alerts/manager/delivery.ts'
import { clusterBackups } from './cluster-backups/manager/feature.ts'
import type { ReadBlob } from './pushed-images/manager/blob-server.ts'
import { DISK_CLEANUP } from './disk-cleanup/manager.ts'
import type { ManagerFeature } from '../../manager/feature/feature.ts'
import { FOLLOWED_STACKS } from './follow/manager/feature.ts'
import { ingress } from './ingress/manager/feature.ts'
import { IMAGE_UPDATES } from './image-updates/manager/feature.ts'
import { NODE_LOSS } from './node-loss/manager/feature.ts'
import { ONE_OFF_TASKS } from './one-off-tasks/manager/feature.ts'
import { PREVIEWS } from './previews/manager/feature.ts'
import { pushedImages } from './pushed-images/manager/feature.ts'
import { LAYER_SHARING } from './layer-sharing/manager/feature.ts'
import { UPDATES } from '../../manager/updates/feature.ts'
import { REMOVED_SERVICES } from './removed-services/manager.ts'
import { VOLUMES } from './volumes/manager/feature.ts'

/** What features need from outside the manager. Simulations leave some out, and replace others. */
export interface ManagerIo {
  /** Proxies and root certificates for outgoing connections. */
  readonly network?: NetworkSettings & { readonly clock: Clock }
  readonly sendAlert?: SendAlert
  readonly certificateAuthority?: CertificateAuthority
  readonly readBlob?: ReadBlob
}

/** The features that run in the manager process. Their hooks run in this order. */
export function managerFeatures(io: ManagerIo = {}): readonly ManagerFeature[] {
  return [
    ACCESS,
    alerts(io.network === undefined ? io.sendAlert : lazySender(io.network, io.network.clock)),
    clusterBackups(),
    DISK_CLEANUP,
    FOLLOWED_STACKS,
    ingress(io.certificateAuthority),
    IMAGE_UPDATES,
    NODE_LOSS,
    ONE_OFF_TASKS,
    PREVIEWS,
    REMOVED_SERVICES,
    pushedImages(io.readBlob),
    LAYER_SHARING,
    UPDATES,
    VOLUMES,
  ]
}
