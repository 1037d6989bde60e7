/**
 * Careless commands and faults on four hosts with PostgreSQL and a web service, which are upgraded from 0.2.0 on the
 * way. The guarantees are checked from outside. SEED=n plays another story. MINUTES=m plays for that long, prints the
 * story as it goes, and goes on after a violation.
 */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Cluster, HOSTS } from './guarantees/cluster.ts'
import { Journal } from './guarantees/journal.ts'
import { Player } from './guarantees/player.ts'
import { writeStory, type Episode } from './guarantees/story.ts'

/** The default story has most kinds of commands, and only short outages. */
const seed = Number(process.env['SEED'] ?? 1259)
const minutes = process.env['MINUTES'] === undefined ? undefined : Number(process.env['MINUTES'])
/** No episode takes less than a second, so the time ends a long run before its story does. */
const lengths =
  minutes === undefined
    ? { beforeUpgrade: 1, upgrade: HOSTS.length, afterUpgrade: 3 }
    : { beforeUpgrade: minutes * 60, upgrade: HOSTS.length, afterUpgrade: minutes * 60 }
/** The larger share of the time goes to the present version. */
const SHARE_BEFORE_UPGRADE = 1 / 3
const settings = `SEED=${seed}${minutes === undefined ? '' : ` MINUTES=${minutes}`}`

test(`${settings}: commands, faults and an upgrade break no guarantee`, async t => {
  const story = writeStory(seed, lengths)
  const journal = new Journal(line => minutes === undefined || console.log(line))
  await using cluster = await Cluster.up('shoalguarantees')
  await using player = new Player(cluster, journal)
  await player.begin(story.first)

  const beganMs = performance.now()
  const mayGoOn = (share: number): boolean =>
    minutes === undefined ? journal.violations.length === 0 : performance.now() - beganMs < share * minutes * 60_000
  const play = async (episodes: readonly Episode[], untilShare = Infinity): Promise<void> => {
    for (const episode of episodes) if (mayGoOn(untilShare)) await player.play(episode)
  }
  await play(story.beforeUpgrade, SHARE_BEFORE_UPGRADE)
  await play(story.upgrade)
  await play(story.afterUpgrade, 1)
  await play([story.ending])
  if (mayGoOn(Infinity)) await player.end()

  for (const line of journal.totals()) t.diagnostic(line)
  const told = minutes === undefined ? journal.lines : journal.violations
  const repeat = `${settings} npm run test:file -- test/hosts/long/services/guarantees.test.ts`
  assert(journal.violations.length === 0, `${told.join('\n')}\nTo repeat it: ${repeat}`)
})
