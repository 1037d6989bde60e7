import type { StoreTx, StoreView } from '../../../../manager/store/object-store.ts'
import { resourceKind } from '../../../../manager/store/resource-kind.ts'
import type { AlertMute } from '../../../api/generated/alerts.ts'
import type { Trouble } from '../../../api/generated/troubles.ts'
import { ShoalError } from '../../../base/errors.ts'
import { muteMatches } from '../model.ts'

const MUTES_MAX = 100
/** Maximum duration of a mute. A permanent mute would be forgotten, along with the trouble that it hides. */
const MUTE_SECONDS_MAX = 90 * 86_400

export const MUTE = resourceKind({ type: 'alert-mute', message: 'AlertMute', countMax: MUTES_MAX, bytesMax: 2048 })

export function activeMutes(view: StoreView, nowMs: number): readonly AlertMute[] {
  return MUTE.list(view)
    .map(({ value }) => value)
    .filter(({ untilMs }) => untilMs > nowMs)
}

export function isMuted({ id, kind, subject }: Trouble, mutes: readonly AlertMute[]): boolean {
  return mutes.some(({ match }) => muteMatches(match, [id, kind, subject?.name ?? '']))
}

/**
 * Creates a mute, replacing any mute with the same matcher, and deletes expired mutes.
 * @param name the name of the new record
 * @throws ShoalError `bad-mute` (invalid-argument)
 */
export function putMute(tx: StoreTx, name: string, mute: AlertMute, nowMs: number): void {
  if (mute.untilMs <= nowMs || mute.untilMs > nowMs + MUTE_SECONDS_MAX * 1000)
    throw new ShoalError('invalid-argument', 'bad-mute', `a mute lasts between 1s and ${MUTE_SECONDS_MAX / 86_400}d`)
  for (const old of MUTE.list(tx))
    if (old.value.untilMs <= nowMs || equalsIgnoreCase(old.value.match, mute.match)) MUTE.remove(tx, old.name)
  MUTE.put(tx, name, mute)
}

/** @throws ShoalError `no-such-mute` (not-found) */
export function removeMute(tx: StoreTx, match: string, nowMs: number): void {
  const found = MUTE.list(tx).find(({ value }) => equalsIgnoreCase(value.match, match) && value.untilMs > nowMs)
  if (found !== undefined) return MUTE.remove(tx, found.name)
  const others = activeMutes(tx, nowMs).map(mute => mute.match || 'all')
  const rest = others.length === 0 ? 'nothing is muted' : `there are only mutes of ${others.join(', ')}`
  throw new ShoalError('not-found', 'no-such-mute', `no such mute: ${rest}`)
}

function equalsIgnoreCase(one: string, other: string): boolean {
  return one.toLowerCase() === other.toLowerCase()
}
