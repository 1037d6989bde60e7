import { ShoalError } from '../../../src/base/errors.ts'
import { tooOld } from '../../../src/base/host-remedies.ts'
import { hostFamily } from '../../../src/system/host-family.ts'
import { askVersion, howToInstall } from '../../kernel/host-programs.ts'
import type { Kernel } from '../../kernel/kernel.ts'
import { cpuWeightOf, type CpuWeight } from './cpu-weight.ts'

/** An OCI runtime installed on this machine. */
export interface OciRuntime {
  readonly name: 'crun' | 'runc'
  /** Path of a sealed copy of the program as it is installed now, valid while this process lives (D-460). */
  readonly path: string
  /** A mount that the runtime must not see (D-211). */
  readonly hiddenMount: string | undefined
  /**
   * Log format. After crun has entered the container, its messages go to the container's standard error in this format,
   * where they should be readable.
   */
  readonly logFormat: 'text' | 'json'
  /**
   * Whether the runtime accepts a compiled seccomp filter in an annotation, and stores the one it compiled beside its
   * state.
   */
  readonly cachesSeccomp: boolean
  readonly cpuWeight: CpuWeight
}

/** Runtimes of this machine: the default, and all that containers can name. */
export interface OciRuntimes {
  readonly standard: OciRuntime
  readonly byName: ReadonlyMap<string, OciRuntime>
  /** Also those that are too old: containers that an earlier daemon started with them may still run. */
  readonly installed: readonly OciRuntime[]
  /** On those that are too old. */
  readonly warnings: readonly string[]
}

/** Names of Docker's runtimes, which clients send. Without runc they select the default runtime. */
const DOCKERS_NAMES = ['runc', 'io.containerd.runc.v2']

/**
 * Finds the installed runtimes. The default is the first one of `preferred` that works and is not too old.
 * @throws `no-oci-runtime` (failed-precondition)
 */
export async function chooseRuntimes(
  kernel: Kernel,
  preferred: readonly ('crun' | 'runc')[] = ['crun', 'runc'],
): Promise<OciRuntimes> {
  const installed: OciRuntime[] = []
  const byName = new Map<string, OciRuntime>()
  const refusals = new Map<string, string>()
  for (const name of new Set([...preferred, 'crun', 'runc'] as const)) {
    const version = await askVersion(kernel.processes, name)
    if (version === undefined) continue
    const runtime = describe(kernel, name, version)
    const refusal = tooOld(name, version, hostFamily())
    installed.push(runtime)
    if (refusal === undefined) byName.set(name, runtime)
    else refusals.set(name, refusal)
  }
  const standard = preferred.map(name => byName.get(name)).find(runtime => runtime !== undefined)
  if (standard === undefined) {
    const reasons = preferred.map(name => refusals.get(name) ?? `${name} is not installed: ${howToInstall(name)}`)
    throw new ShoalError('failed-precondition', 'no-oci-runtime', `no runtime for containers: ${reasons.join('. ')}`)
  }
  for (const name of DOCKERS_NAMES) byName.set(name, byName.get('runc') ?? standard)
  const warnings = [...refusals.values()].map(refusal => `${refusal}. New containers use ${standard.name}`)
  return { standard, byName, installed, warnings }
}

function describe(kernel: Kernel, name: OciRuntime['name'], version: string): OciRuntime {
  // The first copy is made now, in case the package is removed later.
  kernel.processes.sealProgram(name)
  return {
    name,
    get path() {
      return kernel.processes.sealProgram(name)
    },
    hiddenMount: name === 'crun' ? kernel.cgroups.hybridMount : undefined,
    cachesSeccomp: name === 'crun',
    logFormat: name === 'crun' ? 'text' : 'json',
    cpuWeight: cpuWeightOf(name, version),
  }
}
