import type { MissingDisk } from '../api/engine/missing-disk.ts'
import { runProgram } from '../system/run-program.ts'

/** systemd answers at once unless it hangs. */
const SYSTEMCTL_TIMEOUT_MS = 5_000

/**
 * Asks systemd to mount missing disks of /etc/fstab. A boot gives up on a device after 90 seconds, and nothing mounts
 * one that comes later. A disk that was mounted since the boot is left alone, since it was unmounted on purpose.
 * Does nothing without systemd.
 */
export async function mountLateDisks(disks: readonly MissingDisk[]): Promise<void> {
  for (const { mountPoint } of disks.filter(({ isInFstab }) => isInFstab)) {
    const state = await systemctl('show', '--property=ActiveEnterTimestampMonotonic,Job', mountPoint)
    if (state.includes('ActiveEnterTimestampMonotonic=0') && state.includes('Job='))
      await systemctl('start', '--no-block', mountPoint)
  }
}

/** @returns the lines that it printed */
async function systemctl(...args: readonly string[]): Promise<readonly string[]> {
  const signal = AbortSignal.timeout(SYSTEMCTL_TIMEOUT_MS)
  const result = await runProgram(['systemctl', ...args], { signal }).catch(() => undefined)
  return result?.stdout.split('\n') ?? []
}
