import { lstat, readdir, rm, rmdir } from 'node:fs/promises'
import { join } from 'node:path'
import type { ImageConfig, Mount } from '../../../src/api/engine/engine-json.ts'
import { ShoalError } from '../../../src/base/errors.ts'
import { nameOf } from '../../dockerfile/environment.ts'
import type { CreateContainerRequest } from '../../engine/engine.ts'
import { ConfinedRoot } from '../../engine/files/confined-root.ts'
import { MOUNT_POINTS } from '../../engine/files/overlay-changes.ts'
import type { Layer } from '../../engine/image/layer-store.ts'
import type { AdmittedStep } from '../../engine/step/step-limits.ts'
import type { StepMount } from '../../engine/step/step-request.ts'
import { directoriesOf, type BuildSession } from '../build-session.ts'
import type { FilesBelow, OnMessage } from '../interpreter/operation.ts'
import { changesOf, takeLayer } from '../step-root.ts'
import { CommandFailed } from './command-failed.ts'
import type { PreparedMounts } from './run-mounts.ts'
import type { RunPlan } from './run-plan.ts'
import { stepOutput } from './step-output.ts'

/**
 * Runs a command as the classic builder does: in a container that the host lists, and that stays after a failure.
 * @returns the layer with its changes; undefined for none
 */
export async function runInContainer(step: ReadyStep, image: ImageConfig): Promise<Layer | undefined> {
  const { plan, limits, onMessage } = step
  const { parts, request, signal } = step.session
  if (step.below.layers.length === 0 && plan.mounts.length === 0)
    throw new ShoalError(
      'invalid-argument',
      'no-file-system',
      'RUN needs a file system; copy one into the image before it, or use another base than scratch',
    )
  const { Id: id } = await parts.containers.create(containerRequest(step, image))
  let isKept = false
  try {
    await onMessage({ stream: ` ---> Running in ${id.slice(0, 12)}\n` })
    const exitCode = await runToEnd(id, step)
    if (exitCode !== 0) {
      const { State } = await parts.containers.inspect(id)
      throw new CommandFailed(plan.command, exitCode, State?.OOMKilled === true ? limits.describeMemory() : undefined)
    }
    const layer = await layerOf(id, step)
    isKept = !request.removeContainers
    return layer
  } catch (error) {
    // Docker keeps the container of a failed step for debugging.
    isKept = !signal.aborted && !request.alwaysRemoveContainers
    throw error
  } finally {
    if (!isKept && parts.containers.has?.(id) !== false)
      await parts.containers.remove(id, { force: true, volumes: true })
    if (!isKept) await onMessage({ stream: ` ---> Removed intermediate container ${id.slice(0, 12)}\n` })
  }
}

function containerRequest(
  { plan, below, mounts, limits, session }: ReadyStep,
  { Labels, Volumes }: ImageConfig,
): CreateContainerRequest {
  const secrets = new Set(mounts.secretEnv.map(nameOf))
  return {
    // `token` is the build's name prefix, and next() a counter within the build.
    name: `${session.token}-${session.next()}`,
    ...(below.imageId === '' ? { layers: below.layers } : {}),
    secretEnv: mounts.secretEnv,
    config: {
      ...plan.config,
      Image: below.imageId,
      Entrypoint: [],
      Env: (plan.config.Env ?? []).filter(variable => !secrets.has(nameOf(variable))),
      Labels,
      Volumes,
      Healthcheck: { Test: ['NONE'] },
      AttachStdout: true,
      AttachStderr: true,
    },
    hostConfig: {
      ...limits.hostConfig,
      LogConfig: { Type: 'none', Config: {} },
      Mounts: [...new Map(mounts.mounts.map(mount => [mount.target, containerMount(mount)])).values()],
    },
  }
}

function containerMount({ target: Target, source: Source, readOnly: ReadOnly, sizeBytes }: StepMount): Mount {
  if (Source !== undefined) return { Type: 'bind', Source, Target, ReadOnly, BindOptions: { NonRecursive: true } }
  return { Type: 'tmpfs', Target, ReadOnly, TmpfsOptions: { SizeBytes: sizeBytes ?? 0, Options: [['exec']] } }
}

