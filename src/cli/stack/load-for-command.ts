/** Shared by commands that read stack files: flags, loading, secrets, and messages that point into the files. */
import { relative } from 'node:path'
import type { StackRequest } from '../../api/engine/stack-json.ts'
import { PAUSE_AFTER_LABEL } from '../../api/swarm/labels/update-labels.ts'
import { nameInStack } from '../../api/swarm/stack.ts'
import { SECRET_BYTES_MAX } from '../../api/swarm/validate-blob-spec.ts'
import { hasCode, messageOf, ShoalError } from '../../base/errors.ts'
import { hasRemoteCode } from '../../client/api-client.ts'
import { keyText, placeText } from '../../compose/convert/scope.ts'
import { composeVariables, findComposeFiles } from '../../compose/load/find-files.ts'
import { loadStack, type LoadOptions } from '../../compose/load/load-stack.ts'
import type { StackModel } from '../../compose/model.ts'
import { findIdentities, identitiesIn } from '../../compose/sops/identities.ts'
import { SopsFiles } from '../../compose/sops/sops-files.ts'
import { isStartError, runProgram } from '../../system/run-program.ts'
import { printError, type CliContext, type SopsState } from '../cli-context.ts'
import { count, texts, toggle, unsupported, type FlagValues } from '../command/flag.ts'
import { badUsage } from '../command/parse.ts'

const SECRET_COMMAND_FLAG = {
  'no-secret-commands': toggle("Refuse secrets with x-command, which runs the file's programs on this computer"),
}
/** Maximum output of a secret's command: the size limit of a secret, plus a trailing CRLF. */
const OUTPUT_BYTES_MAX = SECRET_BYTES_MAX + 2

/** Flags of all commands that read stack files. */
export const STACK_FILE_FLAGS = {
  ...unsupported({ 'file/f': 'name the file with -c, as for docker stack deploy' }),
  'compose-file': texts(
    'Path of a Compose file, or - for standard input; several are merged in order (default: compose.yaml)',
    {
      short: 'c',
      value: 'strings',
    },
  ),
  ...SECRET_COMMAND_FLAG,
  'env-file': texts('Read variables for the stack file from this file', { value: 'file' }),
  profile: texts('Also deploy the services of this profile', { value: 'name' }),
}

/** Warnings count as similar if this many final words match; positions, paths and names come earlier. */
const WARNING_SUFFIX_WORDS = 6
/** Maximum number of similar warnings that are printed in full. */
const UNFOLDED_WARNINGS_MAX = 2
const LINES_NAMED_MAX = 8

/** Compose keys by service spec field, for the fields that a deployer may be forbidden to set. */
const COMPOSE_KEYS: Readonly<Record<string, string>> = {
  mounts: 'volumes',
  endpoint: 'ports',
  capabilityAdd: 'cap_add',
  logDriver: 'logging',
  privileges: 'security_opt',
  pidMode: 'pid',
  ipcMode: 'ipc',
  utsMode: 'uts',
  cgroupnsMode: 'cgroup',
  deviceRequests: 'gpus',
  annotations: 'deploy.labels',
  resources: 'deploy.resources',
}
const API_PREFIX = /^Error response from daemon: (rpc error: code = \w+ desc = )?/
/**
 * Matches a service field that a deployer may not set, in the managers' error. The error lists one per line, below a
 * heading.
 */
const REFUSED_FIELD = /(?<=\n)service (\S+): ([a-z]\w*)(?:\.[\w.]+)?(:| needs an admin)/g

export const PAUSE_FLAG = {
  'pause-after': count("Pause each service's update after this many new tasks, until 'service resume'; 0 for no pause"),
}

/**
 * Loads the stack files of the flags. Prints warnings to standard error.
 * @throws ShoalError `bad-stack-file` with all faults; `bad-flag` without a file
 */
