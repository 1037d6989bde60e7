import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SCHEMA } from '../../src/api/generated/schema.ts'
import { TIME_FIELD } from './redate.ts'

/** Fields that hold a length of time, without their `Ms`. */
const DURATIONS = `age ahead clientTimeout connectTimeout down drainTimeout duration gather headerTimeout interval
  jump keepAlive leaderless lease lifetime longestCertExpiry pause period renewBefore shutdownDelay stale
  tellAfter took`
/** Times that must stay: a node's marks or a certificate have them too, or their own part sees to a wrong clock. */
const OTHER_TIMES = 'checkpoint lastRun later nextRun notAfter now'

test('each field in milliseconds is redated, or known not to be', () => {
  const messages: readonly object[] = Object.values(SCHEMA.nested.shoal.nested.v1.nested)
  const fields = messages.flatMap(message => ('fields' in message ? Object.keys(message.fields as object) : []))
  const others = new Set(fields.filter(name => name.endsWith('Ms') && !TIME_FIELD.test(name)))
  const known = `${DURATIONS} ${OTHER_TIMES}`.split(/\s+/).map(name => `${name}Ms`)
  assert.deepEqual([...others].sort(), known.sort())
})
