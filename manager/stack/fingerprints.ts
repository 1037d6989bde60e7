import { parseReference } from '../../src/api/engine/image-reference.ts'
import { imagePolicyOf } from '../../src/api/swarm/labels/image-policy.ts'
import { orReason } from '../../src/api/swarm/labels/label-values.ts'
import type { StackRevision } from '../../src/api/generated/objects.ts'
import { plainServiceSpec } from '../../src/api/swarm/plain-task-spec.ts'
import type { ServiceSpec } from '../../src/api/generated/specs.ts'
import { STACK_IMAGE_LABEL } from '../../src/api/swarm/stack.ts'
import { serviceMode } from '../../src/api/swarm/task-state.ts'
import { isInRange } from '../../src/api/swarm/labels/version-range.ts'
import { sha256Hex } from '../../src/system/sha256.ts'
import { tryAutoscaleLabels } from '../autoscale/autoscale-labels.ts'
import { tryScheduleLabels } from '../schedule/schedule-labels.ts'
import type { RevisionContent } from '../control/revision-content.ts'
import { withoutEmpty } from '../control/same-content.ts'
import { nameOf } from '../store/stack-objects.ts'

const DIGITS = 16

/** A digest of each object of a stack, by "KIND NAME". What the cluster changes by itself does not count. */
export function fingerprintsOf(
  content: RevisionContent & Partial<Pick<StackRevision, 'blobVersions'>>,
): Readonly<Record<string, string>> {
  // Ids of the secret and config versions that this service uses, where the stack's services use different versions.
  const ownVersions = (spec: ServiceSpec): readonly string[] =>
    Object.entries(content.blobVersions ?? {})
      .flatMap(([use, id]) => (use.startsWith(`${nameOf({ spec })} `) ? id : []))
      .sort()
  const all = [
    ...content.services.map(
      spec =>
        [
          `service ${nameOf({ spec })}`,
          [serviceMode({ spec }), userControlledFields(spec), ...ownVersions(spec)],
        ] as const,
    ),
    ...content.networks.map(spec => [`network ${nameOf({ spec })}`, spec] as const),
    ...content.secrets.map(blob => [`secret ${nameOf({ spec: blob })}`, blob] as const),
    ...content.configs.map(blob => [`config ${nameOf({ spec: blob })}`, blob] as const),
  ]
  return Object.fromEntries(
    all.map(([name, value]) => [name, sha256Hex(JSON.stringify(withoutEmpty(value), sortKeys)).slice(0, DIGITS)]),
  )
}

function userControlledFields(given: ServiceSpec): unknown {
  const plain = plainServiceSpec(given)
  // Fingerprints are stored, and earlier versions have computed them with the mounts in their given order.
  const container = plain.task?.container && { ...plain.task.container, mounts: given.task?.container?.mounts ?? [] }
  const spec = { ...plain, task: plain.task && { ...plain.task, container } }
  const { task, annotations } = spec
  const labels = annotations?.labels ?? {}
  const isScaledByCluster = (tryAutoscaleLabels(spec) ?? tryScheduleLabels(labels)) !== undefined
  const anyImage = { container: { ...task?.container, image: '' }, placement: { ...task?.placement, platforms: [] } }
  return {
    ...spec,
    ...(isScaledByCluster && { replicated: undefined, replicatedJob: undefined }),
    ...(hasUpdatedImage(given) && { task: { ...task, ...anyImage } }),
  }
}

/** Whether the image is one that the service's image updates may have chosen. */
function hasUpdatedImage(spec: ServiceSpec): boolean {
  const policy = imagePolicyOf(spec)
  if (policy?.updates !== true) return false
  const imageInStackFile = orReason(() => parseReference(spec.annotations?.labels[STACK_IMAGE_LABEL] ?? ''))
  if (typeof imageInStackFile === 'string') return true
  const { repository, tag } = policy.image
  const isAllowed =
    tag === (imageInStackFile.tag ?? 'latest') || (policy.range !== undefined && isInRange(tag, policy.range))
  return isAllowed && repository === imageInStackFile.repository
}

function sortKeys(_key: string, value: unknown): unknown {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return value
  return Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)))
}
