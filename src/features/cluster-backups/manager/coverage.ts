/** Which data the cluster's backups save, and which they leave out. */
import { hostOf } from '../../../../manager/scheduler/found-data.ts'
import { resolveImage } from '../../../../manager/store/image-catalog.ts'
import type { StoreView } from '../../../../manager/store/object-store.ts'
import { nameOf } from '../../../../manager/store/stack-objects.ts'
import type { VolumeInventories } from '../../../../manager/store/volume-inventories.ts'
import { backupSecretName } from '../../../../manager/store/volume-records.ts'
import type { DataService } from '../../../api/generated/cluster-backups.ts'
import type { Service, Volume } from '../../../api/generated/objects.ts'
import type { Mount, ServiceSpec } from '../../../api/generated/specs.ts'
import { networksOf } from '../../../api/swarm/defaults.ts'
import { previewIdOf, previewMarkOf } from '../../../api/swarm/labels/preview.ts'
import { stackOf } from '../../../api/swarm/stack.ts'
import { someNames } from '../../../api/swarm/trouble/new-trouble.ts'
import { BACKUP_LABEL, settingsOf, volumeName } from '../../../api/swarm/volume/volume-labels.ts'
import { databaseOfSpec, dataMountsOf } from '../../../api/swarm/volume/data-mounts.ts'
import { isNamedBy, isSticky, mountSettings, plainVolumeMounts } from '../../../api/swarm/volume/sticky-mounts.ts'
import { groupBy } from '../../../base/group-by.ts'
import { SAME_DISK_WARNING, testStackOf } from '../model.ts'
import { backupPlanOf } from './records.ts'

const OFF = /^(?:|false|off|no|none)$/i

export interface CoveredVolume {
  readonly volume: Volume
  readonly stack: string
  /** The secret of the repository that its own labels name; empty for the cluster's. */
  readonly secret: string
}

/** The services that backups cover, by stack. Previews and tests are disposable. */
export function servicesByStack(view: StoreView): ReadonlyMap<string, readonly Service[]> {
  return groupBy(
    view.list('service').filter(service => !isDisposable(service)),
    ({ spec }) => stackOf(spec?.annotations) ?? '',
  )
}

export function isDisposable(object: Parameters<typeof nameOf>[0]): boolean {
  const name = nameOf(object)
  return (testStackOf(name) ?? previewMarkOf(name) ?? previewIdOf(object.spec?.annotations?.labels)) !== undefined
}

/** The sticky volumes with data, including those whose services were removed. */
export function coveredVolumes(view: StoreView): readonly CoveredVolume[] {
  return view.list('volume').flatMap(volume => {
    const users = volume.users.flatMap(({ service }) => view.findByName('service', service) ?? [])
    const excludes = (service: Service): boolean =>
      plainVolumeMounts(service, service.spec?.task).some(
        mount => isNamedBy(mount, volumeName(volume)) && isExcluded(service, mount),
      )
    const label = settingsOf(volume).backup.secret
    const secret = OFF.test(label) ? '' : backupSecretName(view, label, volume.spec?.backupStack)
    if (!volume.hasData || isDisposable(volume) || (users.length > 0 && users.every(excludes))) return []
    return { volume, stack: volume.spec?.stack ?? stackOf(users[0]?.spec?.annotations) ?? '', secret }
  })
}

function isExcluded(service: Pick<Service, 'spec'>, mount: Mount): boolean {
  const label = mountSettings(service, mount)[BACKUP_LABEL]
  return label !== undefined && OFF.test(label.trim())
}

/** The data of a service that no backup can save, unless a label says that it needs none. */
function unsavedMounts(service: Pick<Service, 'spec' | 'hasStickyVolumes'>): readonly string[] {
  const { task, global, globalJob } = service.spec ?? {}
  const plain = plainVolumeMounts(service, task)
  return dataMountsOf(task?.container)
    .filter(mount => !isExcluded(service, mount))
    .flatMap(mount => {
      if (mount.type === 'bind') return `host path ${mount.source}`
      if (plain.includes(mount)) return isSticky(service, mount) ? [] : `volume ${mount.source} (not sticky)`
      const isPerNode = (global ?? globalJob) !== undefined || mount.source.includes('{{')
      return `volume ${mount.source} (${isPerNode ? 'one on each node' : 'shared storage'})`
    })
}

