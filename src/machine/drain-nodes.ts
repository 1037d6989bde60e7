/** The drain of `machine rm`: what it checks first, and how it is undone. */
import type { StickyVolumeJson } from '../api/engine/sticky-volume-json.ts'
import type { Node } from '../api/engine/swarm-json.ts'
import type { ApiClient } from '../client/api-client.ts'
import { changeNode, nameOfNode } from './cluster.ts'
import { machineProblem, onAll, type MachineDeps } from './machine-deps.ts'
import { findStranded } from './stranded-services.ts'

type DrainDeps = MachineDeps & { readonly isForced: boolean }

/**
 * Reports the services that a drain would stop, because no remaining node can run them.
 * @throws ShoalError `machine-problems` if their data would stay behind, unless the removal is forced
 */
export async function checkDrain(
  manager: ApiClient,
  nodes: readonly Node[],
  volumes: readonly StickyVolumeJson[],
  deps: DrainDeps,
): Promise<void> {
  await onAll(nodes, async node => {
    const name = nameOfNode(node)
    const stranded = await findStranded(manager, node.ID ?? '', nodes)
    const problems = volumes
      .filter(({ NodeID, Services }) => NodeID === node.ID && Services.length > 0)
      .flatMap(volume => {
        const service = volume.Services.find(each => stranded.includes(each))
        if (service === undefined) return whyVolumeStays(volume) ?? []
        return `the volume ${volume.Name} cannot leave ${name}, because no other node can run its service ${service}`
      })
    if (problems.length > 0 && !deps.isForced) refuseStrandedData(name, problems, deps)
    if (stranded.length > 0) deps.report(name, 'outage', `no other node can run ${stranded.join(', ')}`)
  })
}

/** Why the managers cannot move a volume off its node; undefined if they know of no obstacle. */
export function whyVolumeStays({ Name, Node, State, Stuck, Problem }: StickyVolumeJson): string | undefined {
  if (State === 'away' || State === 'lost') return Problem ?? `the volume ${Name} is not available on ${Node}`
  return Stuck === undefined ? undefined : `the volume ${Name} cannot leave ${Node}: ${Stuck}`
}

/** @throws ShoalError `machine-problems`; a forced removal only reports the problems */
export function refuseStrandedData(name: string, problems: readonly string[], deps: DrainDeps): void {
  const remedy =
    'Let another node run each service ("shoal task why SERVICE" shows the constraints and resources in the way), or ' +
    `remove the service. With --force, ${name} is removed and that data stays behind`
  if (!deps.isForced) throw machineProblem([...problems, remedy].join('\n'))
  for (const problem of problems) deps.report(name, 'remove', `going on although ${problem}`)
}

/** Drains nodes, and remembers their previous specs so that the drain can be undone. */
export class DrainedNodes {
  readonly #manager: ApiClient | undefined
  readonly #deps: MachineDeps
  readonly #originalNodes = new Set<Node>()

  constructor(manager: ApiClient | undefined, deps: MachineDeps) {
    this.#manager = manager
    this.#deps = deps
  }

  async add(node: Node): Promise<void> {
    this.#originalNodes.add(node)
    await this.#change(node, { Availability: 'drain' })
  }

  /** Exempts a node from `restore`, once it begins to leave its cluster. */
  skipRestore(node: Node): void {
    this.#originalNodes.delete(node)
  }

  /**
   * Gives the nodes their availability and role back. That is not possible after ctrl-C, which also ends ssh.
   * @returns a line for each node with its state, and the command that restores it if this has failed
   */
  async restore(): Promise<string> {
    const lines = await onAll([...this.#originalNodes], async node => {
      const { Availability = 'active', Role = 'worker' } = node.Spec ?? {}
      const name = nameOfNode(node)
      try {
        this.#deps.signal.throwIfAborted()
        await this.#change(node, { Availability, Role })
        return `${name} was not removed, and its availability is ${Availability} again.`
      } catch {
        return (
          `${name} is drained, and not removed. Run the same command again to finish, or undo the drain: ` +
          `shoal node update --availability ${Availability} --role ${Role} ${name}`
        )
      }
    })
    return lines.join('\n')
  }

  async #change({ ID = '' }: Node, change: NonNullable<Node['Spec']>): Promise<void> {
    if (this.#manager !== undefined) await changeNode(this.#manager, ID, this.#deps, spec => ({ ...spec, ...change }))
  }
}
