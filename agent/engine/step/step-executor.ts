import { readdir } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import type { HostConfig } from '../../../src/api/engine/engine-json.ts'
import type { TaskGroup } from '../../../src/base/async/task-group.ts'
import { createHexId } from '../../../src/base/ids.ts'
import type { Random } from '../../../src/base/random.ts'
import { rootOf, toHost } from '../../kernel/id-mapping.ts'
import type { Kernel, KernelMounts } from '../../kernel/kernel.ts'
import { completeHostConfig, validateCreate } from '../container/create/container-create.ts'
import { withDefaults, type ContainerDefaults } from '../container/create/container-defaults.ts'
import type { HostFacts } from '../container/create/host-facts.ts'
import type { ContainerNamespaces } from '../container/run/container-namespaces.ts'
import type { ContainerProcesses } from '../container/run/container-processes.ts'
import { findUser, specInput } from '../container/run/start-plan.ts'
import type { MappedFolders } from '../files/mapped-folders.ts'
import { AttachStream } from '../runtime/attach-stream.ts'
import { RuntimeFailed, type Launched, type Launcher } from '../runtime/launcher.ts'
import type { ExitStatus } from '../runtime/monitor-process.ts'
import { buildSpec, type OciMount } from '../runtime/oci-spec.ts'
import { makeDirectoryInRoot } from '../runtime/path-in-root.ts'
import type { Snapshotter } from '../snapshot/snapshotter.ts'
import { modeAt, MountStubs } from './mount-stubs.ts'
import type { StepNetwork, StepNetworks } from './step-networks.ts'
import type { EndedStep, StepMount, StepRequest } from './step-request.ts'

/** The prefix of step ids. Container ids are hexadecimal, so the two cannot collide. */
const ID_PREFIX = 'step'
const SIGKILL = 9
/** Compilers and linkers open many files, and do not raise their limit. */
const OPEN_FILES = 1_048_576

export interface StepExecutorOptions {
  readonly kernel: Kernel
  readonly random: Random
  readonly tasks: TaskGroup
  readonly launcher: Launcher
  readonly snapshotter: Snapshotter
  readonly networks: StepNetworks
  readonly namespaces: Pick<ContainerNamespaces, 'userNamespace'>
  readonly processes: Pick<ContainerProcesses, 'appArmorProfile' | 'prepare'>
  readonly mapped: MappedFolders | undefined
  readonly facts: () => HostFacts
  readonly defaults: () => ContainerDefaults
  readonly architecture: string
  readonly deviceFolders: readonly string[]
  /** The parent cgroup for steps that do not specify one. */
  readonly cgroupParent: string
}

interface Step extends StepRequest {
  readonly id: string
  readonly name: string
  readonly cgroupPath: string
  readonly rootfs: string
  readonly stubs: MountStubs
}

/**
 * Runs the commands of builds. They are confined as containers are, but have no record, events or log: none outlives
 * its daemon, so nothing of them needs to be flushed or listed.
 */
export class StepExecutor {
  readonly #options: StepExecutorOptions

  constructor(options: StepExecutorOptions) {
    this.#options = options
  }

  /** Kills the steps that a killed daemon left. Their snapshots and networks are then cleaned up as orphans. */
  async restore(): Promise<void> {
    const { launcher, cgroupParent } = this.#options
    const names = await readdir(dirname(launcher.directory(ID_PREFIX))).catch(() => [])
    for (const name of names.filter(each => each.startsWith(ID_PREFIX))) {
      const adopted = await launcher.adopt(name)
      if (adopted.kind === 'running') {
        adopted.launched.monitor.signal(SIGKILL)
        await adopted.launched.exit
      }
      await launcher.cleanUpStray(name, cgroupParent)
    }
  }

