/** Real connections to servers on loopback: TLS, proxies, mail, and the errors when they fail. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { messageOfNews, troubleOf } from '../../../../test/support/alert-drafts.ts'
import { certificatePair } from '../../../../test/support/certificate-pair.ts'
import { listener, MailReceiver, Port, succeed, WebReceiver } from '../../../../test/support/channel-servers.ts'
import { ForwardProxy } from '../../../../test/support/forward-proxy.ts'
import { until } from '../../../../test/support/until.ts'
import { make } from '../../../api/codec/codec.ts'
import { FakeClock } from '../../../platform/clock/fake-clock.ts'
import { trySend } from '../manager/delivery.ts'
import { createChannelSender } from './index.ts'
import { lazySender } from './lazy-sender.ts'

const LOCAL = certificatePair('localhost')
const REMOTE = certificatePair('hooks.example.test')
const MESSAGE = messageOfNews({ trouble: troubleOf('wéb\r\nBcc: x@example.test'), logLines: ['SELECT * FROM users'] })
const TLS = { key: LOCAL, cert: LOCAL }

/** @returns the error; undefined after a delivery */
async function send(
  address: string,
  { roots = LOCAL + REMOTE, proxies = {}, message = MESSAGE, clock = new FakeClock() } = {},
): Promise<string | undefined> {
  const sendAlert = createChannelSender({ roots: async () => roots, proxies: async () => proxies }, clock)
  const channel = make('AlertChannel', { address })
  return (await trySend({ clock, sendAlert }, { channel, message }, new AbortController().signal))?.error
}

test('a private authority counts once the host trusts it, and only for its names', async () => {
  await using server = new WebReceiver(await listener(), LOCAL)
  assert.match((await send(`https://localhost:${server.number}/`, { roots: REMOTE })) ?? '', /unknown authority/)
  assert.equal(await send(`https://${server.place}/`), 'the server has a certificate for another name')
  assert.equal(server.received.length, 0)
  assert.equal(await send(`https://localhost:${server.number}/`), undefined)
  assert.equal(server.bodies()[0]?.type, 'alert.firing')
})

test('requests go through the proxy, whose failures are told apart from those of the server', async () => {
  await using server = new WebReceiver(await listener(), REMOTE)
  await using proxy = await ForwardProxy.listen('hooks.example.test:443', server.number)
  const proxies = { https: proxy.url }
  assert.equal(await send('https://hooks.example.test/in', { proxies }), undefined)
  assert.equal(server.received[0]?.url, '/in')
  assert.equal(await send('https://other.example.test/in', { proxies }), 'the proxy answers 502 Bad Gateway')

  await using relay = new WebReceiver(await listener())
  assert.equal(await send('http://hooks.example.test/in', { proxies: { http: `me:pw@${relay.place}` } }), undefined)
  const [{ url, headers } = assert.fail()] = relay.received
  assert.deepEqual([url, headers['proxy-authorization']], ['http://hooks.example.test/in', `Basic ${btoa('me:pw')}`])
})

test('each failure is named, and no part of the address is', async () => {
  await using server = new WebReceiver(await listener())
  const address = `http://me:pa55word@${server.place}/hooks/s3cret?key=t0ken`
  server.answer = ({ url }, response) => response.writeHead(404).end(`No ${url} for pa55word\n\x1b[31m${server.place}`)
  assert.equal(await send(address), 'the server answers 404 Not Found: No /***/***?key=*** for *** ***')
  server.answer = (_, response) => response.writeHead(302, { location: `http://${server.place}/s3cret` }).end()
  assert.match((await send(address)) ?? '', /^the server answers 302 Found\. Redirects are not followed/)
  server.answer = (_, response) => response.destroy()
  assert.equal(await send(address), 'the server has closed the connection without an answer')
  assert.equal(await send(`https://${server.place}/`), 'the server does not speak TLS on this port')
  await server[Symbol.asyncDispose]()
  assert.match((await send(address)) ?? '', /^the server refuses the connection/)
  const proxies = { https: server.place }
  assert.match((await send('https://hooks.example.test/', { proxies })) ?? '', /^the proxy refuses the connection/)
})

