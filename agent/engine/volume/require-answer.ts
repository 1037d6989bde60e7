import { ShoalError } from '../../../src/base/errors.ts'
import type { KernelMounts } from '../../kernel/kernel.ts'

const PROBE_TIMEOUT_MS = 10_000

export type ProbedMounts = Pick<KernelMounts, 'hasServers' | 'probe'>

/**
 * Checks a path of the host before the daemon looks at it. On a hung NFS or FUSE mount stat(2) would block the event
 * loop, and the node would be marked as down. Other errors, such as a missing path, are left to the caller.
 * @throws ShoalError `mount-hung` (unavailable)
 */
export async function requireAnswer(mounts: ProbedMounts, path: string): Promise<void> {
  // Skip the probe if no NFS, SMB, FUSE or similar file system is mounted.
  if (!mounts.hasServers()) return
  await mounts.probe(path, PROBE_TIMEOUT_MS).catch((cause: unknown) => {
    if (((cause as Error).cause as { readonly code?: string } | undefined)?.code !== 'TIMEOUT') return
    const message = `the file system of ${path} does not answer within ${PROBE_TIMEOUT_MS / 1000} s; check its server`
    throw new ShoalError('unavailable', 'mount-hung', message, { cause })
  })
}
