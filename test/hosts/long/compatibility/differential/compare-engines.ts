import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { LiveRecord } from '../../../../rules/coverage/live-record.ts'
import { DebianRegistry } from '../../../../support/debian-registry.ts'
import { dispose } from '../../../../support/dispose.ts'
import { Lab } from '../../../../support/lab.ts'
import { Peer } from '../../../../support/peer.ts'
import { SUBJECTS, testFileOf, type Subject } from '../cases/all-cases.ts'
import { DIFFERENCES } from '../cases/differences.ts'
import { REGISTRIES } from '../cases/registry-cases.ts'
import { Daemon } from './daemon.ts'
import { testScenarios } from './scenario-tests.ts'

/**
 * Runs the scenarios of a subject with the stock CLI on dockerd 28 and on Shoal: exit status, output and error texts
 * must be the same. `--test-name-pattern='^volume: '` chooses an area or a scenario.
 * COVERAGE_UPDATE=1 writes which flags and operations a whole run proved into the tables of test/rules/coverage.
 */
export function compareEngines(subject: Subject): void {
  let lab: Lab
  let peer: Peer
  const registries: AsyncDisposable[] = []
  before(async () => {
    lab = await Lab.up(`sd${subject}`, 1, { flags: ['--log-level', 'debug'] })
    peer = await Peer.up(`dd${subject}`)
    if (!('registry' in SUBJECTS[subject])) return
    for (const hosts of [lab, peer])
      for (const options of REGISTRIES) registries.push(await DebianRegistry.start(hosts, 1, options))
  })
  after(async () => {
    await dispose(...registries)
    await dispose(lab, peer)
  })

  const record = new LiveRecord(testFileOf(subject))
  testScenarios(
    Object.entries(SUBJECTS[subject]),
    DIFFERENCES,
    () => ({ theirs: new Daemon(peer.socket()), ours: new Daemon(lab.socket(1)) }),
    (name, step) => record.take(name, step),
  )

  test('Shoal accepts each flag in the scenario that proves it', () => {
    if (process.env['COVERAGE_UPDATE'] === '1') record.update(lab.log(1))
    assert.deepEqual(record.unprovedFlags(), [])
  })

  test('Shoal answers each operation that the scenarios prove', () => {
    assert.deepEqual(record.unprovedOperations(lab.log(1)), [])
  })
}