/** The data that a label excludes. An empty label may come from an unset variable. */
function excludedMounts(service: Service): readonly string[] {
  return dataMountsOf(service.spec?.task?.container)
    .filter(mount => isExcluded(service, mount))
    .map(mount => {
      const label = mountSettings(service, mount)[BACKUP_LABEL]?.trim() || 'empty'
      return `${mount.type === 'bind' ? 'host path' : 'volume'} ${mount.source} (${BACKUP_LABEL} is ${label})`
    })
}

export function leftOutOf(services: readonly Service[]): readonly string[] {
  return services.flatMap(service =>
    [...unsavedMounts(service), ...excludedMounts(service)].map(what => `${what} of ${nameOf(service)}`),
  )
}

/** The named volumes with files that no service mounts, such as those of `docker run`. */
export function standaloneVolumes(view: StoreView, inventories: VolumeInventories): readonly string[] {
  const mounts = view.list('service').flatMap(({ spec }) => spec?.task?.container?.mounts ?? [])
  return view.list('node').flatMap(node =>
    inventories
      .unmarkedOn(node.id)
      .filter(name => testStackOf(name) === undefined && !mounts.some(mount => isNamedBy(mount, name)))
      .map(name => `volume ${name} on ${hostOf(node)} (of no service)`),
  )
}

/** The services with data, from which a client tells what a migration can reach. */
export function dataServices(view: StoreView): readonly DataService[] {
  return [...servicesByStack(view)].flatMap(([stack, services]) =>
    services.flatMap(service => {
      const { spec } = service
      const container = spec?.task?.container
      if (spec === undefined || dataMountsOf(container).length === 0) return []
      const mount = databaseOfSpec(container)?.mount
      const isSaved = (each: Mount): boolean =>
        plainVolumeMounts(service, spec.task).some(({ target }) => target === each.target) &&
        isSticky(service, each) &&
        !isExcluded(service, each)
      return {
        name: nameOf(service),
        stack,
        networks: networksOf(spec).map(({ target }) => nameOf(view.get('network', target) ?? {}) || target),
        isDatabase: mount !== undefined,
        isSaved: (mount === undefined ? dataMountsOf(container) : [mount]).every(isSaved),
      }
    }),
  )
}

/** For whoever deploys a service, and has reason to believe that its data is saved. */
export function coverageWarnings(view: StoreView, spec: ServiceSpec): readonly string[] {
  if (backupPlanOf(view) === undefined && spec.annotations?.labels[BACKUP_LABEL] === undefined) return []
  return unsavedMounts({ spec, hasStickyVolumes: true }).map(
    what => `backups leave out its ${what}; they save only sticky volumes`,
  )
}

function ownerOf({ stack, volume }: CoveredVolume): string {
  return stack || (volume.users[0]?.service ?? 'removed services')
}

/** One sentence for `shoal status`, which viewers read too, so it names no volume; undefined if all is protected. */
export function protectionNote(view: StoreView): string | undefined {
  const plan = backupPlanOf(view)
  const volumes = coveredVolumes(view)
  if (plan?.isOnSameDisk === true || volumes.some(({ volume }) => volume.backups?.last?.isOnSameDisk))
    return `Backups are not safe: ${SAME_DISK_WARNING}.`
  const bare = plan === undefined ? volumes.filter(({ volume }) => settingsOf(volume).backup.schedule === '') : []
  if (bare.length > 0)
    return (
      `No backup covers the volumes of ${someNames(bare.map(ownerOf))}. ` + '"shoal backup enable" turns backups on.'
    )
  const exposed = [...servicesByStack(view).values()].flat().filter(service => unsavedMounts(service).length > 0)
  if (exposed.length === 0) return undefined
  return `No backup covers some data of ${someNames(exposed.map(nameOf))}. See "shoal backup status".`
}

/** Images that were neither pushed nor resolved at a registry, so they may exist only on the nodes. */
export function unpinnedImages(view: StoreView, services: readonly Service[]): readonly string[] {
  return [...new Set(services.flatMap(({ spec }) => spec?.task?.container?.image ?? []))]
    .filter(image => !image.includes('@') && resolveImage(view, image) === undefined)
    .map(image => `image ${image} (no registry has confirmed it; new hosts must pull or load it)`)
}
