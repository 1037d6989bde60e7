import { ShoalError } from '../../src/base/errors.ts'
import type { KernelProcesses } from '../kernel/kernel.ts'

/** Older ones lack Lua's filters and HTTP client. */
const OLDEST = { major: 2, minor: 6 }

/** For a HAProxy that refuses even a configuration without routes. @throws `http-proxy-missing` */
export async function refuseOldProxy(processes: Pick<KernelProcesses, 'run'>): Promise<void> {
  const { stdout } = await processes.run(['haproxy', '-v'])
  const [, major, minor] = /version (\d+)\.(\d+)/.exec(stdout.toString()) ?? []
  if (major === undefined || (Number(major) - OLDEST.major || Number(minor) - OLDEST.minor) >= 0) return
  throw new ShoalError(
    'failed-precondition',
    'http-proxy-missing',
    `the HTTP ingress needs HAProxy ${OLDEST.major}.${OLDEST.minor} or later, and this host has ${major}.${minor}: ` +
      'upgrade it, or serve from other nodes (shoal swarm update --http-nodes)',
  )
}
