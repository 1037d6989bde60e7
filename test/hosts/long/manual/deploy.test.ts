import { eventually } from '../../../support/until.ts'
import { testPage } from './reader/reader.ts'

testPage('deploy', {}, async reader => ({
  failing: ['shoal up'],
  before: {
    // A reader types slowly enough for the stop to become a revision of its own, which the later numbers count.
    'shoal compose start': async () =>
      eventually(
        'the stop is a revision',
        60_000,
        async () => /^2\b/m.exec(await reader.ok('shoal stack history shop')) ?? undefined,
      ),
  },
}))
