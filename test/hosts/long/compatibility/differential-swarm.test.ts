/**
 * The life of a swarm of one node, on dockerd 28 and on Shoal by the stock CLI: exit status, output and
 * error texts must be the same.
 */
import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { LiveRecord } from '../../../rules/coverage/live-record.ts'
import { SWARM_STORY } from '../../../rules/coverage/proofs.ts'
import { CURRENT_DOCKER } from '../../../support/current-docker.ts'
import { dispose } from '../../../support/dispose.ts'
import { Lab } from '../../../support/lab.ts'
import { Peer } from '../../../support/peer.ts'
import { testFileOf } from './cases/all-cases.ts'
import { SWARM_DIFFERENCES } from './cases/differences.ts'
import { SWARM_CASES } from './cases/swarm-cases.ts'
import { Daemon, type Answer } from './differential/daemon.ts'
import { reworded } from './differential/run-scenario.ts'

let lab: Lab
let peer: Peer
let folder: string
before(async () => {
  folder = mkdtempSync(join(tmpdir(), 'differential-'))
  lab = await Lab.up('shoallongswarm', 1)
  peer = await Peer.up('shoalswarmpeer')
})
after(async () => {
  await dispose(lab, peer)
  rmSync(folder, { recursive: true, force: true })
})

const record = new LiveRecord(testFileOf('swarm'))
for (const [index, { args, ...options }] of SWARM_CASES.entries()) {
  const line = args.join(' ')
  test(`${index + 1}: docker ${line}`, async () => {
    const ask = async (socket: string): Promise<Answer> =>
      new Daemon(socket).ask({ args, ...options }, { program: CURRENT_DOCKER.docker, prefix: '~', folder })
    const [theirs, ours] = await Promise.all([ask(peer.socket()).then(reworded), ask(lab.socket(1))])
    const difference = SWARM_DIFFERENCES.find(each => each.line === line)
    record.take(SWARM_STORY, { scenario: SWARM_STORY, line, step: { line }, ours })
    if (difference === undefined) assert.deepEqual(ours, theirs)
    else assert.notDeepEqual(ours, theirs, `no longer differs: remove it from the table (${difference.reason})`)
  })
}

test('Shoal accepts each flag that this proves', () => {
  assert.deepEqual(record.unprovedFlags(), [])
})
