import { readSpecs } from '../../engine/runtime/cdi-specs.ts'
import type { Operation, Scope } from '../interpreter/operation.ts'
import { checkRunnable } from './emulation.ts'
import type { RunMount } from './mount-option.ts'
import { inputOf, hasSource, MountSources } from './mount-sources.ts'
import { grantedDevices } from './run-devices.ts'
import { runKeyInputs } from './run-facts.ts'
import { runInContainer } from './run-in-container.ts'
import { runInSandbox } from './run-in-sandbox.ts'
import { prepareMounts } from './run-mounts.ts'
import { planRun, type RunInstruction } from './run-plan.ts'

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