export async function loadForCommand(
  context: CliContext,
  flags: FlagValues<typeof STACK_FILE_FLAGS>,
  options: Pick<LoadOptions, 'keepsVariables' | 'omitsData'> = {},
): Promise<StackModel> {
  const sops = sopsFilesOf(context)
  const files = await sops.run(() => stackFiles(context, flags))
  if (flags['compose-file'].length === 0) printError(context, `Using ${files.join(' and ')}`)
  const model = await loadStack({
    files,
    folder: process.cwd(),
    environment: context.environment,
    sops,
    ...options,
    ...secretCommands(context, flags),
    ...(files.includes('-') ? { stdin: await readStdin(context) } : {}),
    onOmitted: ({ kind, name }) => {
      if (kind === 'profile' && 'prune' in flags && flags.prune === true)
        throw badUsage(`no service has the profile "${name}", and --prune would remove those of the other profiles`)
    },
    ...(flags['env-file'].length === 0 ? {} : { envFiles: flags['env-file'] }),
    ...(flags.profile.length === 0 ? {} : { profiles: flags.profile }),
  })
  for (const warning of model.warnings) printError(context, warning)
  return model
}

/**
 * The Compose files named by the flags, or else those that Compose would find.
 * @throws ShoalError `bad-flag` without any
 */
export function stackFiles(context: CliContext, flags: FlagValues<typeof STACK_FILE_FLAGS>): readonly string[] {
  if (flags['compose-file'].length > 0) return flags['compose-file'].flatMap(file => file.split(','))
  const here = process.cwd()
  const { files } = findComposeFiles(
    here,
    composeVariables(
      here,
      context.environment,
      flags['env-file'].length > 0 ? flags['env-file'] : undefined,
      sopsFilesOf(context),
    ),
  )
  if (files.length > 0) return files.map(file => relative(here, file))
  const message = 'a stack file is required: use --compose-file (-c), since there is no compose.yaml here'
  throw new ShoalError('invalid-argument', 'bad-flag', message)
}

export async function readStdin(context: CliContext): Promise<Uint8Array> {
  const chunks: Buffer[] = []
  for await (const chunk of context.stdin) chunks.push(Buffer.from(chunk as Buffer))
  return Buffer.concat(chunks)
}

/** The SOPS decrypter, shared by all loads of a command because SOPS_AGE_KEY_CMD may prompt for a password. */
export function sopsFilesOf(context: CliContext): SopsFiles {
  const state: SopsState = context.sops ?? { values: new Set() }
  const find = async () =>
    state.ageKey === undefined
      ? findIdentities(context.environment, async words => runForSecret(context, words, process.cwd()))
      : identitiesIn(state.ageKey, 'SHOAL_AGE_KEY')
  return (state.files ??= new SopsFiles(find, state.values))
}

/** Lets the loader run `x-command` of secrets, unless the flag forbids it. */
export function secretCommands(
  context: CliContext,
  flags: FlagValues<typeof SECRET_COMMAND_FLAG>,
): Pick<LoadOptions, 'runCommand'> {
  return flags['no-secret-commands']
    ? {}
    : { runCommand: async (words, folder) => runForSecret(context, words, folder) }
}

/** @throws ShoalError `secret-command-failed` */
async function runForSecret(context: CliContext, words: readonly string[], folder: string): Promise<Uint8Array> {
  const [program = ''] = words
  const failure = (text: string): Error => new ShoalError('failed-precondition', 'secret-command-failed', text)
  // Print only the program's name, because its arguments may contain interpolated tokens.
  printError(context, `Running ${program} for a secret`)
  // On a terminal the command inherits stdin and stderr, because a password manager may prompt for its password.
  const isInteractive = context.stdin.isTTY === true
  const { status, endedBy, stdout, stderr } = await runProgram(words, {
    folder,
    environment: context.environment,
    signal: context.signal,
    stdio: isInteractive ? ['inherit', 'pipe', 'inherit'] : ['ignore', 'pipe', 'pipe'],
    stdoutBytesMax: OUTPUT_BYTES_MAX,
    stdoutEncoding: 'latin1',
  }).catch((error: unknown) => {
    if (!isStartError(error)) throw error
    const shell = process.platform === 'win32' ? 'cmd /c …' : "sh -c '…'"
    throw failure(`cannot start ${program} (${messageOf(error)}); if it needs a shell, write ${shell}`)
  })
  // Oversized output is returned whatever the exit status, so that the loader can report the size limit.
  if (status === 0 || stdout.length > OUTPUT_BYTES_MAX) return Buffer.from(stdout, 'latin1')
  const end = endedBy === undefined ? `ended with status ${status}` : `was ended by ${endedBy}`
  throw failure(`${program} ${end}${stderr === '' ? '' : `: ${stderr}`}`)
}

