import { relative } from 'node:path'
import type { SystemInfo } from '../../../api/engine/engine-json.ts'
import type { HttpIngress } from '../../../features/ingress/model.ts'
import type { StackCommit, StackRequest } from '../../../api/engine/stack-json.ts'
import type { Service } from '../../../api/engine/swarm-json.ts'
import { abortable } from '../../../base/async/abort.ts'
import type { LoadOptions } from '../../../compose/load/load-stack.ts'
import type { Project } from '../../../compose/project/adapt-project.ts'
import { clusterKey } from '../../../compose/project/cluster-names.ts'
import { print, printError, type CliContext } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { badUsage } from '../../command/parse.ts'
import { warnIfFollowed } from '../../../features/git-sync/cli/follow-api.ts'
import { needStacks, stackServices } from '../../stack/deploy/stack-services.ts'
import { withImageNames } from '../../stack/name-images.ts'
import { withPauseAfter } from '../../stack/pause-after.ts'
import { loadMaybePreview } from '../../../features/previews/cli/load-preview.ts'
import { readPreviewFlags } from '../../../features/previews/cli/preview-flags.ts'
import { printWarnings } from '../../stack/print-warnings.ts'
import { readProject } from '../../stack/project/read-project.ts'
import { secretCommands } from '../../stack/project/secret-commands.ts'
import { inFileWords } from '../../stack/refusal-places.ts'
import { sopsFilesOf } from '../../stack/sops-files.ts'
import { authorityLabels } from '../../swarm/http-settings.ts'
import { hostOf, tellAddresses } from '../../up/addresses.ts'
import { tellUnnamedVolumes, withConflictRemedy } from '../../up/check-plan.ts'
import { changedContext, openCluster, type Cluster } from '../../up/choose-cluster.ts'
import { readDeployedFacts } from '../../up/deployed-facts.ts'
import { findSource, type Source } from '../../up/find-source.ts'
import { withHostNames } from '../../up/host-names.ts'
import { awaitCertificates, prepareIngress, readIngress, withoutRoutes } from '../../up/ingress.ts'
import { stateText } from '../../up/last-word.ts'
import { loadOptionsOf } from '../../up/load-source.ts'
import { makeRequest } from '../../up/make-request.ts'
import { readOrigin } from '../../up/origin.ts'
import { connectionLost, isOutage, reconnecting } from '../../up/reconnect.ts'
import { rollOut, type Outcome } from '../../up/roll-out.ts'
import { loadNamed, selectServices } from '../../up/select-services.ts'
import { readState, type StackState } from '../../up/stack-state.ts'
import { UP_FLAGS, type UpFlags, type UpOptions } from './up-flags.ts'

const EXIT_CHANGES = 2

/** The cluster before the build. */
interface Facts extends StackState {
  readonly ingress: HttpIngress
  readonly info: SystemInfo
}

/** What differs if the folder is a checkout of a followed stack. */
export interface Checkout {
  readonly commit: StackCommit
  /** The files read these, and not the command's own. */
  readonly variables: CliContext['environment']
  /** Runs before the builds, and its result after them. Either may end the deployment by an error. */
  readonly check: (project: Project) => Promise<(built: StackRequest) => void>
}

export const UP = command({
  usage: '[OPTIONS] [SERVICE...]',
  words: [0],
  flags: UP_FLAGS,
  run: async (given, { flags: written, words: services }) => {
    const flags = { ...written, detach: written.detach && !written.wait, services }
    if (services.length > 0 && (flags.prune || flags['remove-orphans'] || flags.preview !== undefined))
      throw badUsage('--prune and --preview deploy the whole file: name no services')
    if (!flags.build) throw badUsage('--build=false is not possible: shoal stack deploy uses existing images')
    if (flags['acme-directory'] !== undefined) authorityLabels(flags['acme-directory'])
    if (readPreviewFlags(flags) !== undefined && flags.push)
      throw badUsage("--push: a preview's images stay in the cluster")
    const files = [...flags.file, ...flags['compose-file']]
    const named = { files, envFiles: flags['env-file'], sops: sopsFilesOf(given) }
    const source = await named.sops.run(() => findSource(process.cwd(), given.environment, named))
    using cluster = await openCluster(given)
    // Alone, since further connections share the login of the first.
    await abortable(needStacks(cluster.context), given.signal)
    try {
      await abortable(up(cluster, source, flags), given.signal)
    } catch (error) {
      if (given.signal.aborted)
        printError(
          given,
          '\nInterrupted. The cluster goes on with what it has received; run the command again to finish.',
        )
      throw isOutage(error) ? connectionLost(error) : error
    }
  },
})

