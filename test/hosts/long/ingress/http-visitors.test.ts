/** Visitors of both address families on a cluster that has only IPv4, and what the cluster notices without any. */
import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { certificatePair } from '../../../support/certificate-pair.ts'
import { dispose } from '../../../support/dispose.ts'
import { awaitStatus, routeFlags, statusAt, withoutFailedVisits } from '../../../support/lab-visitors.ts'
import { Lab } from '../../../support/lab.ts'
import { onHost, outside, serveOn, shell, shoal, WAIT_MS } from '../../../support/network-lab.ts'
import { eventually } from '../../../support/until.ts'

const FAMILIES = { IPv4: ['10.98.1.1', '10.98.2.1'], IPv6: ['[fd99:1::1]', '[fd99:2::1]'] } as const
const CONNECTIONS = 10_000
/**
 * Opens the connections, and then makes a second request on each. The second host takes one in twenty, since some
 * machines allow only 20,000 open files, and HAProxy reserves two for each connection.
 */
const CROWD = `
  const sockets = [], request = "GET /.well-known/shoal-health HTTP/1.1\\r\\nHost: x\\r\\n\\r\\n"
  const ask = socket => new Promise(done => socket.once("data", done).write(request))
  const address = () => process.argv[1] + (sockets.length % 20 === 0 ? "0" : "")
  const open = () => ask(sockets[sockets.push(require("net").connect(80, address())) - 1])
  Promise.all(Array.from({ length: 50 }, async () => { while (sockets.length < ${CONNECTIONS}) await open() }))
    .then(() => Promise.all(sockets.map(ask)))
    .then(all => { console.log(all.filter(answer => answer.includes(" 200 ")).length); process.exit() })`
let lab: Lab

before(async () => {
  lab = await Lab.up('shoalvisitors', 2)
  await lab.form(2, 1)
  await shoal(lab, 'swarm', 'update', '--http-ingress', 'true')
  await serveOn(
    lab,
    1,
    'web',
    routeFlags(
      'web.test',
      'routes.a.host=rate.test',
      'routes.a.rate=2/1h',
      'routes.b.host=private.test',
      'routes.b.allow=10.98.1.0/24,fd99:1::/64',
    ),
  )
  await awaitStatus(lab, '10.99.0.1', 'web.test', 200)
})
after(async () => dispose(lab))

test('a host that gets an IPv6 address serves it without an interruption, and containers stay on IPv4', async () => {
  await withoutFailedVisits(lab, 'web.test', ['10.99.0.1'], async () => {
    const add = (last: number, link: string): string =>
      `for i in 1 2; do ip addr add 10.98.$i.${last}/24 dev ${link}; ` +
      `ip addr add fd99:$i::${last}/64 dev ${link} nodad; done`
    await shell(onHost(lab, 2), add(10, 'eth0'))
    await shell(onHost(lab, 1), add(1, 'eth0'))
    await shell(outside(lab), add(2, 'br0'))
    await withoutFailedVisits(lab, 'web.test', ['[fd99:1::1]'], () =>
      awaitStatus(lab, '[fd99:1::1]', 'private.test', 200),
    )
  })
  assert.doesNotMatch(
    await lab.ok(1, 'exec', await serveOn(lab, 1, 'later', ['-p', '8080:80']), 'ip', 'addr'),
    /inet6 fd/,
  )
  await awaitStatus(lab, '[fd99:1::1]:8080', 'x', 200)
})

for (const [family, [first, second]] of Object.entries(FAMILIES))
  test(`${family} visitors have their own rate limits and rights, and ${CONNECTIONS} connections`, async () => {
    await awaitStatus(lab, first, 'rate.test', 429)
    assert.equal(await statusAt(lab, second, 'rate.test'), 200)
    assert.deepEqual(
      [await statusAt(lab, first, 'private.test'), await statusAt(lab, second, 'private.test')],
      [200, 403],
    )
    assert.equal(
      await shell(outside(lab), `exec ${process.execPath} -e '${CROWD}' ${first.replace(/[[\]]/g, '')}`),
      String(CONNECTIONS),
    )
  })

test('no request of either family fails while the daemon is killed and started', async () => {
  await withoutFailedVisits(lab, 'web.test', Object.values(FAMILIES).flat(), async () => {
    await lab.lab('kill', '1')
    await lab.start(1)
    await eventually('the ingress is checked', WAIT_MS, () => shoal(lab, 'ingress', 'check', 'web.test'))
  })
})

