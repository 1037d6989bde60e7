/** Addresses and texts of each provider. Every connection leads to a server on loopback, whatever its host. */
import assert from 'node:assert/strict'
import type { Socket } from 'node:net'
import { after, test } from 'node:test'
import { messageOfNews, troubleOf } from '../../../../test/support/alert-drafts.ts'
import { listener, succeed, WebReceiver, type Received } from '../../../../test/support/channel-servers.ts'
import type { AlertMessage } from '../../../api/generated/alerts.ts'
import { Network } from '../../../daemon/outbound/network.ts'
import { cleanAddress, splitAddress } from './address.ts'
import { parseChannel } from './index.ts'
import { parseSmtpUrl } from './providers/mail.ts'
import { signedHeaders } from './providers/webhook.ts'

const SLACK = 'https://hooks.slack.com/services/T000/B000/s3cret'
const DISCORD = 'https://discord.com/api/webhooks/1234/s3cret-_'
const BOT = '1234:s3cret_-'
const NASTY = '<!channel> @everyone <@U1> *b* _i_ ~s~ `c` ``` ||x|| [a](http://b.example) &amp; </pre> /stop :x: \\ 😀'
const receiver = new WebReceiver(await listener())
after(() => receiver[Symbol.asyncDispose]())

/** The request fields of all providers. */
interface Body extends Readonly<Record<string, unknown>> {
  readonly text: string
  readonly title: string
  readonly message: string
  readonly content: string
  readonly entities: readonly { readonly type: string; readonly offset: number; readonly length: number }[]
  readonly chat_id?: string | number
  readonly message_thread_id?: number
  readonly topic?: string
  readonly channel?: string
}

class LoopbackNetwork extends Network {
  origin = ''
  override async connect(host: string, port: number, signal: AbortSignal): Promise<Socket> {
    this.origin = `http://${host}:${port}`
    return super.connect('127.0.0.1', receiver.number, signal)
  }
  override async secure(socket: Socket): Promise<Socket> {
    this.origin = this.origin.replace('http', 'https').replace(/:443$/, '')
    return socket
  }
}

async function send(pasted: string, message = messageOfNews({ trouble: troubleOf('web') }), given = '') {
  const network = new LoopbackNetwork({ proxies: async () => ({}), roots: async () => '' })
  const { kind, destination } = parseChannel(cleanAddress(pasted), given)
  const done = new AbortController()
  const failure = await destination.send({
    message,
    network,
    signingKey: new Uint8Array(1),
    nowMs: 0,
    signal: done.signal,
  })
  done.abort()
  const { url, headers, body } = receiver.received.at(-1) as Received
  const json = JSON.parse(body || '{}') as Body
  const to = json.chat_id ?? json.topic ?? json.channel
  const way = [kind, network.origin + url, to, json.message_thread_id, headers.authorization]
  return { way: way.filter(part => part !== undefined).join(' '), json, failure }
}