test('an attempt at a silent server ends with its connection', async () => {
  await using silent = new Port(await listener(), socket => socket.resume())
  for (const address of ['http://', 'https://', 'smtp://', 'smtps://'].map(s => `${s}${silent.place}?to=a@b.test`)) {
    const clock = new FakeClock()
    const sending = send(address, { clock })
    await until(() => silent.connections === 1)
    await clock.advance(30_000)
    assert.equal(await sending, 'the server has not answered within 30 s')
    await until(() => silent.connections === 0)
  }
})

test('an endless answer is not read to its end', async () => {
  await using server = new WebReceiver(await listener())
  server.answer = (_, response) => response.writeHead(500).write('x'.repeat(200_000))
  assert.equal(
    await send(`http://${server.place}/`),
    `the server answers 500 Internal Server Error: ${'x'.repeat(200)}`,
  )
})

test('a text that a filter refuses goes out with its title alone', async () => {
  await using server = new WebReceiver(await listener())
  server.answer = (request, response) =>
    request.body.includes('SELECT') ? response.writeHead(403).end() : succeed(request, response)
  assert.equal(await send(`http://${server.place}/`), undefined)
  const [whole, brief] = server.bodies().map(({ data }) => data)
  assert.deepEqual([brief?.id, brief?.title], [whole?.id, whole?.title])
  assert.match(brief?.text ?? '', /^The channel has refused the details/)
})

test('mail goes out with STARTTLS or TLS, a stable id, and no header of the text', async () => {
  for (const secure of [false, true]) {
    await using server = new MailReceiver(await listener(), { ...TLS, secure, password: 'p@ss/#' })
    const address = `smtp${secure ? 's' : ''}://me:p@ss/#@localhost:${server.number}?from=s@a.test&to=b@a.test,c@a.test`
    assert.equal(await send(address), undefined)
    const [{ text, ...envelope } = assert.fail()] = server.mails
    assert.deepEqual(envelope, { user: 'me', isSecure: true, from: 's@a.test', to: ['b@a.test', 'c@a.test'] })
    assert.match(text, /^Message-ID: <abcdefgh12345678@a\.test>\r$/m)
    assert.match(text, /^Content-Type: text\/plain[^]*^It exits with status 3\.\r$/m)
    assert.doesNotMatch(text, /^Bcc/m)
  }
})

test('a mail server that refuses is quoted without the password, which never goes out in the clear', async () => {
  const refuse = ({ address }: { address: string }, _: unknown, done: (error?: Error) => void): void =>
    done(address.startsWith('no') ? new Error('Unknown here') : undefined)
  const options = { ...TLS, password: 'pa55word', onRcptTo: refuse, onMailFrom: refuse }
  await using server = new MailReceiver(await listener(), options)
  await using plain = new MailReceiver(await listener(), { ...options, disabledCommands: ['STARTTLS'] })
  const at = (login: string, query: string, { number } = server): string =>
    `smtp://${login}@localhost:${number}?${query}`
  const errors = [
    [await send(at('me:wr0ngword', 'to=b@a.test')), /refuses the login: 535 Wrong password \*\*\* for me/],
    [await send(at('me:pa55word', 'to=b@a.test&from=no@a.test')), /refuses the sender: 550 Unknown here/],
    [await send(at('me:pa55word', 'to=no@a.test&from=s@a.test')), /refuses the recipients: 550 Unknown here/],
    [await send(at('me:pa55word', 'to=b@a.test,no@a.test'), { message: messageOfNews() }), /recipient 2 of 2/],
    [await send(at('me:pa55word', 'to=b@a.test'), { roots: REMOTE }), /self-signed certificate.*must trust/],
    [await send(at('me:pa55word', 'to=b@a.test', plain)), /has no STARTTLS.*mode=insecure/],
  ] as const
  for (const [error = '', expected] of errors) assert.match(error, expected)
  assert.equal(plain.mails.length, 0)
  assert.equal(await send(at('me:pa55word', 'to=b@a.test&mode=insecure', plain)), undefined)
})

test("the manager's sender drops a message that became outdated while it connected", async () => {
  await using server = new WebReceiver(await listener(), LOCAL)
  const clock = new FakeClock()
  const sendAlert = lazySender({ roots: async () => LOCAL, proxies: async () => ({}) }, clock)
  const channel = make('AlertChannel', { address: `https://localhost:${server.number}/` })
  const outdated = { channel, message: MESSAGE, isOutdated: async () => true }
  assert.ok(await trySend({ clock, sendAlert }, outdated, new AbortController().signal))
  assert.equal(server.received.length, 0)
})