test('forwarding is turned on again', async () => {
  await shell(onHost(lab, 1), 'sysctl -w net.ipv4.ip_forward=0 net.ipv6.conf.all.forwarding=0')
  for (const [address] of Object.values(FAMILIES)) await awaitStatus(lab, address, 'web.test', 200)
  await shoal(lab, 'network', 'doctor')
})

test('rules in DOCKER-USER for IPv4 alone keep IPv6 visitors out', async () => {
  await shell(onHost(lab, 1), 'iptables -I DOCKER-USER -s 192.0.2.1 -j DROP')
  await awaitStatus(lab, '[fd99:1::1]', 'web.test', 0)
  await shell(onHost(lab, 1), 'ip6tables -I DOCKER-USER -s fd99:2::2 -j DROP')
  await awaitStatus(lab, '[fd99:1::1]', 'web.test', 200)
  assert.equal(await statusAt(lab, '[fd99:2::1]', 'web.test'), 0)
})

test('a new route verifies its tasks, and broken sites are reported without a visitor', async () => {
  const pem = join(lab.folder, 'pair.pem')
  writeFileSync(pem, certificatePair('tls.test'))
  await lab.ok(1, 'secret', 'create', 'pair', pem)
  const mounts = ['/usr:/usr', '/usr/lib:/lib', '/usr/lib64:/lib64'].map(
    each => `--mount=type=bind,ro,src=${each.replace(':', ',dst=')}`,
  )
  await serveOn(
    lab,
    1,
    'tls',
    [...routeFlags('tls.test', 'protocol=https'), '--secret=pair', ...mounts],
    'exec /usr/bin/openssl s_server -www -accept 80 -cert /run/secrets/pair',
  )
  const label = (name: string, text: string): Promise<string> =>
    lab.ok(1, 'service', 'update', '-d', '--label-add', `shoal.http.${text}`, name)
  await label('web', 'port=81')
  const since = new Date().toISOString()
  await eventually(
    'both troubles',
    2 * WAIT_MS,
    async () => {
      const { stdout } = await lab.shoal(1, 'status')
      return (/refuse connections on port 81/.test(stdout) && /cannot verify the certificate/.test(stdout)) || undefined
    },
    3_000,
  )
  assert.equal(await shoal(lab, 'ingress', 'logs', '--since', since), '')
  for (const [text, status] of [
    ['verify=true', 503],
    ['verify=secret:pair', 200],
    ['server-name=other.test', 503],
    ['verify=false', 200],
  ] as const) {
    await label('tls', text)
    await awaitStatus(lab, '10.99.0.1', 'tls.test', status)
  }
})

test('docker stack deploy cannot open a site by renaming its service', async () => {
  const deploy = (name: string, guard: object): Promise<string> => {
    const labels = { 'shoal.http': 'wiki.test', 'shoal.http.port': '80', ...guard }
    const file = join(lab.folder, 'wiki.yml')
    const service = { image: 'busybox', init: true, command: 'httpd -f', deploy: { labels } }
    writeFileSync(file, JSON.stringify({ version: '3.8', services: { [name]: service } }))
    return lab.ok(1, 'stack', 'deploy', '--resolve-image=never', '--prune', '-c', file, 'wiki')
  }
  await deploy('old', { 'shoal.http.allow': '192.0.2.0/24' })
  await eventually(
    'a revision',
    WAIT_MS,
    async () => /succeeded/.test(await shoal(lab, 'stack', 'history', 'wiki')) || undefined,
  )
  await assert.rejects(deploy('new', {}), /would lose its "allow" list/)
})

test('turning the ingress off stops a proxy whose supervisor has just died', async () => {
  const folder = join(`/proc/${lab.pid(1, 'daemon')}/root`, lab.folder, 'h1/exec/http-ingress')
  const read = (name: string): unknown => JSON.parse(readFileSync(join(folder, name), 'utf8'))
  const proxy = read('haproxy.pid') as number
  process.kill((read('keeper.json') as { readonly pid: number }).pid, 'SIGKILL')
  await shoal(lab, 'swarm', 'update', '--http-ingress', 'false')
  await eventually(
    'it has ended',
    WAIT_MS,
    async () => !(await shell(outside(lab), `ps -o args= -p ${proxy} || true`)).includes('-W') || undefined,
  )
})