const WAYS: Readonly<Record<string, readonly string[]>> = {
  [`slack ${SLACK}`]: [
    SLACK,
    `\ufeff "${SLACK}"\r\n`,
    `<${SLACK}>`,
    SLACK.slice('https://'.length),
    `curl -X POST -H 'Content-type: application/json' --data '{"text":"Hello, World!"}' ${SLACK}`,
    'slack://T000/B000/s3cret/',
    'slack://hook:T000-B000-s3cret@webhook',
  ],
  'slack https://slack.com/api/chat.postMessage #ops Bearer xoxb-1-2-s3cret': [
    'slack://xoxb-1-2-s3cret/#ops',
    'slack://xoxb:1-2-s3cret@%23ops',
  ],
  [`discord ${DISCORD}?wait=true`]: [
    DISCORD,
    `${DISCORD}/slack`,
    'discord://1234/s3cret-_/',
    'discord://s3cret-_@1234',
  ],
  [`discord ${DISCORD}?wait=true&thread_id=7`]: [`${DISCORD}\\?thread_id\\=7`, 'discord://1234/s3cret-_?thread=7'],
  [`telegram https://api.telegram.org/bot${BOT}/sendMessage -100`]: [
    `tgram://${BOT}/-100`,
    `tgram://bot${BOT}/-100/`,
    `telegram://${BOT}@telegram?chats=-100`,
    `https://api.telegram.org/bot${BOT}/sendMessage?chat_id=-100&amp;text=hello`,
  ],
  [`telegram https://api.telegram.org/bot${BOT}/sendMessage @ops 5`]: [
    `tgram://${BOT}/@ops:5`,
    `tgram://${BOT}/@ops?topic=5`,
  ],
  'ntfy https://ntfy.sh/ s3cret': [
    'ntfy://s3cret',
    'ntfy.sh/s3cret',
    'https://ntfy.sh/s3cret/',
    'ntfy://ntfy.sh/s3cret',
  ],
  'ntfy https://push.example/ ops Bearer tk_s3cret': [
    'ntfys://tk_s3cret@push.example/ops',
    'ntfy://push.example/ops?token=tk_s3cret',
    `ntfy://push.example/ops?auth=${btoa('Bearer tk_s3cret').replaceAll('=', '')}`,
  ],
  [`ntfy http://10.0.0.5:8080/ ops Basic ${btoa('me:p@ss')}`]: [
    'ntfy://me:p%40ss@10.0.0.5:8080/ops',
    'ntfy://me:p@ss@10.0.0.5:8080/ops',
  ],
  'webhook https://hooks.example/in': [
    'https://hooks.example/in',
    'jsons://hooks.example/in',
    'generic://hooks.example/in',
  ],
  'webhook http://hooks.example:80/in?a=b': ['HTTP://hooks.example/in?a=b', 'generic+http://hooks.example/in?a=b'],
  'heartbeat https://hc-ping.com/s3cret': ['https://hc-ping.com/s3cret'],
  'heartbeat https://kuma.example/api/push/s3cret?status=up&msg=OK&ping=': [
    'https://kuma.example/api/push/s3cret?status=up&msg=OK&ping=',
  ],
}

test('an address leads to the same place however it is written or pasted', async () => {
  for (const [way, addresses] of Object.entries(WAYS))
    for (const address of addresses) assert.equal((await send(address)).way, way, address)
  assert.equal((await send('https://push.example/ops', undefined, 'ntfy')).way, 'ntfy https://push.example/ ops')
  assert.equal(parseChannel('gotify://push.example/s3cret').kind, 'apprise')
})

