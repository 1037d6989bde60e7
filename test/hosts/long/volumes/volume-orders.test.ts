/** The ten likeliest histories of a volume, with PostgreSQL. BUILD=COMMIT tests a released build. */
import { after, before, test } from 'node:test'
import { dispose } from '../../../support/dispose.ts'
import { importPostgres } from '../../../support/postgres.ts'
import { releasedBuild } from '../../upgrade/released-build.ts'
import { Hosts, WORKERS } from './volume-history/hosts.ts'
import { inOrder, LIKELY_ORDERS } from './volume-history/orders.ts'
import { playHistory } from './volume-history/steps.ts'

const { BUILD } = process.env
let hosts: Hosts

before(async () => {
  hosts = await Hosts.up('shoalorders', BUILD === undefined ? undefined : await releasedBuild(BUILD))
  await Promise.all([importPostgres(hosts.lab, WORKERS), hosts.lab.importBusybox(WORKERS)])
})
after(async () => dispose(hosts))

for (const [at, order] of LIKELY_ORDERS.entries())
  test(`PostgreSQL keeps every row: ${order.join('; ')}`, async t => {
    const told = await playHistory(hosts, { stack: `shop${at}`, image: 'postgres' }, inOrder(order))
    for (const line of told.filter(each => each.includes('`'))) t.diagnostic(line)
  })
