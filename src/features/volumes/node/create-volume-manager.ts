import { existsSync } from 'node:fs'
import { hostname } from 'node:os'
import { join } from 'node:path'
import type { Duplex } from 'node:stream'
import type { Agent } from '../../../../agent/agent.ts'
import type { LocalEngine } from '../../../../agent/engine/local-engine.ts'
import { requireAnswer } from '../../../../agent/engine/volume/require-answer.ts'
import { HOST_FILES } from '../../../../agent/engine/volume/volume-files.ts'
import { runHooks } from '../../../../agent/exec/container-hooks.ts'
import type { TaskImages } from '../../../../agent/exec/pull-image.ts'
import { withRelayId } from '../../../../agent/task-access.ts'
import { make } from '../../../api/codec/codec.ts'
import { VOLUME_NODE_RPC } from '../../../api/generated/methods.ts'
import type { Task } from '../../../api/generated/objects.ts'
import { abortable } from '../../../base/async/abort.ts'
import { hasCode, ShoalError } from '../../../base/errors.ts'
import type { RpcClient, RpcDialer } from '../../../base/rpc.ts'
import type { DaemonConfig } from '../../../daemon/config/daemon-config.ts'
import { proxiesOf } from '../../../daemon/config/proxies.ts'
import { RelayStream } from '../../../daemon/task-access/relay-stream.ts'
import type { VolumeHost } from './volume-host.ts'
import { VolumeManager } from './volume-manager.ts'

export interface VolumeManagerDeps extends Pick<
  VolumeHost,
  'nodeId' | 'kernel' | 'monitorPath' | 'port' | 'clock' | 'random' | 'logger'
> {
  readonly engine: VolumeHost['engine'] & Pick<LocalEngine, 'execs' | 'images' | 'bindSourceOf'>
  readonly config: DaemonConfig
  readonly folderHost: Pick<VolumeHost, 'freezeLocks' | 'runFolder'>
  /** Returns the agent, which is created later because it depends on the VolumeManager. */
  readonly agent: () => Agent
  readonly dialer: RpcDialer
  /** Pulls the images of tasks; undefined if images are not pulled. */
  readonly images: TaskImages | undefined
}

/** Creates a VolumeManager that is wired to this node's agent and engine. */
export function createVolumeManager(deps: VolumeManagerDeps): VolumeManager {
  const { engine, config, agent, dialer } = deps
  return new VolumeManager({
    ...deps,
    hostname: hostname(),
    files: HOST_FILES,
    proxies: proxiesOf(config, process.env),
    freezeLocks: deps.folderHost.freezeLocks,
    volumesFolder: join(config.dataRoot, 'volumes'),
    runFolder: deps.folderHost.runFolder,
    leader: {
      call: (method, request, options) => agent().call(method, request, options),
      stream: (method, request, signal) => agent().stream(method, request, signal),
      // Each tunnel dials a separate connection, so that a large copy does not delay heartbeats.
      tunnel: async (transferId, signal) => openTunnel(dialer.dial(agent().state.managerAddress), transferId, signal),
    },
    runHook: (containerId, command, signal) => {
      const hook = make('ContainerHook', { command: ['/bin/sh', '-c', command] })
      // An abandoned dump would write into the file of the next one.
      return runHooks(engine.execs, containerId, [hook], signal, { endsOnAbort: true })
    },
    prepareFor: (task, signal) => prepareNodeForTask(task, deps, signal),
  })
}

async function prepareNodeForTask(
  task: Task,
  { engine, images, kernel }: VolumeManagerDeps,
  signal: AbortSignal,
): Promise<void> {
  const { image = '', mounts = [] } = task.spec?.container ?? {}
  const refuse = (lack: string): Error =>
    new ShoalError(
      'failed-precondition',
      'volume-transfer-failed',
      `service ${task.serviceAnnotations?.name} could not start there: ${lack}`,
    )
  for (const { type, source } of mounts) if (type === 'bind') await requireAnswer(kernel.mounts, source)
  const bind = mounts.find(
    ({ type, source, bind }) =>
      type === 'bind' && !bind?.createMountpoint && !source.includes('{{') && !existsSync(engine.bindSourceOf(source)),
  )
  if (bind !== undefined) throw refuse(`the source of its bind mount, ${bind.source}, does not exist`)
  await images?.bring(task, signal)
  await engine.images.inspect(image).catch((error: unknown) => {
    throw hasCode(error, 'no-such-image') ? refuse(`its image ${image} cannot be pulled`) : error
  })
}

/** Opens a tunnel through the leader to the other node of a transfer. @param client is disposed with the tunnel */
async function openTunnel(client: RpcClient, relayId: string, signal: AbortSignal): Promise<Duplex> {
  let onJoined = (): void => {}
  const stream = new RelayStream({
    lingers: true,
    open: async function* (parts, life) {
      for await (const part of client.stream(VOLUME_NODE_RPC.tunnel, withRelayId(relayId, parts), { signal: life })) {
        onJoined()
        yield part
      }
    },
  })
  void stream.over.then(() => client[Symbol.asyncDispose]())
  const joined = new Promise<void>((resolve, reject) => {
    onJoined = resolve
    stream.once('error', reject)
  })
  await abortable(joined, signal).catch((error: unknown) => {
    stream.destroy()
    throw error
  })
  return stream
}
