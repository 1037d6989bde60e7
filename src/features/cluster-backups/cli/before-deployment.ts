/** The backup before a deployment that may change data in a way that no rollback undoes. */
import { databaseOf } from '../../../api/engine/databases.ts'
import type { StackPlan, StackRequest } from '../../../api/engine/stack-json.ts'
import { readDependsOnLabel } from '../../../api/swarm/labels/depends-on.ts'
import { orReason } from '../../../api/swarm/labels/label-values.ts'
import { nameInStack } from '../../../api/swarm/stack.ts'
import { hasCode, messageOf, ShoalError } from '../../../base/errors.ts'
import { print, type CliContext } from '../../../cli/cli-context.ts'
import { BACKUPS_PATH, restoreCommand } from '../model.ts'
import { followRun, runFailed } from './follow-run.ts'

type Spec = NonNullable<StackRequest['Services']>[number]

/**
 * Says whether the stack is backed up before this deployment: it has volumes, backups are on, and a migration runs or a
 * database gets another image.
 * @param readPlan called only if the answer depends on it
 */
export async function announceBackup(
  context: CliContext,
  stack: string,
  request: StackRequest,
  readPlan: () => Promise<StackPlan>,
): Promise<boolean> {
  const specs = request.Services ?? []
  const migrations = specs.filter(spec => isMigrationSpec(stack, spec, specs)).map(({ Name }) => Name)
  const databases = specs.filter(isDatabaseSpec).map(({ Name }) => Name)
  if (migrations.length + databases.length === 0 || !(await isProtected(context, stack))) return false
  const [reason] = (await readPlan()).Changes.flatMap(({ Kind, Action, Name, Fields }) => {
    if (Kind !== 'service' || Action === 'none') return []
    if (migrations.includes(Name)) return `${Name} runs`
    return databases.includes(Name) && Fields.some(({ Path }) => Path.endsWith('.Image'))
      ? `${Name} gets another image`
      : []
  })
  if (reason !== undefined) print(context, `The stack is backed up first, because ${reason}. --no-backup skips that.`)
  return reason !== undefined
}

/** @returns the id of the backup @throws ShoalError `cluster-backup-failed` */
export async function backUpStack(context: CliContext, stack: string): Promise<string> {
  const run = await followRun(context, 'create', { Stack: stack, BeforeDeployment: true }).catch((error: unknown) => {
    throw hasCode(error, 'cluster-backup-failed')
      ? runFailed(`${messageOf(error)}\nNothing was deployed. --no-backup deploys without a backup.`)
      : error
  })
  return run.Saved
}

/** Adds the way back to the error of a failed deployment. */
export function withRestoreHint(error: unknown, stack: string, backupId: string | undefined): unknown {
  if (backupId !== undefined && error instanceof Error && hasCode(error, 'stack-failed'))
    error.message +=
      `\nTo bring back the code and the data from before it: ${restoreCommand(stack, backupId)}` +
      '\nIf an earlier try failed too, take the backup from before that one: "shoal backup ls".'
  return error
}

async function isProtected(context: CliContext, stack: string): Promise<boolean> {
  try {
    const { Plan, Stacks } = await context.api().get(BACKUPS_PATH)
    return Plan !== undefined && Stacks.some(({ Stack, Volumes }) => Stack === stack && Volumes > 0)
  } catch (error) {
    // An older daemon lacks the route, or refuses it to a deployer.
    if (error instanceof ShoalError && ['not-found', 'permission-denied', 'not-implemented'].includes(error.kind))
      return false
    throw error
  }
}

function isMigrationSpec(stack: string, { Name = '', Mode, Labels }: Spec, all: readonly Spec[]): boolean {
  if (Mode?.ReplicatedJob != null) return Labels?.['swarm.cronjob.schedule'] === undefined
  return all.some(other => {
    const dependencies = orReason(() => readDependsOnLabel(other.Labels ?? {}))
    return (
      typeof dependencies !== 'string' &&
      dependencies.some(({ name, condition }) => condition === 'completed' && name === nameInStack(stack, Name))
    )
  })
}

function isDatabaseSpec({ TaskTemplate }: Spec): boolean {
  const { Image = '', Command, Args, Env, Mounts } = TaskTemplate?.ContainerSpec ?? {}
  const mounts = (Mounts ?? [])
    .filter(({ ReadOnly }) => !ReadOnly)
    .map(({ Source = '', Target = '' }) => ({ source: Source, target: Target, subpath: '' }))
  return (
    databaseOf({ image: Image, entrypoint: Command ?? [], args: Args ?? [], env: Env ?? [], hostname: '', mounts }) !==
    undefined
  )
}
