/** Names the groups of services that share a node, and warns of those that the deployed stack has on several. */
import { nameInStack } from '../../api/swarm/stack.ts'
import { pinnedHosts } from '../../api/swarm/volume/data-mounts.ts'
import { nameOf } from '../convert/scope.ts'
import type { Faults } from '../load/faults.ts'
import type { StackModel } from '../model.ts'
import type { HostNodes } from './host-data.ts'
import { reporterAt } from './reporter.ts'
import { constraintsOf, groupsOf, localVolumesOf, tiesOf, type Group } from './ties.ts'

interface GroupOptions {
  readonly stack: string
  readonly hostNodes?: HostNodes | undefined
  readonly deployedVolumes?: ReadonlySet<string> | undefined
}

/**
 * Call it when the services are pinned.
 * @returns the model, and a line of the plan for each group
 */
export function withGroups(
  model: StackModel,
  options: GroupOptions,
  faults: Faults,
): { readonly model: StackModel; readonly lines: readonly string[] } {
  const lines: string[] = []
  for (const group of groupsOf(tiesOf(model)).filter(({ reasons }) => reasons.length > 0)) {
    const [names, reasons] = [group.services.join(', '), group.reasons.join(', ')]
    const steps = stepsToJoin(model, group, options)
    if (steps.length === 0) lines.push(`On one node: ${names}, which share ${reasons}`)
    else
      reporterAt(model, faults, ['services', group.services[0] ?? '']).warn(
        [],
        `${names} share ${reasons}, but are on different nodes. To bring them together, ${steps.join(', then ')}`,
      )
  }
  return { model, lines }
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
