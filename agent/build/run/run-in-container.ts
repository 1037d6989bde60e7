import type { ImageConfig, Mount } from '../../../src/api/engine/engine-json.ts'
import { ShoalError } from '../../../src/base/errors.ts'
import type { CreateContainerRequest } from '../../engine/engine.ts'
import { ConfinedRoot } from '../../engine/files/confined-root.ts'
import type { Layer } from '../../engine/image/layer-store.ts'
import type { StepMount } from '../../engine/step/step-request.ts'
import { directoriesOf } from '../build-session.ts'
import { changesOf, takeLayer } from '../step-root.ts'
import { CommandFailed } from './command-failed.ts'
import { removeMountPoints } from './mount-points.ts'
import type { ReadyStep } from './ready-step.ts'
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

/** "A=b" -> "A" */
function nameOf(variable: string): string {
  return variable.split('=', 1)[0] ?? ''
}
