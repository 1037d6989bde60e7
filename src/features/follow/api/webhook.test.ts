import assert from 'node:assert/strict'
import { test } from 'node:test'
import { streamOf } from '../../../base/rpc.ts'
import { hasValidSignature } from './webhook.ts'

const delivery = (headers: Readonly<Record<string, string>>, ...body: readonly (string | Buffer)[]) => ({
  header: (name: string) => headers[name],
  body: streamOf(...body.map(part => Buffer.from(part))),
})

test("the example of GitHub's manual is accepted in pieces, and no other body", async () => {
  const headers = { 'x-hub-signature-256': 'sha256=757107ea0eb2509fc211221cce984b8a37570b6d7586c22c46f4379c8b043e17' }
  assert(await hasValidSignature(delivery(headers, 'Hello, ', 'World!'), "It's a Secret to Everybody"))
  assert(!(await hasValidSignature(delivery(headers, 'Hello, World?'), "It's a Secret to Everybody")))
})

test('the example of Standard Webhooks is accepted, and no other id', async () => {
  const headers = {
    'webhook-id': 'msg_p5jXN8AQM9LWM0D4loKWxJek',
    'webhook-timestamp': '1614265330',
    'webhook-signature': 'v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE=',
  }
  const [secret, body] = ['whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw', '{"test": 2432232314}']
  assert(await hasValidSignature(delivery(headers, body), secret))
  assert(!(await hasValidSignature(delivery({ ...headers, 'webhook-id': 'other' }, body), secret)))
})

test('a stack without a secret takes no empty token, and a body has a limit', async () => {
  assert(!(await hasValidSignature(delivery({ 'x-gitlab-token': '' }), '')))
  const large = delivery({ 'x-gitea-signature': '00' }, Buffer.alloc(25 * 2 ** 20), 'x')
  await assert.rejects(hasValidSignature(large, 'secret'), { code: 'body-too-large' })
})
