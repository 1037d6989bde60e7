/** Certificates of the HTTP ingress through their life, and `shoal ingress`, which says what is wrong. */
import assert from 'node:assert/strict'
import { X509Certificate } from 'node:crypto'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { AcmeServer } from '../../../support/acme-server.ts'
import { dispose } from '../../../support/dispose.ts'
import { Lab, run, type Output } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'

const LIMIT_MS = 60_000
const VALIDITY_S = 30
const HAPROXY = '/usr/sbin/haproxy'
let lab: Lab
let authority: AcmeServer
before(async () => {
  authority = await AcmeServer.create({ validityS: VALIDITY_S, refused: ['refused.example.test'] })
  Object.assign(process.env, authority.environment)
  lab = await Lab.up('shoalcert', 2)
  await authority.start(lab, 1)
  await lab.form(2, 1)
  assert.match((await shoal('ingress', 'check')).stdout, /the HTTP ingress is off/)
  await lab.lab('exec', '2', 'mount', '--bind', '/dev/null', HAPROXY)
  await create('moved', {
    'traefik.enable': 'true',
    'traefik.http.routers.moved.rule': 'Host(`moved.example.test`)',
    'traefik.http.routers.moved.tls': 'true',
    'traefik.http.services.moved.loadbalancer.server.port': '8080',
  })
  assert.match((await shoal('ingress', 'ls')).stdout, /^moved\.example\.test .* off$/m)
  const set = await shoal('swarm', 'update', '--acme-directory', authority.directory)
  assert.equal(set.status, 0, set.stderr)
})
after(async () => {
  await dispose(authority, lab)
})

/** Runs `shoal` on the first host, where no name server answers. */
async function shoal(...args: readonly string[]): Promise<Output> {
  return lab.lab('exec', '1', join(process.cwd(), 'deploy/bin/shoal'), '-H', `unix://${lab.socket(1)}`, ...args)
}

async function serve(name: string, labels: Readonly<Record<string, string>>): Promise<void> {
  await create(name, { 'shoal.http': `${name}.example.test`, 'shoal.http.port': '8080', ...labels })
}

async function create(name: string, labels: Readonly<Record<string, string>>): Promise<void> {
  const flags = Object.entries(labels).flatMap(([label, value]) => ['--label', `${label}=${value}`])
  await lab.ok(1, 'service', 'create', '-d', '--name', name, ...flags, 'busybox', 'httpd', '-f', '-p', '8080')
}

/** Serial number of the certificate that a host presents for a name; undefined while it has none. */
async function serialOn(host: number, name: string): Promise<string | undefined> {
  const connect = `openssl s_client -connect 10.99.0.${host}:443 -servername ${name} </dev/null 2>/dev/null`
  const { stdout } = await lab.lab('client', 'sh', '-c', `${connect} | openssl x509 -noout -serial`)
  return /serial=(\w+)/.exec(stdout)?.[1]
}

/** Makes a file with a certificate of its own authority and the key, for two days. */
async function makeOwn(name: string): Promise<{ readonly path: string; readonly serial: string }> {
  const [key, cert] = [join(lab.folder, 'own.key'), join(lab.folder, 'own.crt')]
  const made = await run('openssl', [
    ...['req', '-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-days', '2'],
    ...['-subj', '/CN=own', '-addext', `subjectAltName=DNS:${name}`, '-keyout', key, '-out', cert],
  ])
  assert.equal(made.status, 0, made.stderr)
  const [path, pem] = [join(lab.folder, 'own.pem'), readFileSync(cert, 'utf8')]
  writeFileSync(path, pem + readFileSync(key, 'utf8'))
  return { path, serial: new X509Certificate(pem).serialNumber }
}

/** A check makes requests, and each node gets a new task or certificate in its own time. */
async function untilRight(host: string): Promise<string> {
  return eventually(`a check of ${host} without faults`, LIMIT_MS, async () => {
    const { status, stdout } = await shoal('ingress', 'check', host)
    assert.equal(status, 0, stdout)
    return stdout
  })
}

test('a node without HAProxy is named until it has it', async () => {
  await serve('web', {})
  const warning = /node \S*h2 does not serve: .*apt-get install haproxy/i
  const said = async (): Promise<string | undefined> => {
    const { status, stdout } = await shoal('ingress', 'check')
    return status === 1 && warning.test(stdout) ? stdout : undefined
  }
  await eventually('the report of the node', LIMIT_MS, said)
  assert.match(await lab.ok(1, 'info', '--format', '{{.Warnings}}'), /h2 does not serve .*haproxy/)
  await lab.lab('exec', '2', 'umount', HAPROXY)
  await eventually('the end of the report', LIMIT_MS, async () => ((await said()) === undefined ? true : undefined))
})

test('a service with labels of Traefik is served once the ingress is turned on', async () => {
  const resolve = ['--resolve', 'moved.example.test:443:10.99.0.1', '--cacert', authority.rootPath]
  await eventually('the service over HTTPS', LIMIT_MS, async () => {
    const url = 'https://moved.example.test/'
    const { stdout } = await lab.lab('client', 'curl', '-s', '-m', '5', ...resolve, '-w', '%{http_code}', url)
    // An empty folder: the task itself answers.
    return /404 Not Found[^]*404$/.test(stdout) ? true : undefined
  })
})

