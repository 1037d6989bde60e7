import type { Node } from '../../api/engine/swarm-json.ts'
import { PATCH_LABEL, patchLabel, readPatchMark, type PatchMark } from '../../api/swarm/labels/node-labels.ts'
import { nameOfNode } from '../cluster.ts'
import { machineProblem } from '../machine-deps.ts'
import type { ClusterLink } from './cluster-link.ts'

export function hasPatchMark({ Spec }: Node): boolean {
  return readPatchMark(Spec?.Labels) !== undefined
}

/**
 * A patch run's lock on a node: a label that holds the availability to restore. It is the only record of progress, so
 * any computer can resume. A resuming run takes the label over, and the previous run stops at its next step.
 */
export class NodeMark {
  readonly #link: ClusterLink
  readonly #nodeId: string
  readonly #mark: PatchMark
  #isHeld = true

  private constructor(link: ClusterLink, nodeId: string, mark: PatchMark) {
    this.#link = link
    this.#nodeId = nodeId
    this.#mark = mark
  }

  /**
   * Locks the node for this run, taking over an earlier run's lock, and sets its availability to `pause` unless it is
   * drained.
   * @throws ShoalError `machine-problems` if another node is being patched
   */
  static async take(link: ClusterLink, nodeId: string): Promise<NodeMark> {
    // Use the cluster's clock, because the managers compute the label's age with it.
    const sinceMs = Date.parse((await link.get('/info')).SystemTime ?? '')
    const [mark, isResumed] = await link.until('the update of the node', async api => {
      const { Spec = {}, Version } = await api.get(`/nodes/${nodeId}`)
      const before = readPatchMark(Spec?.Labels)
      const newMark: PatchMark = { availability: before?.availability ?? Spec?.Availability ?? 'active', sinceMs }
      const Labels = { ...Spec?.Labels, [PATCH_LABEL]: patchLabel(newMark) }
      const Availability = Spec?.Availability === 'drain' ? 'drain' : 'pause'
      await api.post(`/nodes/${nodeId}/update`, { ...Spec, Labels, Availability }, { version: Version?.Index ?? 0 })
      return [newMark, before !== undefined] as const
    })
    const taken = new NodeMark(link, nodeId, mark)
    const other = (await link.get('/nodes')).find(node => node.ID !== nodeId && hasPatchMark(node))
    if (other === undefined || isResumed) return taken
    await taken.release()
    throw machineProblem(`another "shoal machine patch" works on ${nameOfNode(other)}`)
  }

  /** False once the node has its availability back, or another run has taken it over. */
  get isHeld(): boolean {
    return this.#isHeld
  }

  get availability(): PatchMark['availability'] {
    return this.#mark.availability
  }

  /**
   * Checks that this run still holds the lock.
   * @throws ShoalError `machine-problems` if another run has taken the node over; so do the other methods
   */
  async check(): Promise<void> {
    await this.#change(undefined)
  }

  async drain(): Promise<void> {
    await this.#change('drain')
  }

  /** Removes the lock label, and restores the node's original availability. */
  async release(): Promise<void> {
    await this.#change('release')
  }

  async #change(action: 'drain' | 'release' | undefined): Promise<void> {
    let triedRelease = false
    const takenOverNodeName = await this.#link.until('the update of the node', async api => {
      const node = await api.get(`/nodes/${this.#nodeId}`)
      const { [PATCH_LABEL]: label, ...others } = node.Spec?.Labels ?? {}
      // If the label is gone after this call tried to release it, the release worked and only its response was lost.
      if (label !== patchLabel(this.#mark)) return triedRelease && label === undefined ? '' : nameOfNode(node)
      if (action === undefined) return ''
      const change = action === 'drain' ? { Availability: action } : { Availability: this.availability, Labels: others }
      triedRelease = action === 'release'
      await api.post(
        `/nodes/${this.#nodeId}/update`,
        { ...node.Spec, ...change },
        { version: node.Version?.Index ?? 0 },
      )
      return ''
    })
    if (takenOverNodeName !== '' || action === 'release') this.#isHeld = false
    if (takenOverNodeName !== '')
      throw machineProblem(`${takenOverNodeName}: another "shoal machine patch" has taken it over`)
  }
}
