import assert from 'node:assert/strict'
import { test } from 'node:test'
import { certificatePair } from '../../../../test/support/certificate-pair.ts'
import { certificateWarning } from './create-update.ts'

test('only a certificate that is not valid now gets a warning', () => {
  const data = Buffer.from(certificatePair('a.test')).toString('base64')
  assert.equal(certificateWarning(data, Date.now()), undefined)
  assert.match(certificateWarning(data, Date.parse('2999-01-01')) ?? '', /certificate in this secret expired at/)
  assert.equal(certificateWarning(btoa('-----BEGIN PRIVATE KEY-----'), Date.now()), undefined)
})
