/**
 * Seeded histories of all that people do, on real hosts: no task starts on the wrong data, and no data is deleted that
 * nobody named. SEED=n begins with another seed, HISTORIES=n runs more, and BUILD=COMMIT tests a released build.
 */
import { test } from 'node:test'
import { releasedBuild } from '../../upgrade/released-build.ts'
import { Hosts, WORKERS } from './volume-history/hosts.ts'
import { atRandom } from './volume-history/orders.ts'
import { playHistory } from './volume-history/steps.ts'

const { SEED = '1', HISTORIES = '2', BUILD } = process.env
const STEPS = 20

for (let seed = Number(SEED); seed < Number(SEED) + Number(HISTORIES); seed++)
  test(`the rule of volumes holds after each step of history SEED=${seed}`, async t => {
    await using hosts = await Hosts.up('shoalhistory', BUILD === undefined ? undefined : await releasedBuild(BUILD))
    await hosts.lab.importBusybox(WORKERS)
    const told = await playHistory(hosts, { stack: 'shop', image: 'busybox' }, atRandom(seed, STEPS))
    t.diagnostic(told.join('; '))
  })