async function runToEnd(id: string, { session, onMessage }: ReadyStep): Promise<number> {
  const { parts, signal } = session
  const { containers } = parts
  const { stream } = await containers.attach(id, {
    stdin: false,
    stdout: true,
    stderr: true,
    logs: false,
    stream: true,
  })
  const detach = (): void => void stream.destroy()
  try {
    const { result } = await containers.wait(id, 'next-exit', signal)
    result.catch(() => undefined)
    signal.throwIfAborted()
    signal.addEventListener('abort', detach)
    await containers.start(id)
    for await (const { isError, text } of stepOutput(stream, parts.clock))
      await onMessage({ stream: isError ? `\u001b[91m${text}\u001b[0m` : text })
    signal.throwIfAborted()
    return (await result).StatusCode ?? 0
  } finally {
    signal.removeEventListener('abort', detach)
    stream.destroy()
  }
}

/** Makes a layer of the container's changes by moving them. They are copied only if the container is kept. */
async function layerOf(id: string, { below, mounts, session }: ReadyStep): Promise<Layer | undefined> {
  const { snapshotter, store } = session.parts
  const upper = changesOf(snapshotter, id)
  const layers = directoriesOf(store, below.layers)
  const targets = mounts.mounts.map(mount => mount.target)
  await removeMountPoints(upper, layers, targets)
  {
    await using root = await ConfinedRoot.open(upper, { writable: false })
    if ((await store.layers.trees.changes(root, layers)).length === 0) return undefined
  }
  return takeLayer(upper, store.layers, { copies: !session.request.removeContainers })
}

/**
 * Removes the mount points that the runtime created from a step's changes: empty files and folders at these paths,
 * unless the image has them.
 * @param upper an overlay's upper directory, not mounted
 * @param layers directories below it, bottom first
 */
async function removeMountPoints(upper: string, layers: readonly string[], targets: readonly string[]): Promise<void> {
  const withAncestors = targets.flatMap(target => {
    const parts = target.slice(1).split('/')
    return parts.map((_part, at) => `/${parts.slice(0, at + 1).join('/')}`)
  })
  for (const path of [...new Set([...MOUNT_POINTS, ...withAncestors])].sort().reverse()) {
    const hostPath = join(upper, path)
    if (await hasNonDirectoryParent(upper, path)) continue
    const stat = await lstat(hostPath).catch(() => undefined)
    if (
      stat === undefined ||
      (stat.isCharacterDevice() && stat.rdev === 0) ||
      (await isInImage(layers, path, stat.isDirectory()))
    )
      continue
    if (stat.isDirectory()) {
      if ((await readdir(hostPath)).length === 0) await rmdir(hostPath)
    } else if (
      stat.isCharacterDevice() ||
      (stat.isFile() && stat.size === 0) ||
      (stat.isSymbolicLink() && path === '/etc/mtab')
    )
      await rm(hostPath)
  }
}

async function hasNonDirectoryParent(upper: string, path: string): Promise<boolean> {
  const parts = path.slice(1).split('/').slice(0, -1)
  for (const [at] of parts.entries()) {
    const stat = await lstat(join(upper, ...parts.slice(0, at + 1))).catch(() => undefined)
    if (stat !== undefined && !stat.isDirectory()) return true
  }
  return false
}

/**
 * Whether a lower layer has this path, with the same type (directory or not). Always false for the runtime's own file
 * mount points: overlayfs copies a directory up when an entry in it changes, but never a file that is only mounted
 * over.
 */
async function isInImage(layers: readonly string[], path: string, isDirectory: boolean): Promise<boolean> {
  if (MOUNT_POINTS.includes(path) && !isDirectory) return false
  for (const layer of layers)
    if ((await lstat(join(layer, path)).catch(() => undefined))?.isDirectory() === isDirectory) return true
  return false
}

/** A RUN that has its mounts and its limits. */
export interface ReadyStep {
  readonly plan: RunPlan
  readonly below: FilesBelow
  readonly mounts: PreparedMounts
  readonly limits: AdmittedStep
  readonly session: BuildSession
  readonly onMessage: OnMessage
}