test('a wrong address is refused with its cause, and without its text', () => {
  const refusals: readonly (readonly [address: string, cause: RegExp, kind?: string])[] = [
    [' ', /is empty/],
    ['s3cret', /begins with a scheme/],
    [`1234:${'s3cret'.repeat(6)}`, /needs its chat too/],
    ['s3cret@mail.example', /needs a server/],
    [`${SLACK}\n${SLACK}`, /several lines/],
    [`${SLACK} ${SLACK}`, /a blank/],
    [`https://a.example/${'s3cret'.repeat(400)}`, /at most 2000/],
    ['https://me:s3cret#1@a.example/', /write # as %23/],
    ['https://hooks.slack.com/services/T000/s3cret', /not the whole URL/],
    ['https://hooks.slack.com/triggers/T0/1/s3cret', /workflows/],
    ['slack://T000/B000/s3cret?color=good', /option "color" is not supported/],
    ['https://discord.com/channels/1/s3cret', /not a Discord webhook/],
    [`tgram://${BOT}`, /lacks a chat/],
    [`tgram://${BOT}/1/2`, /one chat/],
    ['https://t.me/s3cret_bot', /lacks the bot's token/],
    ['ntfy://push.example', /must end in a topic/],
    ['ntfy://push.example/s3cret/other', /one topic/],
    ['smtp://me:s3cret@mail.example?from=a@mail.example', /lacks a recipient; put it in quotes/],
    ['smtp://me:s3cret@mail.example:99999?to=a@b.example', /server or port/],
    ['smtp://me:s3cret@mail.example?to=a', /not a mail address/],
    ['smtp://mail.example?to=a@b.example%0d%0aBcc:s3cret', /not a mail address/],
    ['ntfy://s3cret', /not an address of the kind slack/, 'slack'],
    [SLACK, /one of slack, discord/, 'teams'],
  ]
  for (const [address, cause, kind] of refusals)
    assert.throws(
      () => parseChannel(cleanAddress(address), kind),
      ({ code, message }: Error & { code?: string }) =>
        code === 'bad-channel' && cause.test(message) && !message.includes('s3cret'),
      address,
    )
})

test('a mail address gives server, login and encryption, whatever the password has in it', () => {
  const read = (text: string): string => {
    const { host, port, encryption, login, from, to } = parseSmtpUrl(splitAddress(cleanAddress(text)))
    return [host, port, encryption, login?.user, login?.pass, from.address, ...to].join(' ')
  }
  const to = '?to=ops+a@b.example'
  const expected = {
    [`smtp://me@b.example:p@s:s/#?%@mx.example${to}`]: 'mx.example 587 starttls me@b.example p@s:s/#?% me@b.example',
    [`smtps://me:p%40ss@mx.example${to}&from=Ops <c@b.example>`]: 'mx.example 465 tls me p@ss c@b.example',
    [`smtp://me:pw@mx.example:465/${to}`]: 'mx.example 465 tls me pw ops+a@b.example',
    [`smtp://me:pw@mx.example${to}&encryption=None`]: 'mx.example 25 none me pw ops+a@b.example',
    [`smtp://mx.example${to}`]: 'mx.example 25 offered   ops+a@b.example',
    [`smtp://localhost${to}`]: 'localhost 25 none   ops+a@b.example',
    'smtp://[::1]:2525/?fromAddress=c@b.example&toAddresses=ops+a@b.example': '::1 2525 none   c@b.example',
    'mailto://me:a b c@gmail.com/ops+a@b.example': 'smtp.gmail.com 587 starttls me@gmail.com a b c me@gmail.com',
    [`mailtos://b.example${to}&smtp=mx.example&user=me&pass=pw`]: 'mx.example 587 starttls me pw me@b.example',
  }
  for (const [address, settings] of Object.entries(expected)) assert.equal(read(address), `${settings} ops+a@b.example`)
})

test('a webhook is signed as in the example of Standard Webhooks', () => {
  const key = Buffer.from('MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw', 'base64')
  const headers = signedHeaders(key, 'msg_p5jXN8AQM9LWM0D4loKWxJek', 1614265330, '{"test": 2432232314}')
  assert.equal(headers['webhook-signature'], 'v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE=')
})

test('names and log lines stay text in the markup of each service', async () => {
  const message = messageOfNews({ trouble: troubleOf(NASTY, { cause: '# a\n- b' }), logLines: [NASTY, '\x1b[2J'] })
  const slack = (await send(SLACK, message)).json
  assert.doesNotMatch(slack.text, /[<>]|&(?!amp;|lt;|gt;)|\x1b/)
  assert.deepEqual([slack['mrkdwn'], slack['link_names'], slack['parse']], [false, undefined, 'none'])
  const plain = slack.text.replaceAll('&lt;', '<').replaceAll('&gt;', '>').replaceAll('&amp;', '&')
  assert.equal(plain.split(NASTY).length, 3)

  const discord = (await send(DISCORD, message)).json
  const content = discord.content.replace(/^\*\*(.*)\*\*$/m, '$1')
  assert.deepEqual(discord['allowed_mentions'], { parse: [] })
  assert.doesNotMatch(content.replace(/\\./g, ''), /[*_~`|<>[\]@:\\]|^[#-]/m)
  assert.equal(content.replace(/\\(.)/g, '$1'), plain)

  const { text, entities, parse_mode: mode } = (await send(`tgram://${BOT}/1`, message)).json
  assert.deepEqual([text, mode], [plain, undefined])
  for (const { index } of plain.matchAll(/[@/#]/g))
    assert(entities.some(({ type, offset, length }) => type === 'code' && index >= offset && index < offset + length))

  const ntfy = (await send('ntfy://ops', message)).json
  assert.deepEqual([`${ntfy.title}\n${ntfy.message}`, ntfy['markdown']], [plain, undefined])
})

test('the longest messages fit each service, with whole characters and their last line', async () => {
  const long = (unit: string, length: number): string => unit.repeat(length).slice(0, length)
  const longest = (unit: string): readonly AlertMessage[] => {
    const trouble = troubleOf('web', { title: long(unit, 200), cause: long(unit, 1000), remedy: long(unit, 1000) })
    const logLines = Array.from({ length: 10 }, () => long(unit, 300))
    return [messageOfNews({ trouble, logLines }), messageOfNews(...Array.from({ length: 200 }, () => ({ trouble })))]
  }
  for (const message of ['&', '*', '@a ', 'a😀', '語'].flatMap(longest)) {
    const telegram = (await send(`tgram://${BOT}/1`, message)).json
    assert(telegram.entities.length <= 100)
    const texts: readonly (readonly [string, number, BufferEncoding])[] = [
      [(await send(SLACK, message)).json.text, 4000, 'latin1'],
      [(await send(DISCORD, message)).json.content, 2000, 'latin1'],
      [telegram.text, 4096, 'latin1'],
      [(await send('ntfy://ops', message)).json.message, 4096, 'utf8'],
    ]
    for (const [text, limit, unit] of texts) {
      assert(Buffer.byteLength(text, unit) <= limit)
      assert.doesNotMatch(text, /\p{Cs}/u)
      assert.match(text, /(Remedy|and \d+ more)[^]*message abcdefgh$/)
    }
  }
})

test('refusals and pauses are read as each service writes them', async t => {
  t.after(() => (receiver.answer = succeed))
  const failureOf = async (address: string, status: number, body: string, headers = {}) => {
    receiver.answer = (_, response) => response.writeHead(status, headers).end(body)
    return (await send(address)).failure
  }
  assert.equal((await failureOf(SLACK, 429, 'rate_limited', { 'retry-after': '30' }))?.retryAfterMs, 30_000)
  assert.equal((await failureOf(DISCORD, 429, '{"message":"limited","retry_after":1.5}'))?.retryAfterMs, 1_500)
  assert.equal((await failureOf(`tgram://${BOT}/1`, 429, '{"parameters":{"retry_after":7}}'))?.retryAfterMs, 7_000)
  assert.equal((await failureOf(SLACK, 410, 'channel_is_archived'))?.serverMessage, 'channel_is_archived')
  assert.equal(
    (await failureOf('slack://xoxb-1/ops', 200, '{"ok":false,"error":"not_in_channel"}'))?.serverMessage,
    'not_in_channel',
  )
  assert.match((await failureOf('https://hc-ping.com/a', 200, 'OK (not found)'))?.error ?? '', /not know this check/)
  assert.match((await failureOf('ntfy://ops', 200, '<html>Log in'))?.error ?? '', /not from ntfy/)

  receiver.answer = (request, response) =>
    request.body.includes('"-1"')
      ? response.writeHead(400).end('{"parameters":{"migrate_to_chat_id":-1002}}')
      : succeed(request, response)
  const moved = await send(`tgram://${BOT}/-1`)
  assert.deepEqual([moved.failure, moved.json.chat_id], [undefined, -1002])
})
