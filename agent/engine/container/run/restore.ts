import { existsSync } from 'node:fs'
import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import type { Logger } from '../../../../src/base/logger.ts'
import type { Kernel } from '../../../kernel/kernel.ts'
import type { ContainerNetworks, ContainerSandbox, NetworkedContainer } from '../../../network/container-networks.ts'
import type { Adopted, Launcher } from '../../runtime/launcher.ts'
import type { Snapshotter } from '../../snapshot/snapshotter.ts'
import type { Container } from '../record/container.ts'
import type { ContainerRunner } from './container-runner.ts'
import { isUp } from '../record/container-record.ts'
import type { ContainerLogs } from './container-logs.ts'
import { isFrozen, thaw } from './freezer.ts'
import type { LocalExecs } from './local-execs.ts'
import { networkedContainer } from '../record/networked-container.ts'
import { startContainersWithDaemon, type StartWithDaemonOptions } from './start-with-daemon.ts'
import { heldSecretEnv } from '../../runtime/secret-env.ts'

export interface RestoreOptions extends StartWithDaemonOptions {
  readonly launcher: Launcher
  readonly logs: ContainerLogs
  readonly networks: ContainerNetworks
  readonly snapshotter: Snapshotter
  readonly execs: LocalExecs
  readonly kernel: Kernel
  readonly logger: Logger
  readonly execRoot: string
  /** Runtime containers of managed plugins, which have no container record. */
  readonly pluginIds: readonly string[]
  /** Stops the containers that still run, as the last daemon would have at an orderly end. */
  readonly stopsRunning: boolean
}

const LOST = { code: 255, oomKilled: false, atMs: 0, lost: true }

/**
 * Restores containers at the daemon's start, after an orderly stop or a crash. Takes over running containers, records
 * missed exits, completes or undoes interrupted starts and removals, and applies restart policies.
 */
export async function restoreContainers(options: RestoreOptions): Promise<void> {
  const { table, launcher, lifecycle, networks, snapshotter, volumes, logger } = options
  const found = await Promise.all(
    table.all().map(async container => ({ container, adopted: await launcher.adopt(container.id) })),
  )
  const running = found
    .filter(({ container, adopted }) => isUp(container.state) && adopted.kind === 'running')
    .map(({ container }) => container)
  const runningIds = new Set(running.map(container => container.id))
  await networks.restore(running.map(sandboxed), table.damagedIds)
  await snapshotter.retain(
    new Set([...table.all().map(container => container.id), ...table.damagedIds]),
    new Set([...runningIds, ...table.damagedIds]),
  )
  await volumes.retain(new Set([...table.all().map(container => container.id), ...table.damagedIds]))
  // Containers whose monitor is gone, after a reboot or a kill. They may start again.
  const lost = new Set(
    found
      .filter(({ container, adopted }) => isUp(container.state) && adopted.kind === 'lost')
      .map(({ container }) => container),
  )
  for (const { container, adopted } of found) {
    await settle(options, container, adopted).catch((err: unknown) => {
      logger.error('a container could not be restored', { container: container.id, err })
    })
  }
  for (const container of running)
    for (const mount of container.record.mounts)
      if (mount.Type === 'volume' && mount.Name !== undefined) volumes.adopt(mount.Name, container.id, mount.Source)
  await volumes.settle()
  for (const container of running)
    await options.execs.adopt(container).catch((err: unknown) => {
      logger.warn('execs of a container could not be taken over', { container: container.id, err })
    })
  await removeStrays(options)
  for (const container of table.all()) if (!isUp(container.state)) options.logs.catchUp(container)
  if (lifecycle.isGoingDown) return
  if (options.stopsRunning) await stopAll(options, running)
  await startContainersWithDaemon(options, lost)
}

async function stopAll({ lifecycle, logger }: RestoreOptions, running: readonly Container[]): Promise<void> {
  if (running.length === 0) return
  logger.info('containers of the last daemon are stopped, since live-restore is false', { containers: running.length })
  await Promise.all(
    running.map(container =>
      lifecycle
        .endWithMachine(container)
        .catch((err: unknown) => logger.error('a container could not be stopped', { container: container.id, err })),
    ),
  )
}

function sandboxed(container: Container): {
  readonly container: NetworkedContainer
  readonly sandbox: ContainerSandbox
} {
  return {
    container: networkedContainer(container.record),
    sandbox: container.record.sandbox ?? { endpoints: {}, ports: {}, hosts: '', resolvConf: '' },
  }
}

async function settle(
  { lifecycle, launcher, kernel }: RestoreOptions,
  container: Container,
  adopted: Adopted,
): Promise<void> {
  const { status } = container.state
  if (isUp(container.state)) {
    if (adopted.kind === 'running') {
      if (container.record.hasSecretEnv) container.secretEnv = heldSecretEnv(kernel.processes, adopted.launched.pid)
      await matchKernel(kernel, container, lifecycle.runner)
      return lifecycle.adopt(container, adopted.launched)
    }
    if (adopted.kind === 'exited') return lifecycle.exited(container, adopted.exit)
    // The container's folder in the exec root outlasts a killed monitor, but no boot.
    const hasBooted = !existsSync(launcher.directory(container.id))
    // After a reboot, starts do not count as restarts; the restart policies are applied below, as in dockerd.
    return lifecycle.exited(container, { ...LOST, hasBooted }, { isLeft: true })
  }
  // A crash interrupted the start between the launch and the record. It was never acknowledged.
  if (adopted.kind === 'running') {
    adopted.launched.monitor.signal(9)
    await adopted.launched.exit
  }
  await lifecycle.runner.takeDown(container)
  if (container.record.sandbox !== undefined) await container.update({ sandbox: undefined })
  await launcher.cleanUp(container.id, lifecycle.runner.cgroupPath(container))
  lifecycle.runner.forget(container)
  // As in Docker, a --rm container is removed even if it never started.
  if (status === 'removing' || container.record.hostConfig.AutoRemove === true)
    await lifecycle.remove(container, { volumes: true })
  else if (status === 'restarting') lifecycle.resumeRestart(container)
}

/** Aligns limits and pause of a running container with its record, after an interrupted change. */
async function matchKernel(kernel: Kernel, container: Container, runner: ContainerRunner): Promise<void> {
  const { record, state } = container
  const cgroup = runner.cgroupPath(container)
  if (record.updating !== undefined) {
    runner.applyLimits(container, record.updating, record.hostConfig)
    await container.update({ updating: undefined })
  }
  const frozen = isFrozen(kernel, cgroup)
  const staysPaused = frozen && state.status === 'paused' && state.isBriefPause !== true
  if (frozen && !staysPaused) thaw(kernel, cgroup)
  if (!staysPaused && state.status === 'paused')
    await container.updateState({ status: 'running', isBriefPause: undefined })
}

/** Removes run-time folders of containers that no longer exist. */
async function removeStrays({ table, launcher, execRoot, lifecycle, pluginIds }: RestoreOptions): Promise<void> {
  const known = new Set(
    [...table.all().map(container => container.id), ...table.damagedIds, ...pluginIds].map(id =>
      launcher.directory(id),
    ),
  )
  const names = await readdir(join(execRoot, 'c')).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'ENOENT') throw error
    return []
  })
  for (const name of names) {
    if (known.has(join(execRoot, 'c', name))) continue
    const adopted = await launcher.adopt(name)
    if (adopted.kind === 'running') {
      adopted.launched.monitor.signal(9)
      await adopted.launched.exit
    }
    await launcher.cleanUpStray(name, lifecycle.runner.cgroupParent)
  }
}
