/** The backup before a deployment that may change data in a way that no rollback undoes. */
import { databaseOf } from '../../../api/engine/databases.ts'
import type { StackPlan, StackRequest } from '../../../api/engine/stack-json.ts'
import { readDependsOnLabel } from '../../../api/swarm/labels/depends-on.ts'
import { orReason } from '../../../api/swarm/labels/label-values.ts'
import { nameInStack } from '../../../api/swarm/stack.ts'
import { someNames } from '../../../api/swarm/trouble/new-trouble.ts'
import { hasCode, messageOf, ShoalError } from '../../../base/errors.ts'
import { printableLine } from '../../../base/text/printable.ts'
import { print, type CliContext } from '../../../cli/cli-context.ts'
import { BACKUPS_PATH, restoreCommand, type BackupOverviewJson, type StackProtectionJson } from '../model.ts'
import { followRun, runFailed } from './follow-run.ts'

type Spec = NonNullable<StackRequest['Services']>[number]

/** What the backup before a deployment covers. */
export interface PlannedBackup {
  readonly stack: string
  /** The stacks with databases that a migration can reach, and last the deployed one, if it exists. */
  readonly saved: readonly string[]
  /** The data that the deployment can change, and that the backup lacks. */
  readonly leftOut: readonly string[]
}

export interface DeploymentBackup extends PlannedBackup {
  readonly id: string
}

/**
 * Says what is backed up before this deployment, for how long that pauses, and what is left out. Backups must be on,
 * and a migration must run or a database get another image.
 * @param readPlan called only if the answer depends on it
 * @returns undefined if no backup is needed
 */
export async function announceBackup(
  context: CliContext,
  stack: string,
  request: StackRequest,
  readPlan: () => Promise<StackPlan>,
): Promise<PlannedBackup | undefined> {
  const specs = request.Services ?? []
  const migrations = specs.filter(spec => isMigrationSpec(stack, spec, specs))
  const databases = specs.filter(isDatabaseSpec).map(({ Name }) => Name)
  const overview = migrations.length + databases.length === 0 ? undefined : await readOverview(context)
  if (overview?.Plan === undefined) return undefined
  const changes = (await readPlan()).Changes.filter(({ Kind, Action }) => Kind === 'service' && Action !== 'none')
  const jobs = migrations.filter(({ Name }) => changes.some(change => change.Name === Name))
  const [reason] = [
    ...jobs.map(({ Name }) => `${Name} runs`),
    ...changes
      .filter(({ Name, Fields }) => databases.includes(Name) && Fields.some(({ Path }) => Path.endsWith('.Image')))
      .map(({ Name }) => `${Name} gets another image`),
  ]
  if (reason === undefined) return undefined
  const planned = planBackup(overview, stack, jobs, request)
  const frozen = overview.Stacks.filter(({ Stack, Volumes }) => planned.saved.includes(Stack) && Volumes > 0)
  const lines =
    frozen.length === 0
      ? planned.leftOut.map(what => `No backup is made first of ${what}, although ${reason}.`)
      : [
          `The stack is backed up first, because ${reason}. --no-backup skips that.`,
          ...frozen.map(each => `  ${pauseText(each)}`),
          ...planned.leftOut.map(what => `  Left out: ${what}`),
        ]
  for (const line of lines) print(context, printableLine(line))
  return frozen.length === 0 ? undefined : planned
}

/** A job can reach whatever is on its networks. Of other stacks, only those with a known database are frozen for it. */
export function planBackup(
  { Stacks, Services = [], AllServices = false }: BackupOverviewJson,
  stack: string,
  jobs: readonly Spec[],
  request: StackRequest,
): PlannedBackup {
  const networks = jobs
    .flatMap(({ TaskTemplate }) => TaskTemplate?.Networks ?? [])
    .flatMap(({ Target }) => Target ?? [])
  const reached = Services.filter(each => each.Stack !== stack && each.Networks.some(name => networks.includes(name)))
  const others = reached.filter(({ Stack, Database, Saved }) => Stack !== '' && Database && Saved)
  const own = Stacks.find(({ Stack }) => Stack === stack)
  const saved = [...new Set(others.map(({ Stack }) => Stack)), ...(own === undefined ? [] : [stack])]
  const missed = reached.filter(({ Stack, Saved }) => !Saved || !saved.includes(Stack))
  const unknown = missed.filter(({ Database }) => !Database).map(({ Name }) => Name)
  const shared = AllServices ? [] : networks.filter(name => !request.Networks?.some(({ Name }) => Name === name))
  return {
    stack,
    saved,
    leftOut: [
      ...(own?.LeftOut ?? []),
      ...missed.filter(({ Database }) => Database).map(({ Name }) => `the database ${Name}`),
      ...(unknown.length === 0 ? [] : [`the data of ${someNames(unknown)}`]),
      ...(shared.length === 0 ? [] : [`any database outside your stacks on the network ${someNames(shared)}`]),
    ],
  }
}

function pauseText({ Stack, Last, PauseMs }: StackProtectionJson): string {
  const length = Last === '' ? 'an unknown time' : `about ${(PauseMs / 1000).toFixed(1)} s, as in its last backup`
  return `Saving ${Stack} pauses its containers with volumes for ${length}.`
}

/** @throws ShoalError `cluster-backup-failed` */
export async function backUpStack(context: CliContext, planned: PlannedBackup): Promise<DeploymentBackup> {
  const others = planned.saved.slice(0, -1)
  // An older daemon refuses the field.
  const order = {
    Stack: planned.saved.at(-1),
    ...(others.length > 0 && { WithStacks: others }),
    BeforeDeployment: true,
  }
  const run = await followRun(context, 'create', order).catch((error: unknown) => {
    throw hasCode(error, 'cluster-backup-failed')
      ? runFailed(`${messageOf(error)}\nNothing was deployed. --no-backup deploys without a backup.`)
      : error
  })
  return { ...planned, id: run.Saved }
}

/** Adds the way back to the error of a failed deployment. */
export function withRestoreHint(error: unknown, backup: DeploymentBackup | undefined): unknown {
  if (backup === undefined || !(error instanceof Error) || !hasCode(error, 'stack-failed')) return error
  const { id, stack, saved, leftOut } = backup
  error.message += [
    '',
    ...saved.map(each =>
      each === stack
        ? `To bring back the code and the data from before it: ${restoreCommand(each, id)}`
        : `To bring back ${each}, without what any stack has written there since: ${restoreCommand(each, id)}`,
    ),
    ...leftOut.map(what => `That does not bring back ${printableLine(what)}.`),
    'If an earlier try failed too, take the backup from before that one: "shoal backup ls".',
  ].join('\n')
  return error
}

async function readOverview(context: CliContext): Promise<BackupOverviewJson | undefined> {
  try {
    return await context.api().get(BACKUPS_PATH)
  } catch (error) {
    // An older daemon lacks the route, or refuses it to a deployer.
    if (error instanceof ShoalError && ['not-found', 'permission-denied', 'not-implemented'].includes(error.kind))
      return undefined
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
