/** The stack of the current folder, as `shoal up` names it. */
import type { Service } from '../../../api/engine/swarm-json.ts'
import { ShoalError } from '../../../base/errors.ts'
import type { StackModel } from '../../../compose/model.ts'
import type { CliContext } from '../../cli-context.ts'
import { text, texts, type FlagValues } from '../../command/flag.ts'
import { stackServices, nameInFile } from '../../stack/stack-services.ts'
import { printWarnings, sopsFilesOf } from '../../stack/load-for-command.ts'
import { unsupportedWarnings, type ComposeSettings } from '../../up/compose-settings.ts'
import { openCluster } from '../../up/connection.ts'
import { findSource, loadOptionsOf, loadSource } from '../../up/source.ts'

/** Their short forms `-f` and `-p` go before the command, as with Compose, where `logs -f` follows. */
export const FOLDER_FLAGS = {
  'env-file': texts('Read variables for the Compose file from this file', { value: 'file' }),
  file: texts("Compose file; several are merged in order ('-f' before the command)", { value: 'file' }),
  profile: texts('Also use the services of this profile', { value: 'name' }),
  'project-name': text("Name of the stack ('-p' before the command)", { value: 'name' }),
}
export type FolderFlags = FlagValues<typeof FOLDER_FLAGS>

export interface FolderStack extends Disposable {
  /** Talks to the stack's cluster. */
  readonly context: CliContext
  readonly stack: string
  readonly services: readonly Service[]
  /** Undefined if the stack was named, so that no file was read. */
  readonly project: LoadedFolder | undefined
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

/** Reads the files without the data of their secrets, so it runs no command of theirs. */
export async function loadFolder(context: CliContext, flags: FolderFlags): Promise<LoadedFolder> {
  const named = { files: flags.file, envFiles: flags['env-file'], sops: sopsFilesOf(context) }
  const source = await named.sops.run(() => findSource(process.cwd(), context.environment, named))
  const { settings, ...options } = await loadOptionsOf(context, source, {
    ...named,
    profiles: flags.profile,
    name: flags['project-name'],
  })
  const [inactive, used] = [new Set<string>(), new Set<string>()]
  const loaded = await loadSource({
    ...options,
    omitsData: true,
    onVariable: name => used.add(name),
    onOmitted: ({ kind, name }) => kind === 'service' && inactive.add(name),
  })
  printWarnings(context, unsupportedWarnings(settings, used))
  return { ...loaded, folder: source.folder, inactive: [...inactive], settings }
}

/** With a project name, no file is needed. @param readsNamedFiles those of `-f` are read nevertheless */
export async function openFolderStack(
  given: CliContext,
  flags: FolderFlags,
  { readsNamedFiles = false } = {},
): Promise<FolderStack> {
  const readsFiles = flags['project-name'] === undefined || (readsNamedFiles && flags.file.length > 0)
  const project = readsFiles ? await loadFolder(given, flags).catch(withNameHint) : undefined
  const stack = project?.stack ?? flags['project-name'] ?? ''
  const cluster = await openCluster(given)
  const close = (): void => cluster[Symbol.dispose]()
  try {
    return {
      context: cluster.context,
      stack,
      project,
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

/** @param names as the file has them; none stands for all @throws ShoalError `no-such-stack`, `no-such-service` */
export function servicesNamed({ stack, services }: FolderStack, names: readonly string[]): readonly Service[] {
  if (services.length === 0)
    throw new ShoalError('not-found', 'no-such-stack', `the stack ${stack} is not deployed; shoal up deploys it`)
  const deployed = services.map(service => nameInFile(stack, service))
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
