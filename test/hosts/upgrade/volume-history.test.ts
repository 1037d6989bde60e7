/** A check that finds no fault proves nothing: the histories of volumes must notice those of a released build. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Hosts, WORKERS } from '../long/volumes/volume-history/hosts.ts'
import { atRandom } from '../long/volumes/volume-history/orders.ts'
import { playHistory } from '../long/volumes/volume-history/steps.ts'
import { Violation } from '../long/volumes/volume-history/team.ts'
import { releasedBuild, STICKY_VOLUMES } from './released-build.ts'

for (const seed of [1, 3, 4])
  test(`history SEED=${seed} finds that ${STICKY_VOLUMES} breaks the rule of volumes`, async t => {
    await using hosts = await Hosts.up('shoaloldhistory', await releasedBuild(STICKY_VOLUMES))
    await hosts.lab.importBusybox(WORKERS)
    await assert.rejects(
      playHistory(hosts, { stack: 'shop', image: 'busybox' }, atRandom(seed, 20)),
      (error: Error) => {
        t.diagnostic(error.message)
        return error.cause instanceof Violation
      },
    )
  })
