import assert from 'node:assert/strict'
import { appendFileSync, mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { startApi } from '../../../test/support/fake-api.ts'
import { fakeBackends } from '../../../test/support/fake-backends.ts'
import { eventually } from '../../../test/support/until.ts'
import type { AuditEntry } from '../../api/dashboard/access.ts'
import { SystemClock } from '../../platform/clock/system-clock.ts'
import { MemoryLogger } from '../../platform/log/memory-logger.ts'
import { ENTRIES_MAX, FILE_BYTES_MAX } from './audit-file.ts'
import { AuditLog } from './audit-log.ts'

const root = mkdtempSync(join(tmpdir(), 'shoal-audit-'))
after(() => rmSync(root, { recursive: true }))
const CHANGE = { Who: 'ada', Role: 'admin', Via: 'tcp', Action: 'service remove', Object: 'web', Status: 200 } as const

function openLog(name: string): Promise<AuditLog> {
  return AuditLog.open({
    folder: join(root, name),
    hostname: 'h1',
    clock: new SystemClock(),
    logger: new MemoryLogger(),
  })
}

async function recordAll(name: string, entries: readonly Omit<AuditEntry, 'Time'>[]): Promise<void> {
  await using log = await openLog(name)
  for (const entry of entries) log.record(entry)
}

test('the audit log survives a restart, also after a line that was cut', async () => {
  await recordAll('restart', [CHANGE])
  appendFileSync(join(root, 'restart/admin.jsonl'), '{"Time":"20')
  await recordAll('restart', [{ ...CHANGE, Object: 'db' }])
  await using log = await openLog('restart')
  assert.deepEqual(
    log.newest().map(entry => entry.Object),
    ['db', 'web'],
  )
})

test('a flood of refusals is bounded, and pushes out no change', async () => {
  await recordAll('flood', [CHANGE])
  const refusal = { ...CHANGE, Role: 'operator', Status: 403, Object: 'x'.repeat(4000) } as const
  for (let round = 0; round < 25; round++) await recordAll('flood', Array(ENTRIES_MAX).fill(refusal))
  assert.deepEqual(readdirSync(join(root, 'flood')).sort(), ['admin.jsonl', 'other.jsonl', 'other.jsonl.1'])
  assert.ok(statSync(join(root, 'flood/other.jsonl.1')).size < FILE_BYTES_MAX * 1.25)
  await using log = await openLog('flood')
  assert.equal(log.newest().length, ENTRIES_MAX + 1)
  assert.equal(log.newest().at(-1)?.Object, 'web')
})

test('an object cannot fake a line of the audit log', async () => {
  await using log = await openLog('fake')
  log.record({ ...CHANGE, Object: 'web (who=root)\n\u001b[2K' })
  assert.equal(log.newest()[0]?.Object, 'web?(who=root)??[2K')
})

test('the API works although the audit log cannot be written', async () => {
  writeFileSync(join(root, 'file'), '')
  await using log = await openLog('file')
  log.record(CHANGE)
  assert.equal(log.newest().length, 1)
})

test('changes are recorded without bodies, and are events only for readers that ask', async () => {
  await using audit = await openLog('api')
  await using api = await startApi({ ...fakeBackends(), audit })
  await api.call('POST', '/containers/create?name=web', { Image: 'busybox', Env: ['KEY=hunter2'] })
  await api.call('GET', '/containers/json')
  await api.call('POST', '/containers/none/start')
  const { body, text } = await api.call<AuditEntry[]>('GET', '/shoal/audit?limit=5')
  assert.deepEqual(
    body.map(({ Action, Object, Status }) => `${Action} ${Object} ${Status}`),
    ['container start none 404', 'container create web 201'],
  )
  assert.doesNotMatch(text, /hunter2/)
  assert.equal((await api.call('GET', '/shoal/audit?limit=0')).status, 400)
  const events = `/events?since=1&until=${Date.now() / 1000 + 0.01}`
  assert.doesNotMatch((await api.call('GET', events)).text, /audit/)
  assert.match(
    (await api.call('GET', `${events}&filters={"type":["audit"]}`)).text,
    /"audit","Action":"container create"/,
  )
})

test('a flood of refusals hides no change from the API and the events, and pages have each entry once', async () => {
  await using audit = await openLog('pages')
  await using api = await startApi({ ...fakeBackends(), audit })
  audit.record(CHANGE)
  audit.record({ ...CHANGE, Role: 'operator', Object: 'db' })
  const startMs = Date.now()
  await eventually('a later instant', 1_000, async () => Date.now() > startMs || undefined)
  for (let count = 0; count < 2 * ENTRIES_MAX; count++) audit.record({ ...CHANGE, Status: 403, Object: `n${count}` })
  const objects = async (query: string): Promise<readonly string[]> =>
    (await api.call<AuditEntry[]>('GET', `/shoal/audit?${query}`)).body.map(entry => entry.Object)
  assert.deepEqual(await objects('limit=1'), ['n1999'])
  assert.deepEqual((await objects('limit=4')).toSorted(), ['db', 'n1998', 'n1999', 'web'])
  const all = await objects('limit=3000')
  assert.equal(all.length, ENTRIES_MAX + 2)
  const until = new Date().toISOString()
  const pages = await Promise.all([0, 400, 800].map(async at => objects(`until=${until}&limit=400&offset=${at}`)))
  assert.deepEqual(pages.flat(), all)
  assert.equal((await api.call('GET', '/shoal/audit?offset=5')).status, 400)
  const events = `/events?since=1&until=${Date.now() / 1000 + 0.01}&filters={"type":["audit"]}`
  assert.match((await api.call('GET', events)).text, /"ID":"web"/)
})
