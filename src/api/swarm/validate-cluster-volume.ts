import type { ClusterVolumeSpec, Topology } from '../generated/cluster-volumes.ts'
import type { Mount } from '../generated/specs.ts'
import { invalidSpec } from './validate-annotations.ts'

/** Prefix of a mount's source that names a group of volumes. */
export const GROUP_PREFIX = 'group:'
/** Names as for local volumes, within CSI's limit of 128 bytes. */
const NAME = /^[a-zA-Z0-9][a-zA-Z0-9_.-]{0,127}$/
/** CSI's rule for the keys of secrets. */
const SECRET_KEY = /^[a-zA-Z0-9_.-]+$/

/** @throws ShoalError `invalid-spec` */
export function validateClusterVolumeSpec(spec: ClusterVolumeSpec): void {
  const { annotations, driver, requiredBytes, limitBytes, requisite, preferred } = spec
  if ((annotations?.name ?? '') === '') throw invalidSpec('a cluster volume needs a name')
  if (!NAME.test(annotations?.name ?? ''))
    throw invalidSpec('invalid volume name: use at most 128 of [a-zA-Z0-9_.-], and begin with a letter or digit')
  if (['', 'local'].includes(driver?.name ?? ''))
    throw invalidSpec('a cluster volume needs a CSI plugin as its driver: name one with --driver')
  if (requiredBytes < 0 || limitBytes < 0 || !Number.isSafeInteger(requiredBytes + limitBytes))
    throw invalidSpec('the capacity of a cluster volume must be between 0 and 4 PiB')
  if (limitBytes > 0 && requiredBytes > limitBytes)
    throw invalidSpec(`the required capacity (${requiredBytes} bytes) exceeds the limit (${limitBytes} bytes)`)
  for (const key of Object.keys(spec.secrets))
    if (!SECRET_KEY.test(key)) throw invalidSpec(`invalid key of a secret ${JSON.stringify(key)}: use [a-zA-Z0-9_.-]`)
  for (const { segments } of [...requisite, ...preferred])
    if (Object.keys(segments).length === 0 || Object.entries(segments).flat().includes(''))
      throw invalidSpec('a topology needs segments of the form KEY=VALUE')
  const required = requisite.map(topologyText)
  const stray = preferred.map(topologyText).find(text => !required.includes(text))
  if (required.length > 0 && stray !== undefined)
    throw invalidSpec(`the preferred topology ${stray} must also be one of the required ones`)
}

/** @throws ShoalError `invalid-spec` */
export function validateClusterMount({ source, target, bind, volume, tmpfs, imageSubpath }: Mount): void {
  if (source === '')
    throw invalidSpec(`ContainerSpec: the cluster mount at ${target} needs a source: a volume's name, or group:NAME`)
  if ([bind, volume, tmpfs, imageSubpath].some(options => options !== undefined))
    throw invalidSpec(`ContainerSpec: the cluster mount at ${target} cannot have options of other mount types`)
}

/** "region=a,zone=b" */
function topologyText({ segments }: Topology): string {
  return Object.entries(segments)
    .map(([key, value]) => `${key}=${value}`)
    .sort()
    .join(',')
}
