import type {
  StackChange,
  StackDeployed,
  StackDeployRequest,
  StackPlan,
  StackRequest,
  StackRollbackRequest,
} from '../../api/engine/stack-json.ts'
import { announceBackup, backUpStack, withRestoreHint } from '../../features/cluster-backups/cli/before-deployment.ts'
import { print, printError, type CliContext } from '../cli-context.ts'
import { encodeCredentials } from '../registry/credential-store.ts'
import { storedCredentials } from '../registry/pull-image.ts'
import { checkVariableSupport } from '../service/check-variable-support.ts'
import { checkServicePorts, confirmPorts } from '../swarm/confirm-ports.ts'
import { awaitDeployment, type AwaitOptions } from './await-deployment.ts'
import { withAddressCause } from './read-addresses.ts'
import { readPerson } from './read-person.ts'
import { CLIENT_HEADERS } from './read-revisions.ts'
import { stackPath, stackServices } from './stack-services.ts'
import { StartFailure } from './start-failure.ts'
import { watchStack } from './watch-stack.ts'

export interface DeployOptions {
  readonly prune: boolean
  readonly withRegistryAuth: boolean
  /** Wait until all services run. */
  readonly wait: boolean
  readonly quiet: boolean
  /** Roll back to the previous revision if a service fails to start. Implies waiting. */
  readonly rollbackOnFailure: boolean
  readonly skipsBackup?: boolean
  /** Take ports from programs of the nodes without asking. */
  readonly takesPorts?: boolean
  /** Refuse a deployment whose changes differ from this plan. */
  readonly planId?: string | undefined
}

const VERBS: Readonly<Record<StackChange['Action'], string>> = {
  create: 'Creating',
  update: 'Updating',
  remove: 'Removing',
  none: 'Unchanged',
}

/**
 * Deploys a stack in a single transaction of the cluster.
 * @throws ShoalError `stack-failed` when a service fails to start, `not-confirmed`
 */
export async function deployRequest(
  context: CliContext,
  name: string,
  request: StackRequest,
  options: DeployOptions,
): Promise<void> {
  await confirmPorts(context, await checkServicePorts(context, request.Services ?? []), options.takesPorts === true)
  const planned = options.skipsBackup
    ? undefined
    : await announceBackup(context, name, request, () => planRequest(context, name, request, options))
  const backup = planned && (await backUpStack(context, planned))
  const shouldWait = options.wait || options.rollbackOnFailure
  const before = shouldWait ? await stackServices(context, name) : []
  const onFailure = options.rollbackOnFailure ? 'rollback-or-remove' : undefined
  const deployed = await sendRequest(context, name, request, { ...options, onFailure })
  printChanges(context, deployed)
  if (!shouldWait) return
  const deployment = { stack: name, revision: deployed.Revision, services: serviceNames(deployed), before }
  await awaitDeployment(context, { ...deployment, isRestart: !deployed.HasChanges }, { ...options, onFailure }).catch(
    (error: unknown) => {
      throw withRestoreHint(error, backup)
    },
  )
}

/**
 * Sends a deploy request without waiting.
 * @param options.isWatched the caller will report the rollout's state to the managers, and other clients wait meanwhile
 */
export async function sendRequest(
  context: CliContext,
  name: string,
  request: StackRequest,
  options: Pick<DeployOptions, 'prune' | 'withRegistryAuth' | 'planId'> &
    Pick<AwaitOptions, 'onFailure'> & { readonly isWatched?: true; readonly checksAddresses?: true },
): Promise<StackDeployed> {
  const body = {
    ...(await deployBody(context, request, options)),
    Watched: options.isWatched,
    CheckAddresses: options.checksAddresses,
    OnFailure: options.onFailure,
  }
  return context.api().json('POST', stackPath(name, 'deploy'), { body, headers: CLIENT_HEADERS })
}

/** The changes that a deployment would make. */
export async function planRequest(
  context: CliContext,
  name: string,
  request: StackRequest,
  { prune, withRegistryAuth = false }: { readonly prune: boolean; readonly withRegistryAuth?: boolean },
): Promise<StackPlan> {
  const body = await deployBody(context, request, { prune, withRegistryAuth })
  return context.api().post(stackPath(name, 'plan'), body)
}

export async function rollbackStack(
  context: CliContext,
  name: string,
  body: StackRollbackRequest,
  options: Pick<DeployOptions, 'wait' | 'quiet'>,
): Promise<void> {
  const before = options.wait ? await stackServices(context, name) : []
  const request = { body, query: { person: await readPerson(context) }, headers: CLIENT_HEADERS }
  const deployed = (await context.api().json('POST', stackPath(name, 'rollback'), request)) as StackDeployed
  printChanges(context, deployed)
  if (body.Revision === undefined) await printRollbackTarget(context, deployed)
  if (!options.wait) return
  const deployment = { stack: name, revision: deployed.Revision, services: serviceNames(deployed), before }
  await watchStack(context, name, deployment, options).catch(async (error: unknown) => {
    throw error instanceof StartFailure ? await withAddressCause(context, deployment, error) : error
  })
}

/** Prints which revision the managers chose to roll back to. The new revision's message names it. */
async function printRollbackTarget(context: CliContext, { Name, Revision }: StackDeployed): Promise<void> {
  const { Revisions } = await context.api().get(stackPath(Name))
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
  await checkVariableSupport(context, request.Services ?? [])
  const auths: Record<string, string> = {}
  for (const { Name = '', TaskTemplate } of withRegistryAuth ? (request.Services ?? []) : []) {
    const credentials = await storedCredentials(context, TaskTemplate?.ContainerSpec?.Image ?? '')
    if (credentials !== undefined) auths[Name] = encodeCredentials(credentials)
  }
  return { ...request, Prune: prune, RegistryAuth: auths, ...(planId === undefined ? {} : { PlanID: planId }) }
}
