import { orReason, type Labels } from '../labels/label-values.ts'
import { misplacedLabels, misplacedText } from '../labels/container-labels.ts'
import type { Mount, ServiceSpec } from '../../generated/specs.ts'
import { isSticky, mountSettings, plainVolumeMounts } from './sticky-mounts.ts'
import {
  allowsSeveralWriters,
  FOLLOW_LABEL,
  readVolumeSettings,
  SINGLE_WRITER_LABEL,
  VOLUME_LABEL_PREFIX,
  volumeLabels,
} from './volume-labels.ts'

const LOOKS_LIKE_VOLUME_LABEL = /^\s*shoal[._-]volumes?[._-]/i

/**
 * Error messages for a service's volume labels that are invalid, misspelled, set on its containers, or without effect
 * because the volume is not sticky.
 */
export function volumeLabelProblems(spec: ServiceSpec): readonly string[] {
  const service = { spec }
  const serviceLabels = volumeLabels(spec.annotations?.labels)
  const stickyCandidates = plainVolumeMounts(service, spec.task)
  const labelNeedingStickyVolume = (labels: Labels): string | undefined =>
    Object.keys(labels).find(
      key => key !== FOLLOW_LABEL && !(key === SINGLE_WRITER_LABEL && allowsSeveralWriters(labels)),
    )
  const problems = [serviceLabels, ...stickyCandidates.map(mount => mountSettings(service, mount))]
    .slice(stickyCandidates.length === 0 ? 0 : 1)
    .map(labels => orReason(() => readVolumeSettings(labels)))
    .filter(settings => typeof settings === 'string')
  const isStickyMount = (mount: Mount): boolean =>
    stickyCandidates.includes(mount) && isSticky({ spec, hasStickyVolumes: true }, mount)
  const ineffective = [
    ...(stickyCandidates.some(isStickyMount) ? [] : [serviceLabels]),
    ...(spec.task?.container?.mounts ?? [])
      .filter(mount => !isStickyMount(mount))
      .map(m => volumeLabels(m.volume?.labels)),
  ].flatMap(labels => labelNeedingStickyVolume(labels) ?? [])
  return [
    ...problems,
    ...Object.keys(spec.annotations?.labels ?? {})
      .filter(label => LOOKS_LIKE_VOLUME_LABEL.test(label) && !label.startsWith(VOLUME_LABEL_PREFIX))
      .map(label => `label ${label} is unknown; those of volumes begin with ${VOLUME_LABEL_PREFIX}`),
    // Other misplaced labels only get a warning. These are errors, because missing backups are noticed too late.
    ...misplacedLabels(spec)
      .filter(label => label.startsWith(VOLUME_LABEL_PREFIX))
      .map(misplacedText),
    ...ineffective.map(
      label =>
        `label ${label} needs a sticky volume: a named volume without a driver or options, in a service that is ` +
        `not global, and without ${FOLLOW_LABEL}=never`,
    ),
  ]
}
