/** The stack of the current folder, as `shoal up` names it. */
import type { Service } from '../../../api/engine/swarm-json.ts'
import { nameInStack } from '../../../api/swarm/stack.ts'
import { ShoalError } from '../../../base/errors.ts'
import type { LoadOptions } from '../../../compose/load/load-stack.ts'
import type { StackModel } from '../../../compose/model.ts'
import type { CliContext } from '../../cli-context.ts'
import { text, texts, unsupported, type FlagValues } from '../../command/flag.ts'
import { readRevisions } from '../../stack/read-revisions.ts'
import { stackServices, nameInFile } from '../../stack/stack-services.ts'
import { printWarnings, sopsFilesOf } from '../../stack/load-for-command.ts'
import { otherProjectRisks, readOrigin } from '../../up/check-plan.ts'
import { COMPOSE_FLAGS } from '../../up/compose-flags.ts'
import { unsupportedWarnings, type ComposeSettings } from '../../up/compose-settings.ts'
import { openCluster } from '../../up/connection.ts'
import { PulledServices } from '../../up/pulled-services.ts'
import { findSource, loadWithNamedServices, loadOptionsOf } from '../../up/source.ts'

/** Flags that select the stack. As in Compose, `-f` and `-p` go before the command: `logs -f` means --follow. */
export const FOLDER_FLAGS = {
  ...COMPOSE_FLAGS,
  ...unsupported({ 'dry-run': 'only shoal up --dry-run shows a plan' }),
  'env-file': texts('Read variables for the Compose file from this file', { value: 'file' }),
  file: texts("Compose file; several are merged in order ('-f' before the command)", { value: 'file' }),
  profile: texts('Also use the services of this profile', { value: 'name' }),
  'project-name': text("Name of the stack ('-p' before the command)", { value: 'name' }),
}
export type FolderFlags = FlagValues<typeof FOLDER_FLAGS>

export interface FolderStack extends Disposable {
  /** A context that is connected to the stack's cluster. */
  readonly context: CliContext
  readonly stack: string
  readonly services: readonly Service[]
  /** The loaded Compose files. Undefined if none was read, because --project-name gave the stack's name. */
  readonly project: LoadedFolder | undefined
  /** The services for which `compose pull` or `compose build` has found an image that is not deployed yet. */
  readonly pulled: PulledServices
}

interface LoadedFolder {
  readonly stack: string
  readonly model: StackModel
  /** The folder of the first file. */
  readonly folder: string
  /** The services of inactive profiles, which the model lacks. */
  readonly inactive: readonly string[]
  readonly settings: ComposeSettings
}

/**
 * Loads the Compose files. By default it omits the values of secrets, so that the commands that produce them do not
 * run.
 * @param services these are loaded whatever their profile
 */
export async function loadFolder(
  context: CliContext,
  flags: FolderFlags,
  { services = [], ...overrides }: Partial<LoadOptions> & { readonly services?: readonly string[] } = {},
): Promise<LoadedFolder> {
  const sourceOptions = {
    files: flags.file,
    envFiles: flags['env-file'],
    sops: sopsFilesOf(context),
    projectDirectory: flags['project-directory'],
  }
  const source = await sourceOptions.sops.run(() => findSource(process.cwd(), context.environment, sourceOptions))
  const { settings, ...options } = await loadOptionsOf(context, source, {
    ...sourceOptions,
    profiles: flags.profile,
    name: flags['project-name'],
  })
  const [inactive, usedVariables] = [new Set<string>(), new Set<string>()]
  const loaded = await loadWithNamedServices(
    {
      ...options,
      omitsData: true,
      ...overrides,
      onVariable: name => usedVariables.add(name),
      onOmitted: ({ kind, name }) => kind === 'service' && inactive.add(name),
    },
    services,
  )
  printWarnings(context, unsupportedWarnings(settings, usedVariables))
  return { ...loaded, folder: source.folder, inactive: [...inactive], settings }
}

/**
 * Connects to the cluster and lists the stack's services. With --project-name, no Compose file is read.
 * @param readsNamedFiles read the files of `-f` even with --project-name
 * @param alongside starts requests that share the round trip of that list
 */
export async function openFolderStack(
  given: CliContext,
  flags: FolderFlags,
  {
    readsNamedFiles = false,
    alongside,
  }: { readonly readsNamedFiles?: boolean; readonly alongside?: (context: CliContext, stack: string) => void } = {},
): Promise<FolderStack> {
  const readsFiles = flags['project-name'] === undefined || (readsNamedFiles && flags.file.length > 0)
  const project = readsFiles ? await loadFolder(given, flags).catch(withNameHint) : undefined
  const stack = project?.stack ?? flags['project-name'] ?? ''
  const cluster = await openCluster(given)
  const close = (): void => cluster[Symbol.dispose]()
  try {
    alongside?.(cluster.context, stack)
    return {
      context: cluster.context,
      stack,
      project,
      pulled: new PulledServices(cluster),
      services: await stackServices(cluster.context, stack),
      [Symbol.dispose]: close,
    }
  } catch (error) {
    close()
    throw error
  }
}

function withNameHint(error: unknown): never {
  if (!(error instanceof ShoalError) || error.code !== 'bad-stack-file') throw error
  const message = `${error.message}\nWith the name of the stack no file is read: shoal compose -p NAME …`
  throw new ShoalError(error.kind, error.code, message, { cause: error })
}

/**
 * @param given service names, with or without the stack's prefix; an empty list selects all
 * @throws ShoalError `no-such-stack`, `no-such-service`
 */
export function servicesNamed({ stack, services }: FolderStack, given: readonly string[]): readonly Service[] {
  if (services.length === 0)
    throw new ShoalError('not-found', 'no-such-stack', `the stack ${stack} is not deployed; shoal up deploys it`)
  const deployed = services.map(service => nameInFile(stack, service))
  const names = given.map(name => (deployed.includes(name) ? name : nameInStack(stack, name)))
  const unknown = names.find(name => !deployed.includes(name))
  if (unknown !== undefined)
    throw new ShoalError(
      'not-found',
      'no-such-service',
      `the stack ${stack} has no service "${unknown}", only ${deployed.toSorted().join(', ')}. If the file has it, ` +
        `deploy it first: shoal up ${unknown}`,
    )
  return services.filter(service => names.length === 0 || names.includes(nameInFile(stack, service)))
}

export function serviceNamed(folder: FolderStack, name: string): Service {
  return servicesNamed(folder, [name])[0] as Service
}

/** Throws if the stack seems to be another project's. Stacks are named after folders, whose names can collide. */
export async function refuseOtherProject(
  { context, stack, services, project }: FolderStack,
  commandLine: string,
): Promise<void> {
  if (project === undefined || services.length === 0) return
  const [[last], origin] = await Promise.all([
    readRevisions(context, stack),
    readOrigin(context, project.folder, new Map()),
  ])
  const names = [...Object.keys(project.model.services), ...project.inactive]
  const sharesService = services.some(service => names.includes(nameInFile(stack, service)))
  if (sharesService && otherProjectRisks(stack, last?.Origin, origin).length === 0) return
  const why = sharesService ? 'was deployed from another repository or folder' : "has none of this file's services"
  throw new ShoalError(
    'failed-precondition',
    'not-confirmed',
    `nothing was ${/^(down|rm)/.test(commandLine) ? 'removed' : 'stopped'}: the stack ${stack} ${why}. ` +
      `To go on anyway: shoal compose -p ${stack} ${commandLine}`,
  )
}
