import { replicasOf } from '../defaults.ts'
import { orReason } from '../label-values.ts'
import type { Service } from '../objects.ts'
import type { Mount, ServiceSpec } from '../specs.ts'
import { isSticky, mountSettings, plainVolumeMounts } from './sticky-mounts.ts'
import { FOLLOW_LABEL, readVolumeSettings, volumeLabels } from './volume-labels.ts'

/** Labels of volumes that are invalid, or ask for copies that would never be made. */
export function volumeLabelProblems(spec: ServiceSpec): readonly string[] {
  const service = { spec }
  const own = volumeLabels(spec.annotations?.labels)
  const plain = plainVolumeMounts(service, spec.task)
  const asksForMore = (labels: object): string | undefined => Object.keys(labels).find(key => key !== FOLLOW_LABEL)
  const problems = [own, ...plain.map(mount => mountSettings(service, mount))]
    .slice(plain.length === 0 ? 0 : 1)
    .map(labels => orReason(() => readVolumeSettings(labels)))
    .filter(settings => typeof settings === 'string')
  const isKept = (mount: Mount): boolean => plain.includes(mount) && isSticky({ spec, hasStickyVolumes: true }, mount)
  const idle = [
    ...(plain.some(isKept) ? [] : [own]),
    ...(spec.task?.container?.mounts ?? []).filter(mount => !isKept(mount)).map(m => volumeLabels(m.volume?.labels)),
  ].flatMap(labels => asksForMore(labels) ?? [])
  return [
    ...problems,
    ...idle.map(
      label =>
        `label ${label} needs a sticky volume: a named volume without a driver or options, in a service that is ` +
        `not global, and without ${FOLLOW_LABEL}=never`,
    ),
  ]
}

/** Where sticky volumes surprise: replicas do not share data across nodes, and start-first shares it on one. */
export function volumeWarnings(service: Service): readonly string[] {
  const { spec } = service
  const mounts = plainVolumeMounts(service, spec?.task).filter(mount => isSticky(service, mount) && !mount.readOnly)
  const shared = mounts.find(({ source }) => !source.includes('{{'))
  const warnings: string[] = []
  if (shared !== undefined && spec?.replicated !== undefined && replicasOf(spec) > 1)
    warnings.push(
      `each node has its own volume ${shared.source}, and a replica waits for its node when that is down; ` +
        `the label ${FOLLOW_LABEL}=never lets replicas start anywhere, with an empty volume`,
    )
  if (mounts[0] !== undefined && spec?.update?.order === 'start-first')
    warnings.push(
      `with start-first, the old and the new task write volume ${mounts[0].source} at the same time; ` +
        'a database needs stop-first',
    )
  return warnings
}

/** The warnings that the service's previous spec did not have. */
export function newVolumeWarnings(service: Service): readonly string[] {
  const known = service.previousSpec === undefined ? [] : volumeWarnings({ ...service, spec: service.previousSpec })
  return volumeWarnings(service).filter(warning => !known.includes(warning))
}
