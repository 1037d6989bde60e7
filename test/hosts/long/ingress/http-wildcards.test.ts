/** Wildcard certificates by DNS-01, from pebble through a real resolver: by delegation to the nodes, and by lego. */
import assert from 'node:assert/strict'
import { spawn, type ChildProcess } from 'node:child_process'
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import type { IngressStatus } from '../../../../src/features/ingress/model.ts'
import { AcmeServer } from '../../../support/acme-server.ts'
import { dispose } from '../../../support/dispose.ts'
import { Lab, run, type Output } from '../../../support/lab.ts'
import { unpackCurrentAcmeTools } from '../../../support/loopback-authority.ts'
import { NameServers } from '../../../support/name-servers.ts'
import { eventually } from '../../../support/until.ts'

const LIMIT_MS = 90_000
const HMAC_KEY = Buffer.from('the key of the external account.').toString('base64url')
const LEGO = '/usr/bin/lego'
const CREDENTIALS = {
  RFC2136_NAMESERVER: NameServers.PRIMARY,
  RFC2136_TSIG_ALGORITHM: 'hmac-sha256.',
  RFC2136_TSIG_KEY: NameServers.KEY.name,
  RFC2136_TSIG_SECRET: NameServers.KEY.secret,
  RFC2136_TTL: '1',
  RFC2136_POLLING_INTERVAL: '1',
  RFC2136_PROPAGATION_TIMEOUT: '3',
}
let lab: Lab
let authority: AcmeServer
let dns: NameServers
const holders: ChildProcess[] = []
before(async () => {
  authority = await AcmeServer.create({ resolver: NameServers.RESOLVER, bindings: { 'kid-1': HMAC_KEY } })
  Object.assign(process.env, authority.environment)
  lab = await Lab.up('shoalwild', 2)
  dns = await NameServers.start(lab, [
    '*.apps A 10.99.0.2',
    'acme.apps A 10.99.0.2',
    'edge A 10.99.0.1',
    '*.lego CNAME edge',
  ])
  await authority.start(lab, 1)
  await lab.form(2, 1)
  // As systemd-resolved does, on the node that the authority asks.
  await holdDnsPort(2, '127.0.0.53')
  await holdDnsPort(1, '10.99.0.1')
  await putSecret('create', 'eab', HMAC_KEY)
  await set('--acme-directory', authority.directory, '--acme-eab-kid', 'kid-1', '--acme-eab-secret', 'eab')
})
after(async () => {
  for (const holder of holders) holder.kill()
  await dispose(authority, dns, lab)
})

async function holdDnsPort(host: number, address: string): Promise<void> {
  const listen = `dgram.createSocket('udp4').bind(53, '${address}', () => net.createServer().listen(53, '${address}'))`
  const command = [lab.script, 'exec', `${host}`, process.execPath, '-e', listen]
  holders.push(spawn('bash', command, { env: { ...process.env, LAB: lab.name }, stdio: 'ignore' }))
  const sockets = (): Promise<Output> => lab.lab('exec', `${host}`, 'ss', '-Hlnt', 'src', `${address}:53`)
  await eventually(`port 53 of ${address}`, LIMIT_MS, async () => (await sockets()).stdout || undefined)
}

/** Runs `shoal` on the first host, where no name server answers. */
async function shoal(...args: readonly string[]): Promise<Output> {
  return lab.lab('exec', '1', join(process.cwd(), 'deploy/bin/shoal'), '-H', `unix://${lab.socket(1)}`, ...args)
}

async function set(...flags: readonly string[]): Promise<void> {
  const { status, stderr } = await shoal('swarm', 'update', ...flags)
  assert.equal(status, 0, stderr)
}

/** The file is outside the folders of the hosts. */
async function putSecret(verb: 'create' | 'update', name: string, text: string): Promise<void> {
  writeFileSync(join(lab.folder, 'secret'), text)
  const { status, stderr } = await shoal('secret', verb, name, join(lab.folder, 'secret'))
  assert.equal(status, 0, stderr)
}

function linesOf(variables: Readonly<Record<string, string>>): string {
  return Object.entries(variables)
    .map(entry => `${entry.join('=')}\n`)
    .join('')
}

async function serve(name: string, hosts: string): Promise<void> {
  const labels = ['--label', `shoal.http=${hosts}`, '--label', 'shoal.http.port=8080']
  await lab.ok(1, 'service', 'create', '-d', '--name', name, ...labels, 'busybox', 'httpd', '-f', '-p', '8080')
}

async function ingress(): Promise<IngressStatus> {
  const { stdout } = await run('curl', ['-s', '--unix-socket', lab.socket(1), 'http://shoal/shoal/ingress'])
  return JSON.parse(stdout) as IngressStatus
}

/** Waits for a problem whose message, followed by its remedy, matches. */
async function reported(pattern: RegExp): Promise<void> {
  await eventually(`the problem ${pattern.source}`, LIMIT_MS, async () => {
    assert.match((await ingress()).Problems.map(({ Message, Remedy }) => `${Message}: ${Remedy}`).join('\n'), pattern)
    return true
  })
}

