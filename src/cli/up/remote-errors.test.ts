import assert from 'node:assert/strict'
import { test } from 'node:test'
import { messageOf } from '../../base/errors.ts'
import { apiError } from '../../client/api-client.ts'
import { toComposeError } from '../stack/load-for-command.ts'
import { withPortConflictHint } from './check-plan.ts'
import { isOutage } from './connection.ts'
import { retryOutdatedPlan } from './stack-state.ts'

function remote(code: string, message = 'any words'): Error {
  return apiError(400, JSON.stringify({ code, message }), { kind: 'unix', path: '/none' }, '/shoal/stacks/shop/deploy')
}

test('only an outdated plan is retried, whatever the message says', async () => {
  const errors = [remote('plan-outdated'), remote('invalid-spec', 'no longer holds'), remote('plan-outdated')]
  const deploy = async (): Promise<void> => {
    throw errors.shift() ?? new Error('too many attempts')
  }
  await assert.rejects(retryOutdatedPlan(deploy), /no longer holds/)
})

test('a missing or unreachable leader is an outage, and a refusal is not', () => {
  assert.ok(isOutage(remote('no-leader')))
  assert.ok(isOutage(remote('swarm-starting')))
  assert.ok(isOutage(remote('rpc-failed', 'service web: rpc error: code = Unavailable desc = closed')))
  assert.ok(!isOutage(remote('invalid-spec')))
})

test('a port conflict within the stack suggests --prune', () => {
  const error = remote('port-in-use', "service shop_new: port '80' is taken by service 'shop_old'")
  assert.match(messageOf(withPortConflictHint(error, 'shop')), /add --prune/)
})

test("the fields that are refused to a deployer get the file's keys, and its other refusals stay as they are", () => {
  const reword = (message: string): string =>
    messageOf(toComposeError(remote('out-of-scope', message), 'shop', { services: {}, placeOf: () => undefined }))
  assert.match(reword('refused:\nservice shop_web: capabilityAdd needs an admin'), /services\.web\.cap_add needs/)
  assert.equal(reword('service shop_web: sha256:ab may be an id'), 'service shop_web: sha256:ab may be an id')
})
