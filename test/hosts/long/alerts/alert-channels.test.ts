/**
 * `shoal alert` on three real managers. The hosts have no way out of the lab: the names of the services lead to the
 * test's own server, through the daemon's proxy and with a private authority.
 */
import assert from 'node:assert/strict'
import { createHmac } from 'node:crypto'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { ApiClient } from '../../../../src/client/api-client.ts'
import { listener, MailReceiver, Port, succeed, WebReceiver } from '../../../support/channel-servers.ts'
import { dispose } from '../../../support/dispose.ts'
import { Lab, run, type Output } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'

const WAIT_MS = 150_000
const HOSTS = [1, 2, 3]
const NAMES = ['hooks.slack.com', 'discord.com', 'api.telegram.org', 'ntfy.sh', 'hc-ping.com']
const LOG_LINE = '<!channel> @everyone *bold* `code` & env-s3cret'
const folder = mkdtempSync(join(tmpdir(), 'alert-channels-'))
/** All that the command line has printed. */
const printed: string[] = []
let lab: Lab
let services: WebReceiver
let hooks: WebReceiver
let mail: MailReceiver
let proxy: Port

before(async () => {
  const [key, cert] = [join(folder, 'key.pem'), join(folder, 'cert.pem')]
  const made = await run('openssl', [
    ...[
      'req',
      '-x509',
      '-newkey',
      'ec',
      '-pkeyopt',
      'ec_paramgen_curve:P-256',
      '-nodes',
      '-days',
      '2',
      '-subj',
      '/CN=a',
    ],
    ...['-addext', `subjectAltName=IP:10.99.0.254,DNS:${NAMES.join(',DNS:')}`, '-keyout', key, '-out', cert],
  ])
  assert.equal(made.status, 0, made.stderr)
  process.env['SSL_CERT_FILE'] = cert
  const pem = readFileSync(cert, 'utf8') + readFileSync(key, 'utf8')
  lab = await Lab.up('shoalalert', 3)
  services = new WebReceiver(await listener(lab), pem)
  hooks = new WebReceiver(await listener(lab))
  mail = new MailReceiver(await listener(lab), { key: pem, cert: pem, password: 'mail#s3cret' })
  proxy = new Port(await listener(lab), socket =>
    socket.once('data', () => socket.write('HTTP/1.1 200 OK\r\n\r\n', () => services.serve(socket))),
  )
})
after(async () => {
  await dispose(services, hooks, mail, proxy, lab)
  rmSync(folder, { recursive: true })
})

async function shoal(args: string, input = '', host = 3): Promise<Output> {
  const output = await run('deploy/bin/shoal', ['-H', `unix://${lab.socket(host)}`, ...args.split(' ')], { input })
  printed.push(output.stdout, output.stderr)
  return output
}

async function ok(args: string, input = ''): Promise<string> {
  const { status, stdout, stderr } = await shoal(args, input)
  assert.equal(status, 0, `${args}: ${stdout}${stderr}`)
  return stdout
}

async function refusal(args: string, input = ''): Promise<string> {
  const { status, stdout, stderr } = await shoal(args, input)
  assert.notEqual(status, 0, stdout)
  return stderr
}

function api(host = 3): ApiClient {
  return new ApiClient({ kind: 'unix', path: lab.socket(host) })
}

function start(host: number): Promise<void> {
  return lab.start(host, '--https-proxy', `http://${proxy.place}`)
}

/** Kills the leader's daemon and manager, and starts them again. */
async function replaceLeader(): Promise<void> {
  const managers = (): Promise<string> =>
    lab.ok(3, 'node', 'ls', '--format', '{{.Hostname}} {{.Status}} {{.ManagerStatus}}')
  const host = Number(/^h(\d) \w+ Leader/m.exec(await managers())?.[1])
  await lab.lab('kill', String(host))
  await start(host)
  await eventually('three managers', WAIT_MS, async () =>
    (await managers()).match(/Ready (Leader|Reachable)/g)?.length === 3 ? true : undefined,
  )
}

