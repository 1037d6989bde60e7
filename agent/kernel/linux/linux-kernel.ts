import { existsSync, readFileSync } from 'node:fs'
import { cpus, freemem, release, totalmem } from 'node:os'
import { capabilityNames } from '../capabilities.ts'
import type { Kernel, KernelHost } from '../kernel.ts'
import { loadLibc } from './libc.ts'
import { LinuxCgroups } from './linux-cgroups.ts'
import { LinuxMounts } from './linux-mounts.ts'
import { LinuxProcesses } from './linux-processes.ts'
import { TimedMounts } from './timed-mounts.ts'
import { UserNamespaces } from './user-namespaces.ts'

/** USER_HZ, which is 100 on every architecture that Node runs on. */
const CLOCK_TICKS_PER_SECOND = 100
/** The kernel's own hard limit. */
const OPEN_FILES_FALLBACK = 4096

/** Creates the interface to the kernel of this machine. */
export function createLinuxKernel(): Kernel {
  const libc = loadLibc()
  const processes = new LinuxProcesses(libc)
  return {
    mounts: new LinuxMounts(libc, new UserNamespaces(processes), new TimedMounts(processes)),
    processes,
    cgroups: new LinuxCgroups(),
    host: createHost(),
  }
}

function createHost(): KernelHost {
  return {
    capabilities: () =>
      capabilityNames(/^CapBnd:\s*([0-9a-f]+)/m.exec(readFileSync('/proc/self/status', 'utf8'))?.[1] ?? '0'),
    hasSeccomp: /^Seccomp:/m.test(readFileSync('/proc/self/status', 'utf8')),
    hasAppArmor:
      existsSync('/sys/module/apparmor/parameters/enabled') &&
      readFileSync('/sys/module/apparmor/parameters/enabled', 'utf8').startsWith('Y'),
    appArmorProfiles,
    openFilesMax: openFilesMax(readFileSync('/proc/self/limits', 'utf8')),
    cpuCount: cpus().length,
    memoryBytes: totalmem(),
    availableMemoryBytes: freemem,
    tasksMax: Math.min(
      ...['pid_max', 'threads-max'].map(name => Number(readFileSync(`/proc/sys/kernel/${name}`, 'utf8'))),
    ),
    release: release(),
    clockTicksPerSecond: CLOCK_TICKS_PER_SECOND,
    systemCpuNanos: () => {
      const first = readFileSync('/proc/stat', 'utf8').split('\n', 1)[0] ?? ''
      const ticks = first
        .split(/\s+/)
        .slice(1, 8)
        .reduce((sum, word) => sum + Number(word), 0)
      return ticks * (1e9 / CLOCK_TICKS_PER_SECOND)
    },
  }
}

/** The hard limit in the text of /proc/self/limits. */
function openFilesMax(limits: string): number {
  const hard = /^Max open files\s+\S+\s+(\d+)/m.exec(limits)?.[1]
  return hard === undefined ? OPEN_FILES_FALLBACK : Number(hard)
}

/** Lines are "name (mode)", and a name may have blanks. */
function appArmorProfiles(): ReadonlySet<string> {
  const path = '/sys/kernel/security/apparmor/profiles'
  const lines = existsSync(path) ? readFileSync(path, 'utf8').trim().split('\n') : []
  return new Set(lines.map(line => line.replace(/ \([a-z]+\)$/, '')))
}
