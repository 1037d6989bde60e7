import assert from 'node:assert/strict'
import { syncBuiltinESMExports } from 'node:module'
import os from 'node:os'
import { test } from 'node:test'
import { messageOfNews, troubleOf } from '../../../../../test/support/alert-drafts.ts'
import { listener, MailReceiver } from '../../../../../test/support/channel-servers.ts'
import { Network } from '../../../../daemon/outbound/network.ts'
import { parseChannel } from '../index.ts'

// Google's relay refuses [127.0.0.1]: https://github.com/louislam/uptime-kuma/issues/4790
test("the greeting has the host's full name, or else the sender's domain", async t => {
  const greetings: string[] = []
  await using relay = new MailReceiver(await listener(), {
    onMailFrom: (_, { hostNameAppearsAs }, done) => {
      greetings.push(hostNameAppearsAs)
      done()
    },
  })
  const { destination } = parseChannel(`smtp://127.0.0.1:${relay.number}?from=ops@shop.example&to=ada@mail.example`, '')
  const network = new Network({ proxies: async () => ({}), roots: async () => '' })
  const message = messageOfNews({ trouble: troubleOf('web') })
  for (const name of ['tern', 'tern.hosts.example']) {
    const { mock } = t.mock.method(os, 'hostname', () => name)
    syncBuiltinESMExports()
    await destination.send({ message, network, signingKey: new Uint8Array(1), nowMs: 0, signal: t.signal })
    mock.restore()
    syncBuiltinESMExports()
  }
  assert.deepEqual(greetings, ['shop.example', 'tern.hosts.example'])
})
