import { chmod, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { BuildMessage, BuildRequest } from '../../../src/api/engine/build-request.ts'
import type { ContainerConfig, Mount } from '../../../src/api/engine/engine-json.ts'
import { ShoalError } from '../../../src/base/errors.ts'
import { ConfinedRoot } from '../../engine/files/confined-root.ts'
import type { MappedFolders } from '../../engine/files/mapped-folders.ts'
import type { Layer } from '../../engine/image/layer-store.ts'
import { directoriesOf, type BuildSession } from '../build-session.ts'
import type { Scope } from '../interpreter/operation.ts'
import type { Instruction } from '../../dockerfile/instruction.ts'
import { commandWords, shellOf, type StageConfig } from '../../dockerfile/metadata.ts'
import type { Heredoc } from '../../dockerfile/parse-dockerfile.ts'
import type { RunMount } from './mount-option.ts'
import type { PreparedMounts } from './run-mounts.ts'
import { prepareMounts, removeMountPoints } from './run-mounts.ts'
import { splitFrames } from './split-frames.ts'
import { changesOf, StepRoot, takeLayer } from '../step-root.ts'

type RunInstruction = Extract<Instruction, { readonly kind: 'run' }>

/** A RUN command exited with a status other than 0. */
export class CommandFailed extends ShoalError {
  readonly command: readonly string[]
  readonly exitCode: number
  constructor(command: readonly string[], exitCode: number) {
    super(
      'failed-precondition',
      'command-failed',
      `The command '${command.join(' ')}' returned a non-zero code: ${exitCode}`,
    )
    this.command = command
    this.exitCode = exitCode
  }
}

export interface RunPlan {
  readonly command: readonly string[]
  readonly env: readonly string[]
  /** Text of the step in the classic builder's history; part of the cache key. */
  readonly createdBy: string
  /** The same in BuildKit's history, which has no options. */
  readonly history: string
  /** A here-document that begins with "#!". */
  readonly script: Heredoc | undefined
}

/** What a RUN step starts from. */
export interface RunStage extends StageConfig {
  /** Ids of layers, bottom first. */
  readonly layers: readonly string[]
  /** Image of these layers, when there is one; else ''. */
  readonly imageId: string
}

/** Entitlement that lets steps run privileged. */
const INSECURE = 'security.insecure'

/** Path of the script inside the step's container. */
function scriptPath(document: Heredoc): string {
  return `/dev/pipes/${document.name}`
}

/** Plans a RUN step. Build arguments precede the command in its history entry, because they affect the result. */
export function planRun(
  instruction: RunInstruction,
  stage: StageConfig,
  session: Pick<Scope, 'args'> & Partial<Pick<Scope, 'request'>>,
): RunPlan {
  // Also for a step whose result is in the cache.
  if (instruction.security === 'insecure') checkInsecure(instruction, session.request)
  const { env, history } = session.args.forRun(stage.config)
  const command = withDocuments(instruction, stage)
  const script = instruction.heredocs.find(document => command[0] === scriptPath(document))
  const options = [
    ...instruction.mounts.map(mount => `--mount=${mount}`),
    ...(instruction.network === undefined ? [] : [`--network=${instruction.network}`]),
    ...(instruction.security === 'sandbox' ? [] : [`--security=${instruction.security}`]),
  ]
  return {
    command,
    env,
    history: [...history, ...command.map(word => withoutLastNewline(word, instruction.heredocs))].join(' '),
    createdBy: [...history, ...options, ...command, ...(script === undefined ? [] : [script.content])].join(' '),
    script,
  }
}

/** BuildKit ends a command with the name of its last here-document. */
function withoutLastNewline(word: string, heredocs: readonly Heredoc[]): string {
  return heredocs.length > 0 && word.endsWith(`\n${heredocs.at(-1)?.name ?? ''}\n`) ? word.slice(0, -1) : word
}

/**
 * Runs the command in a container of its own.
 * @param openRoot opens the context, a stage or an image for RUN --mount=type=bind
 * @returns the layer with its changes
 */
export async function* runStep(
  instruction: RunInstruction,
  plan: RunPlan,
  wanted: readonly RunMount[],
  stage: RunStage,
  session: BuildSession,
  openRoot: (from: string | undefined) => Promise<StepRoot>,
): AsyncGenerator<BuildMessage, Layer | undefined> {
  const { parts, request } = session
  if (stage.layers.length === 0)
    throw new ShoalError(
      'invalid-argument',
      'no-file-system',
      `dockerfile line ${instruction.line}: RUN needs a file system; copy one into the image before it, or use ` +
        'another base than scratch',
    )
  await using mounts = await prepareMounts(wanted, {
    caches: session.caches,
    cacheNamespace: request.buildArgs['BUILDKIT_CACHE_MOUNT_NS'] ?? '',
    openAgent: request.openAgent,
    mounts: parts.kernel.mounts,
    secretsDirectory: join(parts.root, 'secrets', `${session.token}-${session.next()}`),
    readSecret: async id => request.secrets.get(id) ?? (await request.readSecret?.(id)),
    openRoot,
    mapped: parts.mapped,
  })
  const scripts =
    plan.script === undefined
      ? []
      : [await scriptMount(plan.script, join(session.scratch, `script-${session.next()}`), parts.mapped)]
  const { Id: id } = await parts.containers.create({
    name: `${session.token}-${session.next()}`,
    ...(stage.imageId === '' ? { layers: stage.layers } : {}),
    secretEnv: mounts.env,
    config: {
      ...containerConfig(plan, stage, mounts),
      Hostname: request.buildArgs['BUILDKIT_SANDBOX_HOSTNAME'] ?? '',
    },
    hostConfig: {
      ...request.hostConfig,
      LogConfig: { Type: 'none', Config: {} },
      Mounts: [...mounts.mounts, ...scripts],
      ...(instruction.network === undefined ? {} : { NetworkMode: networkMode(instruction, request) }),
      ...(instruction.security === 'insecure' ? { Privileged: true } : {}),
    },
  })
  const remove = async (): Promise<BuildMessage> => {
    await parts.containers.remove(id, { force: true, volumes: true })
    return { stream: ` ---> Removed intermediate container ${id.slice(0, 12)}\n` }
  }
  let isLeftover = true
  try {
    yield { stream: ` ---> Running in ${id.slice(0, 12)}\n` }
    const exitCode = yield* runToEnd(id, session)
    if (exitCode !== 0) throw new CommandFailed(plan.command, exitCode)
    const layer = await layerOf(id, stage, mounts, session)
    isLeftover = false
    if (request.removeContainers) yield await remove()
    return layer
  } catch (error) {
    if (session.signal.aborted) throw error
    // Docker keeps the container of a failed step for debugging.
    isLeftover = false
    if (request.alwaysRemoveContainers) yield await remove()
    throw error
  } finally {
    // The client disconnected. Yields no message, since a generator that is being closed must not.
    if (isLeftover) await remove()
  }
}

async function* runToEnd(id: string, { parts, signal }: BuildSession): AsyncGenerator<BuildMessage, number> {
  const { containers } = parts
  const { stream } = await containers.attach(id, {
    stdin: false,
    stdout: true,
    stderr: true,
    logs: false,
    stream: true,
  })
  // If the removal fails, builder.restore() removes the container at the daemon's next start.
  const kill = (): void => {
    containers.remove(id, { force: true, volumes: true }).catch(() => undefined)
    stream.destroy()
  }
  try {
    const { result } = await containers.wait(id, 'next-exit', signal)
    result.catch(() => undefined)
    signal.throwIfAborted()
    signal.addEventListener('abort', kill)
    await containers.start(id)
    for await (const { isError, text } of splitFrames(stream))
      yield { stream: isError ? `\u001b[91m${text}\u001b[0m` : text }
    signal.throwIfAborted()
    return (await result).StatusCode ?? 0
  } finally {
    signal.removeEventListener('abort', kill)
    stream.destroy()
  }
}

/** Makes a layer of the container's changes by moving them. They are copied only if the container is kept. */
async function layerOf(
  id: string,
  stage: Pick<RunStage, 'layers'>,
  { mounts }: PreparedMounts,
  { parts, request }: BuildSession,
): Promise<Layer | undefined> {
  const { snapshotter, store } = parts
  const upper = changesOf(snapshotter, id)
  const below = directoriesOf(store, stage.layers)
  await removeMountPoints(
    upper,
    below,
    mounts.map(mount => mount.Target ?? ''),
  )
  {
    await using root = await ConfinedRoot.open(upper, { writable: false })
    if ((await store.layers.trees.changes(root, below)).length === 0) return undefined
  }
  return takeLayer(upper, store.layers, { copies: !request.removeContainers })
}

function containerConfig(plan: RunPlan, stage: RunStage, mounts: PreparedMounts): ContainerConfig {
  const { User, WorkingDir, Labels, Volumes } = stage.config
  return {
    Image: stage.imageId,
    Cmd: plan.command,
    Entrypoint: [],
    Env: plan.env.filter(variable => !mounts.env.some(secret => nameOf(secret) === nameOf(variable))),
    User,
    WorkingDir,
    Labels,
    Volumes,
    Healthcheck: { Test: ['NONE'] },
    AttachStdout: true,
    AttachStderr: true,
  }
}

async function scriptMount(script: Heredoc, path: string, mapped: MappedFolders | undefined): Promise<Mount> {
  await writeFile(path, script.content)
  await chmod(path, 0o755)
  return {
    Type: 'bind',
    Source: mapped?.view(path) ?? path,
    Target: scriptPath(script),
    ReadOnly: true,
    BindOptions: { NonRecursive: true },
  }
}

/** Without a command the here-document is the shell script; otherwise it follows the command as its input. */
function withDocuments(instruction: RunInstruction, stage: StageConfig): readonly string[] {
  const { command, heredocs } = instruction
  const [first] = heredocs
  if (first === undefined) return commandWords(command, stage.config)
  const text = command.words[0] ?? ''
  if (heredocs.length === 1 && /^<<-?\s*["']?[^\s"']+["']?$/.test(text))
    return first.content.startsWith('#!') ? [scriptPath(first)] : [...shellOf(stage.config), first.content]
  return [
    ...shellOf(stage.config),
    `${text}\n${heredocs.map(document => `${document.content}${document.name}\n`).join('')}`,
  ]
}

function networkMode({ network, line }: RunInstruction, { entitlements }: BuildRequest): string {
  // Clients of the classic API grant nothing, and may use it.
  if (network === 'host' && entitlements?.includes('network.host') === false)
    throw new ShoalError(
      'permission-denied',
      'entitlement-denied',
      `dockerfile line ${line}: entitlement network.host is not allowed; grant it with --allow network.host`,
    )
  if (network === 'default' || network === 'none' || network === 'host') return network
  throw new ShoalError(
    'invalid-argument',
    'bad-dockerfile',
    `dockerfile parse error on line ${line}: invalid value ${JSON.stringify(network)} for flag network; use ` +
      'default, none or host',
  )
}

/** The client may grant only what this host allows it to. @throws `entitlement-denied` (permission-denied) */
function checkInsecure({ line }: RunInstruction, request: BuildRequest | undefined): void {
  if (request?.entitlements?.includes(INSECURE) !== true)
    throw new ShoalError(
      'permission-denied',
      'entitlement-denied',
      `dockerfile line ${line}: entitlement ${INSECURE} is not allowed; grant it with --allow ${INSECURE}`,
    )
}

/** "A=b" -> "A" */
function nameOf(variable: string): string {
  return variable.split('=', 1)[0] ?? ''
}
