import {
  EVENT_RETENTION_MS,
  HOUR_MS,
  type Finding,
  type DetectionContext,
} from '../../../../manager/troubles/finding.ts'
import { incarnationMs } from '../../../api/swarm/volume/data-epoch.ts'
import { timeText } from '../../../api/swarm/volume/volume-state.ts'
import { TOKEN, TRUST } from './records.ts'

const EXPIRY_NOTICE_MS = 7 * 24 * HOUR_MS

/** A token that was made for two weeks or less is meant to expire. */
export function expiringTokens({ view, nowMs }: DetectionContext): readonly Finding[] {
  return TOKEN.list(view).flatMap(({ value: { id, name, digest, createdAtMs, expiresAtMs } }) => {
    const sinceMs = expiresAtMs - EXPIRY_NOTICE_MS
    if (
      digest.length === 0 ||
      sinceMs <= createdAtMs + EXPIRY_NOTICE_MS ||
      nowMs < sinceMs ||
      nowMs > expiresAtMs + EVENT_RETENTION_MS
    )
      return []
    return {
      ...{ kind: 'credential-expiring', key: id, sinceMs, holdMs: 0 },
      subject: { type: 'cluster', id: view.cluster()?.id ?? '', name: '' },
      title: `The token ${name} ${nowMs < expiresAtMs ? 'expires soon' : 'has expired'}`,
      cause: `It is valid until ${timeText(expiresAtMs)}.`,
      remedy: `Give its users a new one from "shoal token create", then run "shoal token rm --keep-created ${name}".`,
    }
  })
}

/** A backup cannot know what was revoked after it, so a restore asks for a review of the credentials that it brings. */
export function restoredCredentials({ view, nowMs }: DetectionContext): readonly Finding[] {
  const incarnation = view.cluster()?.incarnations.at(-1)
  const sinceMs = Math.max(
    incarnation === undefined ? 0 : incarnationMs(incarnation),
    view.cluster()?.importedAtMs ?? 0,
  )
  if (sinceMs === 0 || nowMs > sinceMs + EVENT_RETENTION_MS) return []
  const tokens = TOKEN.list(view).filter(({ value }) => value.createdAtMs < sinceMs && value.expiresAtMs > nowMs)
  if (tokens.length + TRUST.list(view).length === 0) return []
  return [
    {
      ...{
        kind: 'restore-incomplete',
        key: `credentials@${incarnation ?? sinceMs}`,
        sinceMs,
        holdMs: 0,
        isEvent: true,
      },
      subject: { type: 'cluster', id: view.cluster()?.id ?? '', name: '' },
      title: 'The restore may have brought revoked credentials back',
      cause: 'All tokens, invitations and trusts of the backup are valid.',
      remedy: 'Check "shoal token ls" and "shoal trust ls", and revoke those that you revoked after the backup.',
    },
  ]
}
