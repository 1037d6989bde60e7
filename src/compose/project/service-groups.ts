/**
 * Asks the managers to keep groups of services on one node, and names the groups. One that the deployed stack has on
 * several nodes gets a warning instead, since only the user may move running tasks.
 */
import { versionNeeded } from '../../api/swarm/capability.ts'
import { BESIDE_LABEL } from '../../api/swarm/labels/beside.ts'
import { nameInStack } from '../../api/swarm/stack.ts'
import { pinnedHosts } from '../../api/swarm/volume/data-mounts.ts'
import { nameOf } from '../convert/scope.ts'
import type { Faults } from '../load/faults.ts'
import type { StackModel } from '../model.ts'
import { clusterKey } from './cluster-names.ts'
import type { HostNodes } from './host-data.ts'
import { mapServices } from './map-services.ts'
import { reporterAt } from './reporter.ts'
import {
  constraintsOf,
  groupsOf,
  hasDockerSocket,
  isGlobal,
  localVolumesOf,
  seenBy,
  tiesOf,
  type Group,
} from './ties.ts'

interface GroupOptions {
  readonly stack: string
  readonly nodeCount: number
  readonly hostNodes?: HostNodes | undefined
  readonly deployedVolumes?: ReadonlySet<string> | undefined
}

/**
 * @param written the model with the constraints of the file
 * @param pinned the same, with those for host paths
 * @returns `pinned` with BESIDE_LABEL, and a line of the plan for each group
 */
export function withGroups(
  written: StackModel,
  pinned: StackModel,
  options: GroupOptions,
  faults: Faults,
): { readonly model: StackModel; readonly lines: readonly string[] } {
  const lines: string[] = []
  const heldBack = new Set<string>()
  const warn = (name: string, text: string): void => reporterAt(written, faults, ['services', name]).warn([], text)
  for (const group of groupsOf(tiesOf(written)).filter(({ reasons }) => reasons.length > 0)) {
    const [names, reasons] = [group.services.join(', '), group.reasons.join(', ')]
    const holders = group.services.filter(name => seenBy(written, name).length > 0)
    const isNew = holders.some(name => options.hostNodes?.tied?.has(name) !== true)
    const steps = [
      ...(holders.length > 0 ? upgradeSteps(options) : []),
      ...stepsToJoin(pinned, group, options),
      ...(isNew && options.hostNodes?.mayMove !== true && nodesOf(pinned, group, options).size > 1
        ? ['run `shoal up --force-recreate`']
        : []),
    ]
    if (steps.length === 0) lines.push(`On one node: ${names}, which share ${reasons}`)
    else {
      const advice = `To bring them together, ${steps.join(', then ')}`
      warn(holders[0] ?? group.services[0] ?? '', `${names} share ${reasons}, but not a node. ${advice}`)
      for (const name of holders) if (!options.hostNodes?.tied?.has(name)) heldBack.add(name)
    }
  }
  for (const name of options.nodeCount > 1 ? Object.keys(written.services) : []) {
    const unseen = unseenBy(written, name).join(', ')
    if (unseen !== '') warn(name, `the Docker socket shows the containers of one node, and may miss ${unseen}`)
  }
  const model = mapServices(pinned, (service, name) => {
    const seen = heldBack.has(name) ? [] : seenBy(written, name).map(other => clusterKey(options.stack, other))
    if (seen.length === 0) return service
    const labels = { ...service.deploy?.labels, [BESIDE_LABEL]: seen.sort().join() }
    return { ...service, deploy: { ...service.deploy, labels } }
  })
  return { model, lines }
}

/**
 * The services that may run away from a service with the Docker socket, unless its constraints say where it belongs.
 */
function unseenBy(model: StackModel, name: string): readonly string[] {
  const holder = model.services[name] ?? {}
  if (!hasDockerSocket(holder) || constraintsOf(holder).length > 0) return []
  const seen = [name, ...seenBy(model, name)]
  return Object.entries(model.services).flatMap(([other, each]) =>
    seen.includes(other) || isGlobal(each) ? [] : other,
  )
}

function upgradeSteps({ hostNodes, nodeCount }: GroupOptions): readonly string[] {
  const outdated = nodeCount > 1 ? (hostNodes?.outdatedManagers ?? []) : []
  return outdated.length === 0 ? [] : [`upgrade ${outdated.join(', ')} to ${versionNeeded('service-groups')}`]
}

/** The nodes that the members are pinned to, or else run on. */
function nodesOf(model: StackModel, { services }: Group, { hostNodes }: GroupOptions): ReadonlySet<string> {
  const pinsOf = (name: string): readonly string[] => pinnedHosts(constraintsOf(model.services[name]))
  return new Set(
    services.flatMap(name => (pinsOf(name).length > 0 ? pinsOf(name) : (hostNodes?.running.get(name) ?? []))),
  )
}

/** What the user has to do for the services that a constraint or a volume keeps away from the others. */
function stepsToJoin(model: StackModel, { services }: Group, options: GroupOptions): readonly string[] {
  const { stack, hostNodes, deployedVolumes } = options
  const pinOf = (name: string): string | undefined => pinnedHosts(constraintsOf(model.services[name]))[0]
  const volumes = services.flatMap(name =>
    localVolumesOf(model, name).flatMap(key => {
      const [node] = hostNodes?.running.get(name) ?? []
      const volume = nameOf({ stack, model, isShoal: true }, key, model.volumes[key])
      const isNew = node === undefined || deployedVolumes?.has(nameInStack(stack, volume)) === false
      return isNew ? [] : { name: volume, node }
    }),
  )
  const pins = services.flatMap(name => pinOf(name) ?? [])
  const target = pins.find(node => node === hostNodes?.first) ?? pins[0] ?? volumes[0]?.node
  const pinnedAway = services.filter(name => (pinOf(name) ?? target) !== target)
  const moves = volumes.filter(({ node }) => node !== target)
  return [
    ...new Set(moves.map(({ name }) => `run \`shoal volume move ${name} --to ${target}\``)),
    ...(pinnedAway.length > 0 ? [`give ${pinnedAway.join(', ')} the constraint node.hostname==${target}`] : []),
  ]
}
