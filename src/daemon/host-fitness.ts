/** Checks this host against Shoal's requirements. Some failures stop the daemon; others are `docker info` warnings. */
import { existsSync, readFileSync, statSync } from 'node:fs'
import { arch, release } from 'node:os'
import { whyTooOld } from '../../agent/kernel/host-programs.ts'
import type { Kernel } from '../../agent/kernel/kernel.ts'
import type { Nft } from '../../agent/kernel/nft.ts'
import { ShoalError } from '../base/errors.ts'
import { ARCHITECTURES, isAtLeast, LEAST_KERNEL, MODULES } from '../base/host-needs.ts'
import { modulesRemedy, tooOld } from '../base/host-remedies.ts'
import { hostFamily } from '../system/host-family.ts'
import { goArch } from './api/machine-facts.ts'

const PROGRAMS = ['haproxy', 'restic'] as const
/** The kernel's command line on a Raspberry Pi, whose firmware turns the memory controller off. */
const PI_FILES = ['/boot/firmware/cmdline.txt', '/boot/cmdline.txt']

/** @throws `host-unfit` (failed-precondition) */
export function refuseUnfitSystem(): void {
  if (!ARCHITECTURES.some(name => name === goArch()))
    throw unfit(`the daemon does not run on ${arch()}: install a 64-bit system for ${ARCHITECTURES.join(' or ')}`)
  if (readFileSync('/proc/self/maps', 'utf8').includes('/ld-musl-'))
    throw unfit('the daemon needs glibc, and does not run on systems with musl, such as Alpine')
  if (!isAtLeast(release(), LEAST_KERNEL))
    throw unfit(`this host runs Linux ${release()}, and Shoal needs ${LEAST_KERNEL}: install a newer kernel`)
}

/** @throws `host-unfit` (failed-precondition) */
export async function refuseOldNftables(nft: Pick<Nft, 'list'>): Promise<void> {
  // Ignore a kernel without nftables here: the network code reports that if it needs nftables.
  const [first] = await nft.list(undefined, 'list tables\n').catch(() => [])
  const refusal = first?.metainfo && tooOld('libnftables', first.metainfo.version, hostFamily())
  if (refusal !== undefined) throw unfit(refusal)
}

function unfit(message: string): ShoalError {
  return new ShoalError('failed-precondition', 'host-unfit', message)
}

/**
 * What does not work on this host, each with its remedy. Asking programs for their versions takes longer than all the
 * rest of `docker info`, so the result is kept until their files change.
 */
export function createHostWarnings(
  kernel: Kernel,
  runtimeWarnings: readonly string[],
): () => Promise<readonly string[]> {
  const find = async (): Promise<readonly string[]> => {
    const programs = await Promise.all(PROGRAMS.map(name => whyTooOld(kernel.processes, name).catch(() => undefined)))
    return [
      ...runtimeWarnings,
      ...programs,
      missingModules(),
      kernel.cgroups.has('memory') ? undefined : noMemoryControllerWarning(),
    ]
      .filter(warning => warning !== undefined)
      .map(warning => `WARNING: ${warning}`)
  }
  let cached: { readonly stamp: string; readonly warnings: Promise<readonly string[]> } | undefined
  return () => {
    const stamp = [...PROGRAMS.map(name => kernel.processes.findProgram(name)), ...moduleLists()]
      .map(path => path && statSync(path, { throwIfNoEntry: false })?.ctimeMs)
      .join()
    if (cached?.stamp !== stamp) cached = { stamp, warnings: find() }
    return cached.warnings
  }
}

function moduleLists(): readonly string[] {
  return ['builtin', 'dep'].map(kind => `/lib/modules/${release()}/modules.${kind}`)
}

function missingModules(): string | undefined {
  const lists = moduleLists()
  // Without the module lists, a built-in module cannot be told from a missing one.
  if (!lists.every(existsSync)) return undefined
  const listed = lists.map(path => readFileSync(path, 'latin1')).join('\n')
  const missing = Object.entries(MODULES)
    .filter(([name]) => !existsSync(`/sys/module/${name}`) && !listed.includes(`/${name}.ko`))
    .map(([name, purpose]) => `${name} (for ${purpose})`)
  if (missing.length === 0) return undefined
  return `The kernel lacks the module(s) ${missing.join(', ')}: ${modulesRemedy(hostFamily(), release())}`
}

function noMemoryControllerWarning(): string {
  const file = PI_FILES.find(existsSync)
  const place = file === undefined ? "the kernel's command line" : `the line in ${file}`
  return `Memory limits are discarded without the memory controller: add cgroup_enable=memory to ${place}, and reboot`
}
