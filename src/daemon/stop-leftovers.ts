import { PlainAttachments } from '../../agent/exec/plain-attachments.ts'
import { createLinuxKernel } from '../../agent/kernel/linux/linux-kernel.ts'
import { createLinuxNetworkKernel } from '../../agent/kernel/linux/linux-network-kernel.ts'
import { ShoalError } from '../base/errors.ts'
import type { Logger } from '../base/logger.ts'
import { CryptoRandom } from '../platform/clock/crypto-random.ts'
import { SystemClock } from '../platform/clock/system-clock.ts'
import { createEngine, MONITOR_PATH } from './create-engine.ts'
import { findMissingDataDisk } from './data-disk.ts'
import { claimDataRoot } from './host.ts'
import type { LiveConfig } from './config/live-config.ts'
import { NODE_HOOKS } from '../features/node.ts'
import { endManager } from '../node/manager-process.ts'
import { reportShutdown } from '../node/report-shutdown.ts'

/**
 * Stops what a dead daemon left running: containers, the manager, networks.
 * @throws ShoalError `data-root-in-use` while a daemon runs, which stops them itself; `manager-not-ended`
 */
export async function stopLeftovers(live: LiveConfig, logger: Logger): Promise<void> {
  const [clock, random, kernel] = [new SystemClock(), new CryptoRandom(), createLinuxKernel()]
  // Nothing has started without the disk, and opening the engine would write below its mount point.
  if ((await findMissingDataDisk(live.current, { clock, logger })) !== undefined) return
  await using _claim = await claimDataRoot(live.current.dataRoot, live.current.execRoot)
  const reported = reportShutdown(live.current.dataRoot).catch((err: unknown) =>
    logger.debug('no manager was told of the shutdown', { err }),
  )
  const attachments: PlainAttachments = new PlainAttachments({ clock, logger, containers: () => engine.containers })
  await using engine = await createEngine(live, logger, {
    kernel,
    networkKernel: createLinuxNetworkKernel(),
    clock,
    random,
    attachments,
    onHealthCheck: () => undefined,
    apiSocket: () => undefined,
  })
  engine.goDown()
  await engine.restore()
  await using ingress = NODE_HOOKS.adoptProxy(live.current.execRoot, {
    kernel,
    monitorPath: MONITOR_PATH,
    clock,
    logger,
  })
  await engine.endContainers({ shutdownTimeoutSeconds: live.current.shutdownTimeoutSeconds })
  await ingress.end()
  await reported
  if (!(await endManager(live.current.execRoot, clock)))
    throw new ShoalError(
      'unavailable',
      'manager-not-ended',
      'the manager process was killed but has not ended: a disk may hang',
    )
}
