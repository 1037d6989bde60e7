import { hostname } from 'node:os'
import type { SystemInfo } from '../../../api/engine/engine-json.ts'
import { adaptProject, type Project, type ProjectOptions } from '../../../compose/project/adapt-project.ts'
import type { StackModel } from '../../../compose/model.ts'
import type { CliContext } from '../../cli-context.ts'
import { printWarnings } from '../print-warnings.ts'
import { sopsFilesOf } from '../sops-files.ts'

export interface ReadOptions extends Pick<ProjectOptions, 'hostNodes' | 'unchanged'> {
  /** The folder of the first file. */
  readonly folder: string
  /** False: writable relative mounts are refused also if the cluster is this computer. */
  readonly mayBind?: boolean
  /** Only the mounts change; everything else means what it does for `stack deploy`. */
  readonly keepsMeanings?: boolean
}

/**
 * Prepares a loaded model for this cluster, and prints the warnings. Nothing is sent yet.
 * @throws ShoalError `bad-stack-file` with all that must be changed
 */
export async function readProject(
  context: CliContext,
  stack: string,
  model: StackModel,
  { folder, mayBind = true, keepsMeanings, hostNodes, unchanged }: ReadOptions,
): Promise<Project> {
  const api = context.api()
  const { Name, Swarm } = await api.get<SystemInfo>('/info')
  const nodeCount = Swarm?.Nodes ?? 1
  // A socket alone proves nothing: ssh forwards them, and virtual machines offer theirs.
  const isHere = (await api.endpoint()).kind === 'unix' && process.platform === 'linux' && Name === hostname()
  const localNode = mayBind && isHere && nodeCount === 1 ? Swarm?.NodeID : undefined
  const sops = sopsFilesOf(context)
  const options = {
    stack,
    folder,
    nodeCount,
    localNode,
    keepsMeanings,
    hostNodes,
    unchanged,
    ...(keepsMeanings !== true && { sops }),
  }
  const project = await sops.run(() => adaptProject(model, options))
  printWarnings(context, project.warnings)
  return project
}
