/** Finds the read-only copies of single files that containers have tried to write. */
import type { Service } from '../../api/engine/swarm-json.ts'
import { hasCode } from '../../base/errors.ts'
import type { StackModel } from '../../compose/model.ts'
import type { Project } from '../../compose/project/adapt-project.ts'
import { clusterKey } from '../../compose/project/cluster-names.ts'
import { dataVolumeKeys } from '../../compose/project/data-folders.ts'
import { isWithin } from '../../compose/project/local-tree.ts'
import {
  copiedFilesOf,
  isRefusedWrite,
  mayBecomeVolume,
  withWrittenFiles,
  type CopiedFile,
} from '../../compose/project/written-files.ts'
import { printError, type CliContext } from '../cli-context.ts'
import { DeploymentFailed } from '../stack/await-deployment.ts'
import { nameInFile, stackServices } from '../stack/stack-services.ts'
import { lastLogLines, StartFailure } from '../stack/start-failure.ts'
import { tasksOf } from '../stack/watch-stack.ts'
import { writableHostPaths } from './check-plan.ts'
import { readSent } from './send-folders.ts'

/** Room for a stack trace. An earlier refusal is hardly why the task has failed. */
const FAILED_LINES_MAX = 50
const RUNNING_LINES_MAX = 1_000

interface Deployed {
  readonly context: CliContext
  readonly stack: string
  readonly model: StackModel
  readonly isPreview: boolean
  /** The stack before the deployment. */
  readonly start: { readonly services: readonly Service[] }
}

/**
 * Keeps the files writable that an earlier deployment has made so: those that the stack writes through a bind mount,
 * and those whose volume has outlasted its use, by `compose down` or a rollback.
 */
export async function withFormerWrites(deployed: Deployed, folder: string): Promise<StackModel> {
  const { context, stack, model, start, isPreview } = deployed
  const files = isPreview ? [] : copiedFilesOf(model)
  if (files.length === 0) return model
  const running = new Map(start.services.map(service => [nameInFile(stack, service), service]))
  const keys = dataVolumeKeys(withWrittenFiles(model, files), { folder, root: folder })
  const wasWritten = async ({ service, source, path }: CopiedFile): Promise<boolean> => {
    if (writableHostPaths(running.get(service)?.Spec).includes(source)) return true
    const volume = `${stack}_${keys.get(path)}`
    const users = files.flatMap(file => (file.source === source && running.get(file.service)) || [])
    const isRolledBack = users.some(({ PreviousSpec }) =>
      PreviousSpec?.TaskTemplate?.ContainerSpec?.Mounts?.some(({ Source }) => Source === volume),
    )
    if (!keys.has(path) || (users.length > 0 && !isRolledBack)) return false
    const sent = await readSent(context, stack, volume).catch((error: unknown) => {
      if (!hasCode(error, 'api-error')) throw error
    })
    return sent !== undefined
  }
  const answers = await Promise.all(files.map(wasWritten))
  return withWrittenFiles(
    model,
    files.filter((_, at) => answers[at]),
  )
}

/**
 * Makes the files writable that the task of a failed deployment could not write, and says so.
 * @returns the model to deploy instead; undefined if the deployment has failed for another reason
 */
export async function withRefusedFilesWritable(
  deployed: Deployed,
  project: Project,
  error: unknown,
): Promise<StackModel | undefined> {
  const { context, stack, model, isPreview } = deployed
  const failure = error instanceof DeploymentFailed ? error.failure : error
  if (!(failure instanceof StartFailure) || failure.taskId === undefined) return undefined
  const files = copiesOf(deployed, project, failure.service)
  const refused = await findRefused(context, files, failure.taskId, FAILED_LINES_MAX)
  const isMendable = (file: CopiedFile): boolean =>
    !isPreview && mayBecomeVolume(file, model, project.model, name => clusterKey(stack, name))
  if (refused.length === 0 || !refused.every(isMendable)) {
    for (const file of refused) printError(context, refusalWarning(file))
    return undefined
  }
  for (const { service, path } of refused)
    printError(context, `${service} could not write ${path}, so that file is writable from now on, as with :rw`)
  return withWrittenFiles(model, refused)
}

/** Names the writes that were refused to a task of each of these services, and have not stopped it. */
export async function warnOfRefusedWrites(
  deployed: Deployed,
  project: Project,
  names: readonly string[],
): Promise<void> {
  const { context, stack } = deployed
  if (!names.some(name => copiesOf(deployed, project, name).length > 0)) return
  const [services, tasks] = await Promise.all([stackServices(context, stack), tasksOf(context, stack)])
  const found = names.map(async name => {
    const id = services.find(({ Spec }) => Spec?.Name === name)?.ID
    const task = tasks.find(({ ServiceID, Status }) => ServiceID === id && /running|complete/.test(Status?.State ?? ''))
    const files = copiesOf(deployed, project, name)
    return task?.ID === undefined ? [] : findRefused(context, files, task.ID, RUNNING_LINES_MAX)
  })
  for (const file of (await Promise.all(found)).flat()) printError(context, refusalWarning(file))
}

function copiesOf({ stack, model }: Deployed, { data }: Project, name: string | undefined): readonly CopiedFile[] {
  return copiedFilesOf(model).filter(
    ({ service, source }) =>
      `${stack}_${clusterKey(stack, service)}` === name && !data.some(folder => isWithin(folder.source, source)),
  )
}

async function findRefused(
  context: CliContext,
  files: readonly CopiedFile[],
  taskId: string,
  tail: number,
): Promise<readonly CopiedFile[]> {
  const lines = files.length === 0 ? [] : await lastLogLines(context, taskId, tail)
  return files.filter(file => lines.some(line => isRefusedWrite(file, line)))
}

function refusalWarning({ service, path, target }: CopiedFile): string {
  return (
    `Warning: ${service} has tried to write ${path}, which is a read-only copy. ` +
    `To keep what it writes, mount "${path}:${target}:rw"; if that does not matter, add :ro`
  )
}
