import type { BuildRequest } from '../../../src/api/engine/build-request.ts'
import type { ContainerConfig, HostConfig } from '../../../src/api/engine/engine-json.ts'
import { ShoalError } from '../../../src/base/errors.ts'
import { expandWord } from '../../dockerfile/expand-word.ts'
import { heredocMarker } from '../../dockerfile/heredoc.ts'
import type { Instruction } from '../../dockerfile/instruction.ts'
import { commandWords, shellOf, visibleVariables, type StageConfig } from '../../dockerfile/metadata.ts'
import { notForDeployers } from '../deployer-refusal.ts'
import type { Scope } from '../interpreter/operation.ts'
import { parseRunMounts, type RunMount } from './mount-option.ts'
import { parseDevice, type WantedDevice } from './run-devices.ts'

export type RunInstruction = Extract<Instruction, { readonly kind: 'run' }>

/** A RUN with its variables expanded and its defaults filled in. */
export interface RunPlan {
  readonly command: readonly string[]
  readonly config: Pick<ContainerConfig, 'Cmd' | 'Env' | 'User' | 'WorkingDir' | 'Hostname'>
  /** The environment that goes into the cache key: everything except the proxy variables. */
  readonly keyedEnv: readonly string[]
  readonly hostConfig: HostConfig
  readonly mounts: readonly RunMount[]
  readonly devices: readonly WantedDevice[]
  /**
   * The namespace of `--mount=type=cache` ids: BUILDKIT_CACHE_MOUNT_NS, prefixed with the stack in a deployer's build;
   * '' for none.
   */
  readonly cacheNamespace: string
  readonly script: Script | undefined
  /** Text of the step in the classic builder's history, where it serves as the cache key. */
  readonly createdBy: string
  /** Text of the step in BuildKit's history, which omits the flags. */
  readonly history: string
}

/** A here-document that begins with "#!". */
export interface Script {
  readonly name: string
  readonly content: string
}

export const SCRIPT_FOLDER = '/dev/pipes'
const HOSTNAME = 'buildkitsandbox'

/** Plans a RUN. Entitlements are checked here, so that cached steps need them too. @throws `entitlement-denied` */
export function planRun(instruction: RunInstruction, { stage, args, escape, dialect, request }: Scope): RunPlan {
  const { confinement } = request
  if (confinement !== undefined) checkConfined(instruction)
  const namespace = request.buildArgs['BUILDKIT_CACHE_MOUNT_NS'] ?? ''
  const { User = '', WorkingDir } = stage.config
  const { env, keyed, history } = args.forRun(stage.config)
  const { command, script } = commandOf(instruction, stage)
  if (command.length === 0) throw new ShoalError('invalid-argument', 'bad-dockerfile', 'RUN: arguments are required')
  const variables = visibleVariables(stage.config, args)
  const mounts = parseRunMounts(instruction.mounts, WorkingDir || '/', word => expandWord(word, variables, escape))
  const agent = mounts.find(mount => mount.kind === 'ssh')
  const options = [
    ...instruction.mounts.map(mount => `--mount=${mount}`),
    ...instruction.devices.map(device => `--device=${device}`),
    ...(instruction.network === undefined ? [] : [`--network=${instruction.network}`]),
    ...(instruction.security === 'sandbox' ? [] : [`--security=${instruction.security}`]),
  ]
  return {
    command,
    config: {
      Cmd: command,
      // SSH_AUTH_SOCK comes first, so that the stage's own value overrides it.
      Env: [...(agent === undefined ? [] : [`SSH_AUTH_SOCK=${agent.target}`]), ...env],
      User,
      WorkingDir: WorkingDir ?? '',
      Hostname: request.buildArgs['BUILDKIT_SANDBOX_HOSTNAME'] || (dialect.runsInContainer ? '' : HOSTNAME),
    },
    keyedEnv: keyed,
    hostConfig: hostConfigOf(instruction, request),
    mounts,
    devices: instruction.devices.map(parseDevice),
    cacheNamespace: confinement === undefined ? namespace : `${confinement.stack}:${namespace}`,
    script,
    history: `RUN ${[...history, ...command].join(' ')} # buildkit`,
    createdBy: [...history, ...options, ...command, ...(script === undefined ? [] : [script.content])].join(' '),
  }
}

function checkConfined({ network = 'default', security, devices }: RunInstruction): void {
  if (network !== 'default' && network !== 'none') throw notForDeployers(`RUN --network=${network}`)
  if (security !== 'sandbox') throw notForDeployers(`RUN --security=${security}`)
  if (devices.length > 0) throw notForDeployers('RUN --device')
}

/** Without a command the here-document is the script; otherwise it follows the command as its input. */
function commandOf({ command, heredocs }: RunInstruction, stage: StageConfig): Pick<RunPlan, 'command' | 'script'> {
  const [first] = heredocs
  if (first === undefined) return { command: commandWords(command, stage.config), script: undefined }
  const text = command.words[0] ?? ''
  const inShell = (script: string) => ({ command: [...shellOf(stage.config), script], script: undefined })
  if (heredocMarker(text) === undefined)
    return inShell([text, ...heredocs.map(({ raw, name }) => `${raw}${name}`)].join('\n'))
  if (!first.content.startsWith('#!')) return inShell(first.content)
  const { name, content } = first
  if (name.includes('/') || /^\.\.?$/.test(name))
    throw new ShoalError('invalid-argument', 'bad-dockerfile', `a script cannot have the name ${JSON.stringify(name)}`)
  return { ...inShell(`${SCRIPT_FOLDER}/${name}`), script: { name, content } }
}

function hostConfigOf({ network = 'default', security, line }: RunInstruction, request: BuildRequest): HostConfig {
  const { entitlements } = request
  const NetworkMode = network === 'default' ? request.hostConfig.NetworkMode || 'default' : network
  const denied = (name: string): ShoalError =>
    new ShoalError(
      'permission-denied',
      'entitlement-denied',
      `dockerfile line ${line}: entitlement ${name} is not allowed; grant it with --allow ${name}`,
    )
  // The classic API has no entitlements (the list is undefined), and its builds may use the host's network without one.
  if (NetworkMode === 'host' && entitlements?.includes('network.host') === false) throw denied('network.host')
  if (security === 'insecure' && entitlements?.includes('security.insecure') !== true) throw denied('security.insecure')
  return { ...request.hostConfig, NetworkMode, Privileged: security === 'insecure' }
}