/** Waits until curl trusts the name on both nodes, and a task answers. Returns the names of the certificate. */
async function namesServedFor(name: string): Promise<string> {
  let names = ''
  for (const host of [1, 2])
    names = await eventually(`${name} on h${host}`, LIMIT_MS, async () => {
      const flags = ['--resolve', `${name}:443:10.99.0.${host}`, '--cacert', authority.rootPath, '-w', '%{certs}']
      const { stdout } = await lab.lab('client', 'curl', '-s', '-m', '5', ...flags, `https://${name}/`)
      assert.match(stdout, /404 Not Found/, JSON.stringify((await ingress()).Certificates))
      return /Alternative Name:\s*(.*)/.exec(stdout)?.[1]
    })
  return names
}

async function listeners(): Promise<string> {
  return (await lab.lab('exec', '2', 'ss', '-Hlntu', 'src', '10.99.0.2:53')).stdout
}

test('a missing NS record is named, and with it the nodes prove a wildcard and close port 53 again', async () => {
  assert.equal(await listeners(), '')
  await serve('apps', '*.apps.test')
  await reported(
    /refused a certificate for \*\.apps\.test.*next try at.*"_acme-challenge\.apps\.test\. NS acme\.apps\.test\."/,
  )
  assert.match((await shoal('ingress', 'check')).stdout, /NS\s+acme\.apps\.test/)
  await eventually('port 53 to be open', LIMIT_MS, async () => /^udp.*\ntcp/.test(await listeners()) || undefined)
  await reported(/cannot answer DNS-01 challenges on port 53 of 10\.99\.0\.1.*h1\): stop the name server/)
  await dns.add('_acme-challenge.apps.test. 1 NS acme.apps.test.')
  // Ends the pause, unless the next try has succeeded already.
  await shoal('secret', 'rm', 'certificate._.apps.test')
  assert.equal(await namesServedFor('any.apps.test'), 'DNS:*.apps.test')
  await eventually('port 53 to be closed', LIMIT_MS, async () => (await listeners()) === '' || undefined)
})

test('a name under the wildcard uses it, and orders nothing', async () => {
  await serve('shop', 'shop.apps.test')
  await eventually('its route', LIMIT_MS, async () =>
    (await ingress()).Routes.find(({ Host, State }) => Host === 'shop.apps.test' && State === 'ready'),
  )
  assert.equal(await namesServedFor('shop.apps.test'), 'DNS:*.apps.test')
  assert.match((await shoal('ingress', 'inspect', 'shop.apps.test')).stdout, /"Host": "\*\.apps\.test"/)
})

test('a provider that cannot be used is named with the reason', async () => {
  const flags = ['--acme-dns-secret', 'dns', '--acme-dns-provider']
  assert.match((await shoal('swarm', 'update', ...flags, 'exec')).stderr, /supported providers/)
  await set(...flags, 'cloudflare')
  await serve('lego', '*.lego.test')
  await reported(/secret dns: it does not exist/)
  await putSecret('create', 'dns', 'CLOUDFLARE_DNS_API_TOKEN=no-token')
  await reported(/lego is built without the provider cloudflare/)
  await set('--acme-dns-provider', 'rfc2136')
  await reported(/secret dns: line 1 is not NAME=VALUE with one of RFC2136_TSIG_KEY/)
  await lab.lab('exec', '1', 'mount', '--bind', '/dev/null', LEGO)
  await putSecret('update', 'dns', linesOf(CREDENTIALS))
  await reported(/lego is not installed/)
  await lab.lab('exec', '1', 'umount', LEGO)
})

test('a resolver that does not see the zone is named, and with another lego proves a wildcard CNAME', async () => {
  // lego finds the addresses of the zone's name servers through the host.
  writeFileSync(join(lab.folder, 'hosts'), '127.0.0.1 localhost\n10.99.0.254 ns.test ns.test.\n')
  await lab.lab('exec', '1', 'mount', '--bind', join(lab.folder, 'hosts'), '/etc/hosts')
  await reported(/_acme-challenge\.lego\.test or its zone was not found.*split DNS.*--acme-dns-resolvers/)
  await set('--acme-dns-resolvers', NameServers.RESOLVER)
  assert.equal(await namesServedFor('any.lego.test'), 'DNS:*.lego.test')
})

test('with dns-01 for all names, one that points at no node gets its certificate, by a current lego', async () => {
  await lab.lab('exec', '1', 'mount', '--bind', join(await unpackCurrentAcmeTools(), 'lego'), LEGO)
  // As a manager leaves it that is killed during an order. No process has this id.
  mkdirSync('/dev/shm/shoal-lego-0-killed', { recursive: true })
  await set('--acme-challenge', 'dns-01')
  await serve('private', 'private.test')
  assert.equal(await namesServedFor('private.test'), 'DNS:private.test')
  const hosts = (await ingress()).Certificates.map(({ Host }) => Host)
  assert.deepEqual(hosts.sort(), ['*.apps.test', '*.lego.test', 'private.test'])
})

test('keys of the account and the provider are in no answer, log or file', async () => {
  const swarm = await run('curl', ['-s', '--unix-socket', lab.socket(1), 'http://shoal/swarm', 'http://shoal/secrets'])
  const answers = JSON.stringify(await ingress()) + swarm.stdout
  assert.match(answers, /acme-eab-kid/)
  for (const key of [HMAC_KEY, NameServers.KEY.secret]) {
    assert.ok(!answers.includes(key))
    const folders = [1, 2].map(host => join(lab.folder, `h${host}`))
    assert.equal((await run('grep', ['-rlF', '-D', 'skip', '-e', key, ...folders])).stdout, '')
  }
  assert.deepEqual(
    readdirSync('/dev/shm').filter(name => name.startsWith('shoal-lego-')),
    [],
  )
})