test('a certificate is renewed before it ends, on each node', async () => {
  const first = await eventually('a certificate', LIMIT_MS, async () => serialOn(1, 'web.example.test'))
  assert.match((await shoal('ingress', 'ls')).stdout, /^web\.example\.test +\/ +web +1\/1 +auto +ready$/m)
  const checked = await untilRight('web.example.test')
  assert.match(checked, /^https:\/\/web\.example\.test\/ +h1\S* +404 .* a task of web +Pebble .*, until 20/m)
  assert.match(checked, /^(Nothing is wrong|No errors): web\.example\.test on 2 node\(s\)\.\n$/m)
  for (const host of [1, 2])
    await eventually(`the next certificate on h${host}`, LIMIT_MS, async () => {
      const serial = await serialOn(host, 'web.example.test')
      return serial === undefined || serial === first ? undefined : true
    })
})

test('a certificate in a secret is served, and replaced with the secret', async () => {
  const servesOwn = async (serial: string): Promise<true | undefined> =>
    (await serialOn(2, 'own.example.test')) === serial ? true : undefined
  const first = await makeOwn('own.example.test')
  await lab.ok(1, 'secret', 'create', 'own', first.path)
  await serve('own', { 'shoal.http.tls': 'secret:own' })
  await eventually('the own certificate', LIMIT_MS, async () => servesOwn(first.serial))
  const next = await makeOwn('own.example.test')
  const updated = await shoal('secret', 'update', 'own', next.path)
  assert.equal(updated.status, 0, updated.stderr)
  await eventually('the next own certificate', LIMIT_MS, async () => servesOwn(next.serial))
  await untilRight('own.example.test')
  const { path } = await makeOwn('other.example.test')
  assert.match((await shoal('secret', 'update', 'own', path)).stderr, /not for own\.example\.test, but for other/)
})

test('a refused certificate is told with the message of the authority', async () => {
  await serve('refused', {})
  const said = await eventually('the refusal', LIMIT_MS, async () => {
    const { status, stdout } = await shoal('ingress', 'check', 'refused.example.test')
    return status === 1 && stdout.includes('refused a certificate') ? stdout : undefined
  })
  assert.match(said, /forbidden by policy.*next try at 20/)
  assert.match(said, /shoal secret rm certificate\.refused\.example\.test/)
  await lab.ok(1, 'secret', 'rm', 'certificate.refused.example.test')
  assert.match((await lab.docker(1, 'secret', 'rm', 'certificate.web.example.test')).stderr, /in use .* web/)
})

test('a certificate is issued by TLS-ALPN-01 while port 80 is closed', async () => {
  assert.match(
    (await shoal('swarm', 'update', '--acme-challenge', 'dns')).stderr,
    /is not http-01, tls-alpn-01 or dns-01/,
  )
  const set = await shoal('swarm', 'update', '--acme-challenge', 'tls-alpn-01')
  assert.equal(set.status, 0, set.stderr)
  const closed = 'add table inet closed; add chain inet closed out { type filter hook output priority 0; };'
  assert.equal((await lab.lab('client', 'nft', `${closed} add rule inet closed out tcp dport 80 reject`)).status, 0)
  await serve('alpn', {})
  const serial = await eventually('the certificate', LIMIT_MS, async () => serialOn(1, 'alpn.example.test'))
  await eventually('its renewal, on the other node too', LIMIT_MS, async () => {
    const next = await serialOn(2, 'alpn.example.test')
    return next === undefined || next === serial ? undefined : true
  })
  assert.doesNotMatch((await shoal('ingress', 'inspect', 'alpn.example.test')).stdout, /PRIVATE KEY/)
  await lab.lab('client', 'nft', 'delete table inet closed')
})

test('only nodes with the chosen label listen and have keys', async () => {
  const servesOnly = async (hosts: readonly number[]): Promise<void> => {
    await eventually(`only ${hosts.join(', ')} serve`, LIMIT_MS, async () => {
      for (const host of [1, 2]) {
        const hasKeys =
          (await lab.lab('exec', `${host}`, 'ls', `${lab.folder}/h${host}/exec/http-ingress`)).status === 0
        const serves = (await serialOn(host, 'own.example.test')) !== undefined
        if (serves !== hosts.includes(host) || hasKeys !== serves) return undefined
      }
      return true
    })
  }
  await shoal('swarm', 'update', '--http-nodes', 'edge=true')
  await servesOnly([])
  assert.match((await shoal('ingress', 'check')).stdout, /no node has the label edge=true/)
  await lab.ok(1, 'node', 'update', '--label-add', 'edge=true', 'h1')
  await servesOnly([1])
  await shoal('swarm', 'update', '--http-nodes', '')
  await servesOnly([1, 2])
})

test('a route that nodes keep closed is told with the reason', async () => {
  const path = join(lab.folder, 'users')
  writeFileSync(path, 'nobody')
  await lab.ok(1, 'secret', 'create', 'users', path)
  await serve('closed', { 'shoal.http.tls': 'off', 'shoal.http.auth': 'secret:users' })
  const said = await eventually('the reports of both nodes', LIMIT_MS, async () => {
    const { stdout } = await shoal('ingress', 'check', 'closed.example.test')
    return /is closed: .*\(on \S+, \S+\)/.test(stdout) ? stdout : undefined
  })
  assert.match(said, /closed\.example\.test\/ is closed: no user .* password/)
  assert.match((await shoal('ingress', 'ls')).stdout, /^closed\.example\.test .* closed$/m)
})
