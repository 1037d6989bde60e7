import { opendirSync } from 'node:fs'
import type { Layer, LayerStore } from '../../engine/image/layer-store.ts'
import { readSpecs } from '../../engine/runtime/cdi-specs.ts'
import { directoriesOf } from '../build-session.ts'
import type { Operation, Scope } from '../interpreter/operation.ts'
import { changesOf, takeLayer } from '../step-root.ts'
import { CommandFailed } from './command-failed.ts'
import { checkRunnable } from './emulation.ts'
import type { RunMount } from './mount-option.ts'
import { inputOf, hasSource, MountSources } from './mount-sources.ts'
import { runInContainer, type ReadyStep } from './run-in-container.ts'
import { grantedDevices } from './run-devices.ts'
import { prepareMounts } from './run-mounts.ts'
import { planRun, type RunInstruction, type RunPlan } from './run-plan.ts'
import { clipped, stepOutput } from './step-output.ts'

/** The operation for RUN. Labels and ports are not in its cache key, so changing them reruns nothing. */
export function runOperation(instruction: RunInstruction, scope: Scope): Operation {
  const { stage, dialect, architecture } = scope
  const plan = planRun(instruction, scope)
  const sourceMounts = plan.mounts.filter(hasSource)
  const volumes = dialect.runsInContainer ? Object.keys(stage.config.Volumes ?? {}) : []
  return {
    history: plan.history,
    inputs: sourceMounts.map(inputOf),
    prepare: async (session, files) => {
      const { parts, request } = session
      const devices =
        plan.devices.length === 0
          ? []
          : grantedDevices(plan.devices, request.entitlements ?? [], readSpecs(parts.deviceFolders))
      const sources = new MountSources(session, files)
      const checksums = new Map<RunMount, string>()
      for (const mount of sourceMounts) checksums.set(mount, await sources.checksum(mount))
      return {
        facts: ['run', ...runKeyInputs(plan, checksums), devices, volumes, architecture],
        isLinked: false,
        createdBy: plan.createdBy,
        // An image's history can serve as the step's cache, unless the step depends on mounted files or devices.
        isToldByHistory: sourceMounts.length + plan.devices.length === 0,
        run: async (below, onMessage) => {
          await checkRunnable(architecture, parts.architecture)
          await using mounts = await prepareMounts(plan, { session, sources, checksums, onMessage })
          using limits = await parts.stepLimits.admit({
            ...plan.hostConfig,
            ...(devices.length === 0 ? {} : { DeviceRequests: [{ Driver: 'cdi', DeviceIDs: devices }] }),
          })
          const step = { plan, below, mounts, limits, session, onMessage }
          return await (dialect.runsInContainer ? runInContainer(step, stage.config) : runInSandbox(step))
        },
        [Symbol.asyncDispose]: async () => undefined,
      }
    },
  }
}

/**
 * The inputs of a RUN's cache key. As in BuildKit, they exclude the values of secrets and proxies, the contents of
 * caches, the addresses of extra hosts, and memory and CPU limits.
 * @param checksums the checksums of the mounts that have source files
 */
export function runKeyInputs(plan: RunPlan, checksums: ReadonlyMap<RunMount, string>): readonly unknown[] {
  const { User, WorkingDir, Hostname } = plan.config
  const { NetworkMode, Privileged, ExtraHosts, Ulimits, ShmSize, CgroupParent } = plan.hostConfig
  return [
    [plan.command, plan.script?.content, plan.keyedEnv, User, WorkingDir || '/', Hostname],
    [NetworkMode, Privileged, Ulimits ?? [], ShmSize ?? 0, CgroupParent ?? ''],
    (ExtraHosts ?? []).map(host => host.split(/[:=]/, 1)[0]),
    plan.mounts.map(mount => [mountKeyInputs(mount, plan.cacheNamespace), checksums.get(mount)]),
  ]
}

/** A mount's part of the cache key. The source stage's name is left out: only its files matter. */
function mountKeyInputs(mount: RunMount, cacheNamespace: string): unknown {
  if (mount.kind === 'bind') return { ...mount, from: undefined }
  if (mount.kind !== 'cache') return mount
  const { kind, target, source, readOnly, owner, id, sharing } = mount
  // As in BuildKit, changing a custom cache id does not invalidate the step.
  return { kind, target, source, readOnly, owner, id: id === target && sharing === 'shared' ? cacheNamespace : null }
}

/**
 * Runs a command as BuildKit does, in a sandbox that is not listed as a container.
 * @returns its layer; undefined if nothing changed
 */
async function runInSandbox({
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