  /** An abort kills the command. When this settles, no process of the step is left. @throws `runtime-failed` */
  async run(request: StepRequest, cancel: AbortSignal): Promise<EndedStep> {
    const { snapshotter, random, mapped, tasks, processes, networks, cgroupParent } = this.#options
    const signal = AbortSignal.any([cancel, tasks.signal])
    signal.throwIfAborted()
    const hostConfig = this.#hostConfig(request)
    const id = `${ID_PREFIX}${createHexId(random).slice(0, 20)}`
    const cgroupPath = join('/', hostConfig.CgroupParent || cgroupParent, id)
    const remove = (): Promise<void> => snapshotter.remove(id)
    processes.prepare()
    try {
      await snapshotter.prepare(id, request.layers, { isVolatile: true })
      const rootfs = await snapshotter.mount(id, request.layers, mapped)
      const stubs = new MountStubs(rootfs, [
        '/etc/hosts',
        '/etc/resolv.conf',
        ...request.mounts.map(each => each.target),
      ])
      const step = { ...request, hostConfig, id, name: id, cgroupPath, rootfs, stubs }
      const { code, oomKilled } = await networks.use(step, network => this.#runToExit(step, network, signal))
      stubs.remove()
      await snapshotter.unmount(id)
      const upper = snapshotter.changesDirectory(id)
      if (upper !== undefined) stubs.removeCopies(mapped?.view(upper) ?? upper)
      return { exitCode: code, oomKilled, snapshot: id, [Symbol.asyncDispose]: remove }
    } catch (error) {
      await remove()
      throw error instanceof RuntimeFailed ? error.failure : error
    }
  }

  #hostConfig({ config, hostConfig }: StepRequest): HostConfig {
    const facts = this.#options.facts()
    const host = withDefaults({ ...hostConfig, Init: false }, this.#options.defaults(), facts.cgroupVersion)
    const files = Math.min(OPEN_FILES, this.#options.kernel.host.openFilesMax)
    const given = host.Ulimits ?? []
    const Ulimits = given.some(({ Name }) => Name === 'nofile')
      ? given
      : [...given, { Name: 'nofile', Soft: files, Hard: files }]
    return validateCreate(config, completeHostConfig({ ...host, Ulimits }, facts), facts).host
  }

  async #runToExit(step: Step, network: StepNetwork, signal: AbortSignal): Promise<ExitStatus> {
    const { launcher } = this.#options
    const output = new AttachStream({
      stdin: false,
      stdout: true,
      stderr: true,
      tty: false,
      endClosesStdin: false,
      detachKeys: [],
    })
    let launched: Launched | undefined
    const kill = (): void => {
      launched?.monitor.signal(SIGKILL)
      output.destroy()
    }
    try {
      launched = await this.#launch(step, network, output)
      signal.addEventListener('abort', kill)
      signal.throwIfAborted()
      await step.read(output)
      const exit = await launched.exit
      signal.throwIfAborted()
      return exit
    } catch (error) {
      kill()
      await launched?.exit
      throw signal.aborted ? signal.reason : error
    } finally {
      signal.removeEventListener('abort', kill)
      output.destroy()
      launched?.monitor.disconnect()
      await launcher.cleanUp(step.id, step.cgroupPath)
      launcher.forget(step.id)
    }
  }

  async #launch(step: Step, { sandbox, files }: StepNetwork, output: AttachStream): Promise<Launched> {
    const { kernel, launcher, mapped, namespaces, processes, architecture, deviceFolders } = this.#options
    const { id, rootfs, cgroupPath, hostConfig, secretEnv } = step
    const user = await findUser(rootfs, step.config.User ?? '', [])
    const cwd = step.config.WorkingDir || '/'
    if (cwd !== '/') await makeDirectoryInRoot(rootfs, cwd, mapped === undefined ? user : toHost(mapped.ids, user))
    const mounts = ociMounts([...files, ...step.mounts], rootfs, kernel.mounts)
    step.stubs.makeParents(mapped === undefined ? undefined : rootOf(mapped.ids))
    const appArmorProfile = await processes.appArmorProfile(step)
    // HOSTNAME without a value unsets the variable, which containers get by default.
    const config = { ...step.config, Env: ['HOSTNAME', ...(step.config.Env ?? []), ...secretEnv] }
    const userns = namespaces.userNamespace(step, sandbox)
    try {
      const input = specInput({ config, hostConfig, appArmorProfile }, user, {
        ...{ kernel, rootfs, sandbox, userns, cgroupPath, architecture, deviceFolders },
        mounts,
        initPath: '',
        shm: { kind: 'own' },
        linkEnv: [],
        pidOf: () => 0,
      })
      return await launcher.launch({
        ...{ id, secretEnv, cgroupPath, tty: false, openStdin: false, stdinOnce: false, log: undefined, keeps: [] },
        runtime: hostConfig.Runtime ?? '',
        spec: buildSpec(input),
        attachments: [output],
        owner: userns === undefined ? undefined : rootOf(userns.ids),
      })
    } finally {
      userns?.close()
    }
  }
}

/** Converts a step's mounts to OCI mounts. If several have the same target, the last one wins. */
function ociMounts(
  mounts: readonly StepMount[],
  rootfs: string,
  kernel: Pick<KernelMounts, 'restrictions'>,
): readonly OciMount[] {
  const byTarget = new Map(mounts.map(mount => [mount.target, mount]))
  return [...byTarget.values()].map(({ target: destination, source, readOnly, sizeBytes }) => {
    const access = readOnly ? ['ro'] : []
    if (source === undefined) {
      const size = sizeBytes === undefined ? [] : [`size=${sizeBytes}`]
      return {
        destination,
        type: 'tmpfs',
        source: 'tmpfs',
        options: ['nosuid', ...access, ...size, `mode=${(modeAt(rootfs, destination) ?? 0o1777).toString(8)}`],
      }
    }
    // Repeat the source mount's flags, such as nosuid: crun remounts a bind mount with the given options only (D-343).
    const options = ['bind', 'private', ...new Set([...kernel.restrictions(source), ...access])]
    return { destination, type: 'bind', source, options }
  })
}