test('channels of every kind are added as they are pasted, and take a test', async () => {
  assert.match(await refusal('alert ls'), /not a swarm manager/)
  await lab.form(3, 3)
  assert.match(await refusal('alert test'), /No channel yet/)
  assert.match(await ok('alert add slack', '\ufeffhttps://hooks.slack.com/services/T0/B0/s3cret\r\n'), /\(slack\)/)
  assert.match(await refusal('alert test slack'), /^slack: not delivered from h\d: the server has a name that/m)
  assert.match(await ok('alert ls'), /^slack +slack +failing/m)
  // The managers go on running, and must learn of the proxy all the same.
  for (const host of HOSTS) {
    await lab.lab('stop', String(host))
    await start(host)
  }
  await ok('alert add --replace --logs slack slack://T0/B0/s3cret')
  await ok('alert add --logs discord https://discord.com/api/webhooks/1/s3cret')
  await ok('alert add --logs telegram -', 'tgram://1:s3cret/-100\n')
  await ok('alert add ntfy ntfy://s3cret')
  await ok(`alert add mail smtp://me:mail#s3cret@${mail.place}?from=s3cret@example.test&to=ops@example.test`)
  await ok('alert add beat https://hc-ping.com/s3cret')
  await ok(`alert add --kind apprise apprise json://${hooks.place}/apprise/s3cret`)
  const [, key = ''] = /whsec_(\S+)/.exec(await ok(`alert add hook http://${hooks.place}/hook/s3cret`)) ?? []

  assert.equal((await ok('alert test')).match(/: delivered from h\d$/gm)?.length, 8)
  assert.deepEqual(new Set(services.received.map(({ headers }) => headers.host)), new Set(NAMES))
  assert.match(mail.mails[0]?.text ?? '', /^Subject: \[Shoal\] Test of this channel/m)
  assert.equal(hooks.bodies<{ title: string }>('/apprise')[0]?.title, 'Test of this channel')
  const { headers, body } = hooks.received.find(({ url }) => url.startsWith('/hook')) ?? assert.fail()
  const signed = `${String(headers['webhook-id'])}.${String(headers['webhook-timestamp'])}.${body}`
  const signature = createHmac('sha256', Buffer.from(key, 'base64')).update(signed).digest('base64')
  assert.equal(headers['webhook-signature'], `v1,${signature}`)
  assert.equal(await ok('alert ls --format {{.State}}'), 'ok\n'.repeat(8))
})

test('mistakes are refused with their cause', async () => {
  assert.match(await refusal('alert add https://hooks.slack.com/services/T0/B0/s3cret ops'), /comes before the address/)
  await assert.rejects(api().post('/shoal/alerts/channels', { Name: 'ntfy://s3cret', Address: 'ops' }), /comes before/)
  assert.match(await refusal('alert add ntfy ntfy://s3cret2'), /exists: --replace/)
  assert.match(await refusal('alert add again ntfy://s3cret'), /ntfy has this address already/)
  assert.match(await refusal('alert add other'), /an address is required/)
  assert.match(await refusal('alert add other nosuch://s3cret'), /neither Shoal nor apprise/)
  assert.match(await refusal('alert rm other'), /no such channel: there are only apprise, beat/)
  assert.match(await refusal('alert mute 2h'), /--for 2h/)
  assert.match(await refusal('alert mute --for 100d'), /between 1s and 90d/)
  hooks.answer = ({ url }, response) => response.writeHead(404).end(`Cannot POST ${url}`)
  assert.match(await refusal('alert test hook'), /404 Not Found: Cannot POST \/\*\*\*/)
  assert.match(await refusal('alert test apprise'), /apprise has failed.*404/)
  hooks.answer = succeed
  await ok('alert test hook apprise')
})

test('a mute is listed until it is ended', async () => {
  assert.match(await ok('alert mute --for 2d web crash-loop'), /^Muted web until .*\nMuted crash-loop until/)
  await ok('alert mute')
  assert.match(await ok('alert ls'), /^all alerts +(59 minutes|About an hour)$/m)
  assert.equal(await ok('alert unmute web'), 'Unmuted web\n')
  assert.match(await refusal('alert unmute web'), /no such mute/)
  await ok('alert unmute')
  assert.equal(await ok('alert ls --mutes -q'), '')
})

