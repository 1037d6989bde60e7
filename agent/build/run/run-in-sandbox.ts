import { opendirSync } from 'node:fs'
import type { Layer, LayerStore } from '../../engine/image/layer-store.ts'
import { directoriesOf } from '../build-session.ts'
import { changesOf, takeLayer } from '../step-root.ts'
import { CommandFailed } from './command-failed.ts'
import type { ReadyStep } from './ready-step.ts'
import { clipped, stepOutput } from './step-output.ts'

/**
 * Runs a command as BuildKit does, in a sandbox that is not listed as a container.
 * @returns its layer; undefined if nothing changed
 */
export async function runInSandbox({
  plan,
  below,
  mounts,
  limits,
  session,
  onMessage,
}: ReadyStep): Promise<Layer | undefined> {
  const { steps, store, snapshotter, clock } = session.parts
  await using ended = await steps.run(
    {
      layers: directoriesOf(store, below.layers),
      config: plan.config,
      hostConfig: limits.hostConfig,
      mounts: mounts.mounts,
      secretEnv: mounts.secretEnv,
      read: async output => {
        for await (const stream of clipped(stepOutput(output, clock))) await onMessage({ stream })
      },
    },
    session.signal,
  )
  if (ended.exitCode !== 0)
    throw new CommandFailed(plan.command, ended.exitCode, ended.oomKilled ? limits.describeMemory() : undefined)
  return await layerOf(changesOf(snapshotter, ended.snapshot), store.layers)
}

async function layerOf(upper: string, layers: LayerStore): Promise<Layer | undefined> {
  const entries = opendirSync(upper)
  const isEmpty = entries.readSync() === null
  entries.closeSync()
  return isEmpty ? undefined : takeLayer(upper, layers)
}
