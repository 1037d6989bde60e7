import { installCommand, type Family } from '../../base/host-needs.ts'
import { machineProblem, type MachineDeps } from '../machine-deps.ts'
import type { SshHost } from '../ssh/ssh-host.ts'
import { readFacts } from './host-facts.ts'

/** With more clock skew than this, the host's time service is started. */
const SKEW_NOTICE_MS = 2_000
/** Hosts with more skew are refused. It is well within the hour by which node certificates are backdated. */
const SKEW_MAX_MS = 300_000
const SYNC_LIMIT_MS = 15_000
const SYNC_POLL_MS = 1_000
/**
 * Prints the time with nanoseconds. It avoids `%3N` (milliseconds), because the `date` of uutils, which Ubuntu has
 * since 25.10, ignores or refuses the width.
 */
export const PRINT_TIME = 'date +%s.%N'
const TIME_SERVICE: Readonly<Record<Family, string>> = { apt: 'systemd-timesyncd', dnf: 'chrony' }

/** How far the host's clock is ahead of this computer's, and the error of that: half the round trip. */
export async function clockOffset(
  host: SshHost,
  { clock }: MachineDeps,
): Promise<{ readonly aheadMs: number; readonly errorMs: number }> {
  const beforeMs = clock.nowMs()
  const hostTime = readTime(await host.run(PRINT_TIME))
  const oneWayMs = (clock.nowMs() - beforeMs) / 2
  return { aheadMs: hostTime.ms - beforeMs - oneWayMs, errorMs: oneWayMs + hostTime.errorMs }
}

/** Where `date` prints no nanoseconds, as that of BusyBox, the time is known to a second. */
export function readTime(printed: string): { readonly ms: number; readonly errorMs: number } {
  const [seconds, fraction = ''] = printed.split('.')
  const isExact = /^\d{9}$/.test(fraction)
  return { ms: Number(seconds) * 1000 + (isExact ? Number(fraction.slice(0, 3)) : 500), errorMs: isExact ? 0 : 500 }
}

/**
 * Returns a note on the host's clock skew, or an empty string if the clock is right. Changes nothing.
 * @throws ShoalError `machine-problems` if the skew is too large, and no time service could correct it
 */
export async function checkClock(host: SshHost, deps: MachineDeps): Promise<string> {
  const aheadMs = await measureSkew(host, deps)
  if (aheadMs === 0) return ''
  const canSync = (await host.run('timedatectl show -p CanNTP --value 2>/dev/null || true')) === 'yes'
  if (!canSync && Math.abs(aheadMs) > SKEW_MAX_MS) throw await skewProblem(host, aheadMs)
  return `clock ${describeOffset(aheadMs)}${canSync ? ', so its time service will be turned on' : ''}`
}

/** Turns on the host's time service, if any. @throws ShoalError `machine-problems` if the skew stays too large */
export async function correctClock(host: SshHost, deps: MachineDeps): Promise<void> {
  await host.run('timedatectl set-ntp true 2>/dev/null || true')
  const endMs = deps.clock.monotonicMs() + SYNC_LIMIT_MS
  for (; ; await deps.clock.sleep(SYNC_POLL_MS, deps.signal)) {
    const aheadMs = await measureSkew(host, deps)
    if (Math.abs(aheadMs) <= SKEW_MAX_MS) return
    if (deps.clock.monotonicMs() >= endMs) throw await skewProblem(host, aheadMs)
  }
}

/** 0 if the skew is not worth a note. */
async function measureSkew(host: SshHost, deps: MachineDeps): Promise<number> {
  const { aheadMs, errorMs } = await clockOffset(host, deps)
  return Math.abs(aheadMs) - errorMs > SKEW_NOTICE_MS ? aheadMs : 0
}

async function skewProblem(host: SshHost, aheadMs: number): Promise<Error> {
  const { family = 'apt' } = await readFacts(host)
  return machineProblem(
    `${host.hostname}: its clock is ${describeOffset(aheadMs)}, compared with this computer's, so certificates would ` +
      `be refused. Let it reach a time server: ${installCommand(family, TIME_SERVICE[family])}; ` +
      'timedatectl set-ntp true',
  )
}

function describeOffset(aheadMs: number): string {
  const seconds = Math.round(Math.abs(aheadMs) / 1000)
  const minutes = Math.round(seconds / 60)
  const amount = seconds < 120 ? `${seconds} s` : minutes < 100 ? `${minutes} min` : `${Math.round(minutes / 6) / 10} h`
  return `${amount} ${aheadMs > 0 ? 'ahead' : 'behind'}`
}