test('updates, drains and elections send nothing; a crash loop reaches channels that fail at first', async () => {
  const flags = ['--no-resolve-image', '--update-monitor', '1s', '--init']
  await lab.ok(3, 'service', 'create', '-d', '--name', 'web', '--replicas', '3', ...flags, 'busybox', 'sleep', '3600')
  services.received.length = 0
  hooks.received.length = 0
  for (const host of HOSTS) {
    await ok(`service update -q --env-add ROUND=${host} web`)
    await ok(`node update --availability drain h${host}`)
    await replaceLeader()
    await ok(`node update --availability active h${host}`)
  }

  const limitedAtMs: number[] = []
  let isStormy = true
  services.answer = (request, response) => {
    const { host } = request.headers
    if (isStormy && host === 'hooks.slack.com') return response.destroy()
    if (isStormy && host === 'api.telegram.org') return undefined
    if (host !== 'discord.com' || limitedAtMs.push(request.atMs) > 1) return succeed(request, response)
    return response.writeHead(429).end('{"retry_after":40}')
  }
  // It lasts as long as any trouble of the rounds would need to be told.
  const app = ['-e', 'API_TOKEN=env-s3cret', 'busybox', 'sh', '-c', `echo '${LOG_LINE}'; sleep 2; exit 3`]
  await lab.ok(3, 'service', 'create', '-d', '--name', 'app', ...flags, ...app)
  const first = await eventually('the first message', WAIT_MS, async () => hooks.bodies('/hook')[0])
  assert.equal(first.data.title, 'Service app keeps crashing: 0 of 1 replicas serving')
  assert.doesNotMatch(first.data.text, /everyone/)
  await ok('service rm app')
  await eventually('the end', WAIT_MS, async () => hooks.bodies('/hook')[1])
  await eventually(
    'the failures are shown',
    WAIT_MS,
    async () => {
      assert.match(
        await ok('alert ls'),
        /^slack +slack, with logs +failing +1 [^]*^telegram: .* not answered within 30 s/m,
      )
      assert.match((await shoal('status')).stdout, /channel slack[^]*closed the connection/)
      return true
    },
    1_000,
  )

  await replaceLeader()
  isStormy = false
  await eventually('all messages are delivered', WAIT_MS, async () => {
    const { Channels } = await api().get('/shoal/alerts')
    return Channels.every(({ Waiting, Error: error }) => Waiting === 0 && error === undefined) || undefined
  })
  const ids = hooks.bodies('/hook').map(({ data }) => data.id.slice(0, 8))
  assert.equal(ids.length, 2)
  const textsOf = (name: string): readonly string[] =>
    services.received.filter(({ headers }) => headers.host === name).map(({ body }) => body)
  for (const name of NAMES.slice(0, -1))
    assert.deepEqual([...new Set(textsOf(name).map(body => /message (\w{8})"/.exec(body)?.[1]))], ids, name)
  assert((limitedAtMs[1] ?? 0) - (limitedAtMs[0] ?? 0) >= 40_000)
  assert(textsOf('hooks.slack.com')[0]?.includes('| &lt;!channel&gt; @everyone *bold* `code` &amp; ***'))
  const history = await ok('alert history')
  assert.match(history, /resolved +critical +Service app keeps crashing +.*slack: delivered/)
  assert.match(history, /firing +critical +Service app keeps crashing: 0 of 1 .*slack: dropped/)
  assert(textsOf('hc-ping.com').length >= 2)
  assert.doesNotMatch(
    NAMES.filter(name => name !== 'ntfy.sh')
      .flatMap(textsOf)
      .join(),
    /s3cret/,
  )
})

test('no address is in what was printed, in logs, events, the audit log or a file', async () => {
  assert.equal(await ok('alert rm slack beat'), 'slack\nbeat\n')
  const audit = JSON.stringify(await api().get('/shoal/audit'))
  assert.match(audit, /"Action":"alert add","Object":"slack"/)
  const events = await lab.ok(3, 'events', '--since', '1h', '--until', '0s')
  assert.doesNotMatch([...printed, audit, events, ...HOSTS.map(host => lab.log(host))].join('\n'), /s3cret|mail#/)
  const files = await run('grep', [
    '-rlaE',
    '-D',
    'skip',
    '(B0/|1/|//)s3cret',
    ...HOSTS.map(h => join(lab.folder, `h${h}`)),
  ])
  assert.equal(files.stdout, '')
})
