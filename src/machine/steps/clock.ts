import { machineProblem, type MachineParts } from '../machine-parts.ts'
import type { SshHost } from '../ssh/ssh-host.ts'

/** Beyond this, the host's time service is started. */
const NOTICED_MS = 2_000
/** Well within the hour by which node certificates are dated back. */
const REFUSED_MS = 300_000
const SYNC_LIMIT_MS = 15_000
const SYNC_POLL_MS = 1_000

/** How far the host's clock is ahead of this computer's, and the error of that: half the round trip. */
export async function clockOffset(
  host: SshHost,
  { clock }: MachineParts,
): Promise<{ readonly aheadMs: number; readonly errorMs: number }> {
  const beforeMs = clock.nowMs()
  const thereMs = Number(await host.run('date +%s%3N'))
  const errorMs = (clock.nowMs() - beforeMs) / 2
  return { aheadMs: thereMs - beforeMs - errorMs, errorMs }
}

/**
 * Returns a note on the host's clock, or an empty text if it is right.
 * @param mayChange start its time service if the clock is off
 * @throws ShoalError `machine-problems`
 */
export async function checkClock(host: SshHost, mayChange: boolean, parts: MachineParts): Promise<string> {
  const measure = async (): Promise<number> => {
    const { aheadMs, errorMs } = await clockOffset(host, parts)
    return Math.abs(aheadMs) - errorMs > NOTICED_MS ? aheadMs : 0
  }
  let aheadMs = await measure()
  if (aheadMs === 0) return ''
  const note = `clock ${describeOffset(aheadMs)}`
  const isStarted = mayChange && (await host.run('! timedatectl set-ntp true 2>/dev/null || echo yes')) === 'yes'
  const endMs = parts.clock.monotonicMs() + (isStarted ? SYNC_LIMIT_MS : 0)
  while (Math.abs(aheadMs) > REFUSED_MS && parts.clock.monotonicMs() < endMs) {
    await parts.clock.sleep(SYNC_POLL_MS, parts.signal)
    aheadMs = await measure()
  }
  if (Math.abs(aheadMs) <= REFUSED_MS) return isStarted ? `${note}: time service started` : note
  throw machineProblem(
    `${host.hostname}: its clock is ${describeOffset(aheadMs)}, compared with this computer's, so certificates would ` +
      'be refused. Let it reach a time server: apt-get install systemd-timesyncd; timedatectl set-ntp true',
  )
}

function describeOffset(aheadMs: number): string {
  const seconds = Math.round(Math.abs(aheadMs) / 1000)
  const minutes = Math.round(seconds / 60)
  const amount = seconds < 120 ? `${seconds} s` : minutes < 100 ? `${minutes} min` : `${Math.round(minutes / 6) / 10} h`
  return `${amount} ${aheadMs > 0 ? 'ahead' : 'behind'}`
}