/** Prints warnings about stack files. Similar warnings are folded into one line, so that they do not bury the rest. */
export function printWarnings(context: CliContext, warnings: readonly string[]): void {
  for (const line of foldWarnings(warnings)) printError(context, line)
}

export function foldWarnings(warnings: readonly string[]): readonly string[] {
  const kinds = new Map<string, string[]>()
  for (const warning of warnings) {
    const ending =
      lineNumberOf(warning) === undefined ? warning : warning.split(' ').slice(-WARNING_SUFFIX_WORDS).join(' ')
    const known = kinds.get(ending) ?? []
    known.push(warning)
    kinds.set(ending, known)
  }
  return [...kinds.values()].flatMap(([first = '', ...others]) => {
    if (others.length < UNFOLDED_WARNINGS_MAX) return [first, ...others]
    const lines = [...new Set(others.map(lineNumberOf))]
    const named = lines.slice(0, LINES_NAMED_MAX).join(', ') + (lines.length > LINES_NAMED_MAX ? ', …' : '')
    return `${first} (and ${others.length} more like it, in ${lines.length === 1 ? 'line' : 'lines'} ${named})`
  })
}

function lineNumberOf(warning: string): string | undefined {
  return /^.*?:(\d+):\d+: /.exec(warning)?.[1]
}

/** Rewrites a permission error of the deployer role to name Compose keys and lines instead of API fields. */
export function withFilePositions(error: unknown, stack: string, model: Pick<StackModel, 'placeOf'>): unknown {
  if (!(error instanceof ShoalError) || !hasRemoteCode(error, 'out-of-scope')) return error
  const message = messageOf(error).replace(REFUSED_FIELD, (line, service: string, field: string, rest: string) => {
    const key = COMPOSE_KEYS[field] ?? field.replace(/[A-Z]/g, letter => `_${letter.toLowerCase()}`)
    const path = ['services', service.slice(stack.length + 1), ...key.split('.')]
    const detail = rest === ':' || !line.includes('.') ? rest : `: ${line.slice(line.indexOf(field))}`
    return `${placeText(model, path)}${keyText(path)}${detail}`
  })
  return new ShoalError(error.kind, error.code, message, { cause: error })
}

/** Like withFilePositions(), but for any API error. Also strips the Engine API's error prefixes. */
export function toComposeError(
  error: unknown,
  stack: string,
  model: Pick<StackModel, 'placeOf' | 'services'>,
): unknown {
  if (!hasCode(error, 'api-error') || !(error instanceof ShoalError)) return error
  const plain = new ShoalError(error.kind, error.code, error.message.replace(API_PREFIX, ''), { cause: error })
  const message = messageOf(withFilePositions(plain, stack, model)).replace(
    /^service (\S+): /gm,
    (line, name: string) => {
      const path = ['services', nameInStack(stack, name)]
      return Object.hasOwn(model.services, path[1] ?? '') ? `${placeText(model, path)}${keyText(path)}: ` : line
    },
  )
  return new ShoalError(error.kind, error.code, message, { cause: error })
}

/** Applies `--pause-after` by overriding the label of each service. Skips jobs, which have no rolling updates. */
export function withPauseAfter<Request extends StackRequest>(request: Request, tasks: number | undefined): Request {
  if (tasks === undefined) return request
  const Services = (request.Services ?? []).map(spec =>
    spec.Mode?.ReplicatedJob != null || spec.Mode?.GlobalJob != null
      ? spec
      : { ...spec, Labels: { ...spec.Labels, [PAUSE_AFTER_LABEL]: String(tasks) } },
  )
  return { ...request, Services }
}
