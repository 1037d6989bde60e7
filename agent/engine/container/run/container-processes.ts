import { stat } from 'node:fs/promises'
import { join } from 'node:path'
import type { HostConfig } from '../../../../src/api/engine/engine-json.ts'
import { ShoalError } from '../../../../src/base/errors.ts'
import { rootOf } from '../../../kernel/id-mapping.ts'
import type { Kernel } from '../../../kernel/kernel.ts'
import type { AppArmor } from '../../runtime/app-armor.ts'
import { RuntimeFailed, type Launched, type Launcher } from '../../runtime/launcher.ts'
import type { OciRuntimes } from '../../runtime/oci-runtime.ts'
import { buildSpec, type OciProcess, type OciSpec } from '../../runtime/oci-spec.ts'
import { resolveInRoot } from '../../runtime/path-in-root.ts'
import { commandFailure, interpreterFailure, isUnexplained, type CommandFault } from '../../runtime/runtime-error.ts'
import { securityOptions } from '../../runtime/security-options.ts'
import type { BindSources } from '../create/bind-sources.ts'
import type { DockerFiles } from '../docker-files.ts'
import { bridgeLinks } from '../record/bridge-links.ts'
import { isUp, type ContainerRecord } from '../record/container-record.ts'
import type { ContainerTable } from '../record/container-table.ts'
import type { Container } from '../record/container.ts'
import { applyLimits } from './cgroup-limits.ts'
import type { ContainerLogs } from './container-logs.ts'
import { linkEnvironment } from './link-environment.ts'
import { missingInterpreter } from './missing-interpreter.ts'
import { runningPid } from './container-namespaces.ts'
import { INIT_PATH, planStart, type StartContext } from './start-plan.ts'

export interface ContainerProcessesOptions {
  readonly table: ContainerTable
  readonly launcher: Launcher
  readonly runtimes: OciRuntimes
  readonly appArmor: AppArmor
  readonly logs: ContainerLogs
  readonly kernel: Kernel
  /** Absolute path of the parent cgroup. */
  readonly cgroupParent: string
  readonly architecture: string
  /** Folders with CDI specifications. */
  readonly deviceFolders: readonly string[]
  readonly binds: BindSources
  readonly dockerFiles: DockerFiles
}

/** The file system and namespaces that a process starts in. */
export type ProcessIsolation = Pick<StartContext, 'rootfs' | 'sandbox' | 'mounts' | 'userns' | 'shm'>

/** Starts the main process of containers, each with a cgroup and a log. */
export class ContainerProcesses {
  readonly #options: ContainerProcessesOptions

  constructor(options: ContainerProcessesOptions) {
    this.#options = options
  }

  get cgroupParent(): string {
    return this.#options.cgroupParent
  }

  /** A container keeps the cgroup that it was launched in, even if another version or setting chose the path. */
  cgroupPath(container: Container): string {
    container.cgroupPath ??= this.#options.launcher.specOf(container.id)?.linux.cgroupsPath
    return container.cgroupPath ?? this.#newCgroupPath(container)
  }

  /** Monitoring agents such as Netdata recognize a container by "docker" before its id. */
  #newCgroupPath({ id, record }: Container): string {
    const parent = record.hostConfig.CgroupParent
    return parent ? join('/', parent, id) : join('/', this.#options.cgroupParent, `docker-${id}`)
  }

  /** The AppArmor profile for the record; undefined where the kernel has no AppArmor. */
  async appArmorProfile({ hostConfig }: Pick<ContainerRecord, 'hostConfig'>): Promise<string | undefined> {
    const { appArmor: asked } = securityOptions(hostConfig.SecurityOpt ?? [])
    const profile = await this.#options.appArmor.profileFor({ asked, privileged: hostConfig.Privileged === true })
    return profile === '' ? undefined : profile
  }

  /** Changes the limits of a running container. @throws `cgroup-write-failed` */
  applyLimits(container: Container, before: HostConfig, after: HostConfig): void {
    const { kernel, runtimes } = this.#options
    const { cpuWeight } = runtimes.byName.get(container.record.hostConfig.Runtime ?? '') ?? runtimes.standard
    applyLimits(kernel, { cgroup: this.cgroupPath(container), cpuWeight }, before, after)
  }

  /**
   * Call early in a container's start. The first move into a cgroup waits for an RCU grace period; this triggers that
   * wait in the background, so that the runtime is spared it (D-1110).
   */
  prepare(): void {
    void this.#options.kernel.cgroups.prepareMove()
  }

