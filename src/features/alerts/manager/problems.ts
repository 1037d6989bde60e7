import { safeError } from '../../../api/swarm/trouble/new-trouble.ts'
import { failingChannels } from './records.ts'
import { MINUTE_MS, SECOND_MS, type Finding, type Scene } from '../../../../manager/troubles/finding.ts'

/** Channels of alerts that do not take their messages. The other channels tell of it. */
export function channelFindings({ view }: Scene): readonly Finding[] {
  return failingChannels(view).map(({ name, sinceMs, error }) => ({
    kind: 'channel-failing',
    key: name,
    subject: { type: 'channel', id: '', name },
    sinceMs,
    graceMs: 30 * SECOND_MS,
    holdMs: 0,
    tellAfterMs: 5 * MINUTE_MS,
    title: `The alert channel ${name} takes no messages`,
    cause: safeError(error),
    remedy: `Try it with "shoal alert test ${name}". To correct its address: "shoal alert add --replace ${name}".`,
  }))
}
