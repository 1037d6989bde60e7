import { existsSync, readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { hasCode } from '../../base/errors.ts'
import { StateFile } from '../state-file.ts'
import { isSwarmState, type SwarmState } from '../swarm-state.ts'

const STATE_FILE = 'state.json'
const MANAGER_FOLDER = 'manager'

/** DATA/swarm. Every question goes to the disk, because a disk may be mounted there while the daemon runs. */
export class SwarmFolder {
  readonly path: string
  readonly managerFolder: string
  readonly stateFile: StateFile<SwarmState>

  constructor(dataFolder: string) {
    this.path = join(dataFolder, 'swarm')
    this.managerFolder = join(this.path, MANAGER_FOLDER)
    this.stateFile = new StateFile(join(this.path, STATE_FILE))
  }

  /** Whether it has a membership or a manager's state, even a damaged one. */
  get hasCluster(): boolean {
    return existsSync(this.stateFile.path) || existsSync(this.managerFolder)
  }

  /** Whether it has a manager's state, or one that a former manager has kept (retired-state.ts). */
  get hasRaftState(): boolean {
    return this.entries()?.some(name => name.startsWith(MANAGER_FOLDER)) === true
  }

  /** Undefined if the folder does not exist. */
  entries(): readonly string[] | undefined {
    return existsSync(this.path) ? readdirSync(this.path) : undefined
  }

  /** Whether the stored membership is that of a node other than `nodeId`. */
  isOfOtherNode(nodeId: string): boolean {
    return (this.#storedNodeId() ?? nodeId) !== nodeId
  }

  /** Removes what the failed init, join or restore of `nodeId` has added to the entries `before`. */
  removeAdded(nodeId: string, before: readonly string[] | undefined): void {
    if (this.hasCluster && this.#storedNodeId() !== nodeId) return
    // The state file goes last, so that after a crash it still names the owner of the rest.
    for (const name of this.entries() ?? [])
      if (name !== STATE_FILE && before?.includes(name) !== true) rmSync(join(this.path, name), { recursive: true })
    this.stateFile.remove()
    if (before === undefined) rmSync(this.path, { recursive: true, force: true })
  }

  /** Undefined if the state file is missing or damaged. */
  #storedNodeId(): string | undefined {
    try {
      const state = this.stateFile.read()
      return isSwarmState(state) ? state.nodeId : undefined
    } catch (error) {
      if (hasCode(error, 'state-file-damaged')) return undefined
      throw error
    }
  }
}