export async function up(cluster: Cluster, source: Source, flags: UpOptions, checkout?: Checkout): Promise<Outcome> {
  const { context } = cluster
  const loading = checkout === undefined ? context : changedContext(context, { environment: checkout.variables })
  const { stack, model, start, variables } = await load(loading, source, flags)
  const from = source.files.map(file => (file === '-' ? 'standard input' : relative(process.cwd(), file))).join(' and ')
  print(context, `Deploying ${from} as the stack ${stack} to ${cluster.title}`)
  printWarnings(context, [...source.warnings, ...model.warnings])
  const selected = selectServices(model, flags.services, { withDependencies: !flags['no-deps'] })
  const isPreview = flags.preview !== undefined
  const mayBind = !isPreview && checkout === undefined
  const [project, origin, ingress, info] = await reconnecting(context, async () =>
    Promise.all([
      readDeployedFacts(context, stack, model, start.services).then(async facts =>
        readProject(context, stack, withImageNames(stack, model), { ...source, ...facts, mayBind }),
      ),
      checkout === undefined ? readOrigin(context, source.folder, variables) : undefined,
      readIngress(context),
      context.api().get<SystemInfo>('/info'),
      checkout === undefined && !isPreview ? warnIfFollowed(context, stack) : undefined,
    ]),
  )
  const checkBuilt = await checkout?.check(project)
  const mayAsk = !flags.yes && !isPreview
  await prepareIngress(context, model, ingress, {
    authority: flags['acme-directory'],
    mayAsk,
    isDryRun: flags['dry-run'],
  })
  const common = { quiet: flags.quiet, withRegistryAuth: flags['with-registry-auth'] }
  const made = await makeRequest(context, project, start.services, {
    ...common,
    noCache: flags['no-cache'],
    pull: flags.pull,
    push: flags.push && !flags['dry-run'],
    publishesExposed: source.isDockerfile && !isPreview,
    recreates: key =>
      flags['force-recreate'] &&
      (flags.services.length === 0 || flags.services.some(name => clusterKey(stack, name) === key)),
  })
  checkBuilt?.(made)
  const unselected = Object.keys(model.services).flatMap(name =>
    selected.has(name) ? [] : `${stack}_${clusterKey(stack, name)}`,
  )
  const Services = made.Services?.filter(({ Name = '' }) => !unselected.includes(Name)).map(spec =>
    flags['dry-run'] && !ingress.IsOn ? withoutRoutes(spec) : spec,
  )
  const request = {
    ...withPauseAfter({ ...made, Services }, flags['pause-after']),
    ...(checkout && { Commit: checkout.commit }),
    ...(origin && { Origin: origin }),
  }
  const outcome = await rollOut(context, project, request, start, {
    ...common,
    unselected,
    variables,
    showsValues: flags['show-values'],
    prune: flags.prune || flags['remove-orphans'] || isPreview,
    isAgreed: flags.yes || isPreview,
    mayDowngrade: flags.pull,
    isDryRun: flags['dry-run'],
    wait: !flags.detach,
    rollback: !flags['no-rollback'],
  }).catch((error: unknown) => {
    throw inFileWords(withConflictRemedy(error, stack), stack, project.model)
  })
  if (!flags['dry-run']) await tellOutcome(cluster, stack, outcome, { ...start, ingress, info }, flags)
  else if (outcome.hasChanges) context.setExitCode(EXIT_CHANGES)
  else print(context, `No changes to the stack ${stack}`)
  return outcome
}

/** The stack is read before anything is built, so that what others deploy meanwhile is noticed. */
async function load(context: CliContext, source: Source, flags: UpOptions) {
  const options = await loadOptionsOf(context, source, {
    ...secretCommands(context, flags),
    envFiles: flags['env-file'],
    profiles: flags.profile,
    name: flags['project-name'],
  })
  const variables = new Map<string, boolean | undefined>()
  const states = new Map<string, StackState>()
  const stateOf = async (stack: string): Promise<StackState> => {
    const state = states.get(stack) ?? (await reconnecting(context, async () => readState(context, stack)))
    states.set(stack, state)
    return state
  }
  const loadWith = async (adjust: (options: LoadOptions) => LoadOptions) => {
    const onVariable = (name: string, value: string | undefined): void => {
      // An included file has variables of its own. A value in any of the files counts.
      variables.set(name, variables.get(name) || (value === undefined ? variables.get(name) : value !== ''))
    }
    const { stack, model } = await loadNamed({ ...adjust(options), onVariable }, flags.services)
    return { stack, model: withHostNames(model, flags.host, { stack, running: (await stateOf(stack)).services }) }
  }
  const { stack, model } = await loadMaybePreview(context, flags, loadWith, { isDryRun: flags['dry-run'] })
  return { stack, model, variables, start: await stateOf(stack) }
}

async function tellOutcome(
  cluster: Cluster,
  stack: string,
  outcome: Outcome,
  start: Facts,
  flags: UpFlags,
): Promise<void> {
  const { context, endpoint, unselected } = cluster
  const [services, ingress] =
    outcome.isIdle && flags['acme-directory'] === undefined && start.services.every(isSteady)
      ? [start.services, start.ingress]
      : await reconnecting(context, async () =>
          Promise.all([
            stackServices(context, stack),
            flags.detach ? readIngress(context) : awaitCertificates(context, outcome.services),
          ]),
        )
  const isNew = ({ ID, Version }: Service): boolean =>
    !start.services.some(old => old.ID === ID && old.Version?.Index === Version?.Index)
  if (!flags.detach) await reconnecting(context, async () => tellUnnamedVolumes(context, services.filter(isNew)))
  const servers = [
    ...ingress.Routes.map(route => route.Service),
    ...services.flatMap(({ Spec }) => (Spec?.EndpointSpec?.Ports?.length ? (Spec.Name ?? '') : [])),
  ]
  const { text, isDown } = stateText(outcome, services, { hasWaited: !flags.detach, servers })
  print(context, `${stack} ${text} (revision ${outcome.revision})`)
  if (isDown && !flags.detach) context.setExitCode(1)
  tellAddresses(context, services, ingress, hostOf(endpoint, start.info.Swarm?.NodeAddr ?? ''))
  if (unselected !== undefined && outcome.hasChanges)
    printError(context, `To send all other commands to this cluster too: shoal context use ${unselected}`)
}

/** Whether waiting for a service changes nothing, so that it need not be read again. */
function isSteady({ ServiceStatus: tasks, UpdateStatus: update }: Service): boolean {
  return tasks?.RunningTasks === tasks?.DesiredTasks && (update?.State ?? 'completed').endsWith('completed')
}