  async start(container: Container, isolation: ProcessIsolation): Promise<Launched> {
    const { table, launcher, logs, kernel, architecture, deviceFolders } = this.#options
    const { record } = container
    if (record.hasSecretEnv && container.secretEnv.length === 0)
      throw new ShoalError(
        'conflict',
        'secret-variables-gone',
        `the secret variables of container ${record.name} were only in memory; restart its service instead`,
      )
    const log = await logs.prepare(container)
    this.#options.dockerFiles.add(container.id)
    container.cgroupPath = this.#newCgroupPath(container)
    const input = await planStart(record, {
      ...isolation,
      kernel,
      architecture,
      deviceFolders,
      cgroupPath: container.cgroupPath,
      initPath: launcher.monitorPath,
      pidOf: ref => runningPid(table, ref),
      linkEnv: this.#linkEnvironment(record),
      secretEnv: container.secretEnv,
    })
    const spec = buildSpec(input)
    const attachments = [...container.waitingAttachments]
    container.waitingAttachments.clear()
    try {
      await refuseWithoutInterpreter(input.rootfs, spec)
      return await launcher.launch({
        id: container.id,
        runtime: record.hostConfig.Runtime ?? '',
        spec,
        secretEnv: container.secretEnv,
        cgroupPath: input.cgroupPath,
        attachments,
        tty: record.config.Tty === true,
        openStdin: record.config.OpenStdin === true,
        stdinOnce: record.config.StdinOnce === true,
        log,
        // Descriptors that the container's monitor keeps open: our API socket, if the container mounts it.
        keeps: this.#options.binds.listenersIn(record.mounts),
        owner: input.userns === undefined ? undefined : rootOf(input.userns.ids),
      })
    } catch (error) {
      for (const attachment of attachments) attachment.endOutput()
      throw error instanceof RuntimeFailed ? await explainFailure(error, isolation.rootfs, spec.process) : error
    }
  }

  /** Removes the runtime's state and the cgroup of an ended process. */
  cleanUp(container: Container): Promise<void> {
    return this.#options.launcher.cleanUp(container.id, this.cgroupPath(container))
  }

  /**
   * Removes the folder of the container's monitor process. It holds the exit status, so the caller must have saved that
   * first.
   */
  forget({ id }: Container): void {
    this.#options.launcher.forget(id)
  }

  /** @throws `not-running` (conflict) for a link to a container that is down */
  #linkEnvironment(record: ContainerRecord): readonly string[] {
    const links = bridgeLinks(record).map(({ target: ref, alias }) => {
      const target = this.#options.table.find(ref)
      if (target === undefined || !isUp(target.state))
        throw new ShoalError(
          'conflict',
          'not-running',
          `Cannot link to a non running container: /${target?.record.name ?? ref} AS /${record.name}/${alias}`,
        )
      return { alias, target: target.record }
    })
    return linkEnvironment(record, links)
  }
}

/**
 * Refuses a script with a missing interpreter. The runtime would start it, and only the log would show the kernel's
 * error, that the script does not exist.
 */
async function refuseWithoutInterpreter(rootfs: string, { process, mounts }: OciSpec): Promise<void> {
  const { args } = process
  const command = args[0] === INIT_PATH ? args.slice(2) : args
  const interpreter = await missingInterpreter({ rootfs, mounts }, { ...process, args: command })
  if (interpreter === undefined) return
  const { error, exitCode } = interpreterFailure(command[0] ?? '', interpreter)
  throw new RuntimeFailed(error, exitCode)
}

/** Replaces an unknown runtime error by the cause found in the container's files. */
async function explainFailure(failed: RuntimeFailed, rootfs: string, process: OciProcess): Promise<RuntimeFailed> {
  if (!isUnexplained({ error: failed.failure, exitCode: failed.exitCode })) return failed
  const fault = await commandFault(rootfs, process)
  if (fault === undefined) return failed
  const { error, exitCode } = commandFailure(process.args[0] ?? '', fault, failed.failure)
  return new RuntimeFailed(error, exitCode)
}

/**
 * Why a command cannot start, found by looking at the container's files, for runtime errors that we cannot parse.
 * Undefined when the command looks fine. Call it only while no process runs in this root file system.
 */
async function commandFault(
  root: string,
  { args, env, cwd }: { readonly args: readonly string[]; readonly env: readonly string[]; readonly cwd: string },
): Promise<CommandFault | undefined> {
  const [command = ''] = args
  if (command === '') return 'missing'
  const path = env.find(entry => entry.startsWith('PATH='))?.slice('PATH='.length) ?? ''
  const folders = command.includes('/') ? [command.startsWith('/') ? '/' : cwd] : path.split(':')
  const kinds = await Promise.all(folders.map(folder => kindOf(root, join(folder, command))))
  if (kinds.includes('program')) return undefined
  return kinds.includes('other') ? 'refused' : 'missing'
}

async function kindOf(root: string, path: string): Promise<'program' | 'other' | 'none'> {
  const found = await resolveInRoot(root, path)
    .then(at => stat(at))
    .catch(() => undefined)
  if (found === undefined) return 'none'
  return found.isFile() && (found.mode & 0o111) !== 0 ? 'program' : 'other'
}
