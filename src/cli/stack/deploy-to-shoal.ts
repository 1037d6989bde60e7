import type {
  Stack,
  StackChange,
  StackDeployed,
  StackDeployRequest,
  StackPlan,
  StackRequest,
} from '../../api/engine/stack-json.ts'
import { print, printError, type CliContext } from '../cli-context.ts'
import { encodeCredentials } from '../registry/credential-store.ts'
import { storedCredentials } from '../registry/pull-image.ts'
import { pathOf, stackServices } from './stack-services.ts'
import { watchStack } from './watch-stack.ts'

/** Options of a deployment. */
export interface DeployOptions {
  readonly prune: boolean
  readonly withRegistryAuth: boolean
  /** Wait until all services run. */
  readonly wait: boolean
  readonly quiet: boolean
  /** Roll back to the previous revision if a service fails to start. Implies waiting. */
  readonly rollbackOnFailure: boolean
  /** Refuse a deployment whose changes differ from this plan. */
  readonly planId?: string | undefined
}

/** Identifies this client, which `stack history` shows for each revision. */
const HEADERS = { 'user-agent': 'shoal' }
const VERBS: Readonly<Record<StackChange['Action'], string>> = {
  create: 'Creating',
  update: 'Updating',
  remove: 'Removing',
  none: 'Unchanged',
}

/**
 * Deploys a stack in a single transaction of the cluster.
 * @throws ShoalError `stack-failed` when a service fails to start
 */
export async function deployRequest(
  context: CliContext,
  name: string,
  request: StackRequest,
  options: DeployOptions,
): Promise<void> {
  const isWatched = options.wait || options.rollbackOnFailure
  const before = isWatched ? await stackServices(context, name) : []
  const deployed = await sendRequest(context, name, request, options)
  printChanges(context, deployed)
  if (!isWatched) return
  try {
    await watchStack(context, name, { services: serviceNames(deployed), before }, options)
  } catch (error) {
    if (context.signal.aborted || !deployed.HasChanges) throw error
    if (options.rollbackOnFailure) await rollBackOrRemove(context, deployed, options)
    else context.stderr.write(`${rollbackHint(deployed)}\n`)
    throw error
  }
}

/** Sends a deploy request without waiting. @param options.isWatched the caller will report the rollout's state */
export async function sendRequest(
  context: CliContext,
  name: string,
  request: StackRequest,
  options: Pick<DeployOptions, 'prune' | 'withRegistryAuth' | 'planId'> & { readonly isWatched?: true },
): Promise<StackDeployed> {
  const body = { ...(await deployBody(context, request, options)), ...(options.isWatched && { Watched: true }) }
  return context.api().json<StackDeployed>('POST', pathOf(name, 'deploy'), { body, headers: HEADERS })
}

/** The changes that a deployment would make. */
export async function planRequest(
  context: CliContext,
  name: string,
  request: StackRequest,
  { prune, withRegistryAuth = false }: { readonly prune: boolean; readonly withRegistryAuth?: boolean },
): Promise<StackPlan> {
  const body = await deployBody(context, request, { prune, withRegistryAuth })
  return context.api().post<StackPlan>(pathOf(name, 'plan'), body)
}

/** Rolls a stack back. @param revision the target; by default the latest earlier one that ran well */
export async function rollbackStack(
  context: CliContext,
  name: string,
  revision: number | undefined,
  options: Pick<DeployOptions, 'wait' | 'quiet' | 'planId'> & { readonly isAfterFailure?: true },
): Promise<void> {
  const body = {
    ...(revision !== undefined && { Revision: revision }),
    ...(options.isAfterFailure && { AfterFailure: true }),
    ...(options.planId !== undefined && { PlanID: options.planId }),
  }
  const before = options.wait ? await stackServices(context, name) : []
  const deployed = await context.api().json<StackDeployed>('POST', pathOf(name, 'rollback'), { body, headers: HEADERS })
  printChanges(context, deployed)
  if (revision === undefined && deployed.HasChanges) await printRollbackTarget(context, deployed)
  if (options.wait) await watchStack(context, name, { services: serviceNames(deployed), before }, options)
}

/** Prints which revision the managers chose to roll back to. The new revision's message names it. */
async function printRollbackTarget(context: CliContext, { Name, Revision }: StackDeployed): Promise<void> {
  const { Revisions } = await context.api().get<Stack>(pathOf(Name))
  const made = Revisions.find(each => each.Number === Revision)
  if (made !== undefined) printError(context, `Revision ${Revision} of the stack ${Name}: ${made.Message}`)
}

function serviceNames({ Services }: StackDeployed): readonly string[] {
  return Services.map(({ Name }) => Name)
}

function printChanges(context: CliContext, { Changes }: Pick<StackDeployed, 'Changes'>): void {
  for (const { Kind, Name, Action, Problems = [] } of Changes) {
    if (Action !== 'none') print(context, `${VERBS[Action]} ${Kind} ${Name}`)
    else if (Kind === 'service') print(context, `Unchanged service ${Name}`)
    for (const problem of Problems) printError(context, `${Kind} ${Name}: ${problem}`)
  }
}

async function deployBody(
  context: CliContext,
  request: StackRequest,
  { prune, withRegistryAuth, planId }: Pick<DeployOptions, 'prune' | 'withRegistryAuth' | 'planId'>,
): Promise<StackDeployRequest> {
  const auths: Record<string, string> = {}
  for (const { Name = '', TaskTemplate } of withRegistryAuth ? (request.Services ?? []) : []) {
    const credentials = await storedCredentials(context, TaskTemplate?.ContainerSpec?.Image ?? '')
    if (credentials !== undefined) auths[Name] = encodeCredentials(credentials)
  }
  return { ...request, Prune: prune, RegistryAuth: auths, ...(planId === undefined ? {} : { PlanID: planId }) }
}

function rollbackHint({ Name, Revision }: StackDeployed): string {
  const command = Revision > 1 ? `rollback ${Name}` : `rm ${Name}`
  return `The stack was not rolled back. Fix its file and deploy again, or roll back: shoal stack ${command}`
}

/** Rolls back to the previous revision; removes the stack if there was none. */
async function rollBackOrRemove(
  context: CliContext,
  { Name, Revision }: StackDeployed,
  options: DeployOptions,
): Promise<void> {
  const say = (text: string): void => printError(context, text)
  if (Revision === 0) {
    say('Cannot roll back: some managers are too old to keep revisions of stacks; update them')
  } else if (Revision === 1) {
    say(`Removing the stack ${Name}, which was not there before`)
    await context.api().delete(pathOf(Name))
  } else {
    const { Revisions } = await context.api().get<Stack>(pathOf(Name))
    const target = Revisions.find(each => each.Number < Revision && each.Unapproved !== true)?.Number ?? Revision - 1
    say(`Rolling the stack ${Name} back to revision ${target}`)
    await rollbackStack(context, Name, target, { wait: true, quiet: options.quiet, isAfterFailure: true })
    say(`The stack ${Name} was rolled back to revision ${target}, because this deployment failed:`)
  }
}
