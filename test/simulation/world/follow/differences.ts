import type { StoreView } from '../../../../manager/store/object-store.ts'
import { replicasOf } from '../../../../src/api/swarm/defaults.ts'
import { isExcused } from '../excuses.ts'
import { POLICY, policyOf } from '../image-updates/policy.ts'
import { partsOf } from '../image-updates/registry.ts'
import { imageOf } from '../services.ts'
import type { ServiceFile, StackFile } from '../stack-file.ts'

/** The first way in which the stack is not as the file has it, apart from what the cluster may change by itself. */
export function differenceFrom(
  view: StoreView,
  { name: stack, services, data = 'first' }: StackFile,
): string | undefined {
  for (const wanted of services) {
    const name = `${stack}_${wanted.name}`
    const spec = view.findByName('service', name)?.spec
    if (spec === undefined) return `${name} does not exist`
    if (!allows(wanted, imageOf(spec))) return `${name} has ${imageOf(spec)}, and its file says ${wanted.image}`
    if (spec.annotations?.labels[POLICY] !== wanted.labels?.[POLICY]) return `${name} has another label ${POLICY}`
    const isScaled = Object.keys(wanted.labels ?? {}).some(label =>
      /^swarm\.(autoscaler|cronjob)|autoscale/.test(label),
    )
    if (
      wanted.mode === undefined &&
      !isExcused('FollowsGit', { 'Autoscaling, schedules and image updates keep what they have set': isScaled }) &&
      replicasOf(spec) !== (wanted.replicas ?? 1)
    )
      return `${name} has ${replicasOf(spec)} replicas, and its file says ${wanted.replicas ?? 1}`
    const { secrets = [], configs = [] } = spec.task?.container ?? {}
    const blobs = [
      ...secrets
        .filter(({ secretName }) => secretName.endsWith('_secret'))
        .map(({ secretId }) => view.get('secret', secretId)),
      ...configs.map(({ configId }) => view.get('config', configId)),
    ]
    if (blobs.some(blob => Buffer.from(blob?.spec?.data ?? []).toString() !== data))
      return `${name} has other data than ${data}`
  }
  return undefined
}

function allows({ image, labels }: ServiceFile, running: string): boolean {
  const [asked, found, policy] = [partsOf(image), partsOf(running), policyOf(labels)]
  const isInRange = policy?.onlyNotifies === false && Number(found.tag) < (policy.below ?? 0)
  return (
    asked.name === found.name &&
    (asked.tag === found.tag || isExcused('FollowsGit', { 'image updates keep what they have set': isInRange }))
  )
}
