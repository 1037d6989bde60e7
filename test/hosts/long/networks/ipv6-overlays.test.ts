/**
 * Which families work where: names, virtual IPs and published ports of overlays with IPv4, IPv6 and both, called from
 * outside and from containers, over TCP and UDP, on five hosts. Prints the table of docs/architecture/networking.md.
 */
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { AddressEchoServers, ECHO_PORTS, type EchoServer } from '../../../support/address-echo-servers.ts'
import { dispose } from '../../../support/dispose.ts'
import { Lab, run } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'

const HOSTS = [1, 2, 3, 4, 5]
const PREFIX = { 4: '10.99.0.', 6: 'fd99::' }
const CLIENT = { 4: '10.99.0.254', 6: 'fd99::254' }
const NETWORKS = [
  { name: 'IPv4', flags: [] },
  { name: 'IPv6', flags: ['--ipv4=false', '--ipv6'] },
  { name: 'both', flags: ['--ipv6'] },
]
const PROTOCOLS = ['tcp', 'udp'] as const
const PUBLISHED = { tcp: 8081, udp: 5353 }

/** "own": every task that answers sees the caller's address; "other": another one. */
const HEAD = ['networks', 'callers', 'names', 'virtual IP', 'UDP', 'port, outside', 'UDP', 'port, inside', 'UDP']
const ALL = ['own', 'own', 'own', 'own', 'own', 'own']
const EXPECTED = [
  ['IPv4', 'IPv4', 'yes', ...ALL],
  ['IPv4', 'IPv6', '-', '-', '-', 'other', 'other', '-', '-'],
  ['IPv6', 'IPv4', '-', '-', '-', 'other', 'other', 'other', 'other'],
  ['IPv6', 'IPv6', 'yes', ...ALL],
  ['both', 'IPv4', 'yes', ...ALL],
  ['both', 'IPv6', 'yes', ...ALL],
]

let lab: Lab
let servers: AddressEchoServers | undefined
before(async () => {
  lab = await Lab.up('shoalfamily', HOSTS.length)
  servers = new AddressEchoServers(lab)
  const give = (address: string, link: string): string[] => ['ip', 'address', 'add', `${address}/64`, 'dev', link]
  for (const host of HOSTS) await lab.lab('exec', String(host), ...give(`${PREFIX[6]}${host}`, 'eth0'), 'nodad')
  await lab.lab('client', ...give(CLIENT[6], 'br0'), 'nodad')
  await lab.form(HOSTS.length, 1)
})
after(async () => dispose(servers, lab))

function cell(answers: readonly unknown[], address: string): string {
  const seen = new Set(answers.map(answer => String(answer).split(' ')[1]))
  if (seen.has(undefined)) return seen.size === 1 ? '-' : 'some'
  return seen.size === 1 && seen.has(address) ? 'own' : 'other'
}

async function rowOf(network: string, family: 4 | 6, [first]: readonly EchoServer[]): Promise<readonly string[]> {
  assert(first !== undefined && servers !== undefined)
  const questions = ['web', 'tasks.web'].map(name => ({ name, family }))
  const [virtual = [], each = []] = (await servers.ask(first, [], questions)) as string[][]
  const isWhole = virtual.length === 1 && each.length === HOSTS.length
  const row = [network, `IPv${family}`, isWhole ? 'yes' : virtual.length + each.length === 0 ? '-' : 'some']
  const { stdout: own } = await run('nsenter', ['-t', first.pid, '--net', 'ip', '-o', 'address'])
  for (const protocol of PROTOCOLS) {
    const calls = virtual.flatMap(host => HOSTS.map(() => ({ protocol, host, port: ECHO_PORTS[protocol] })))
    // A task that is sent its own call sees its host.
    const others = (await servers.ask(first, calls)).filter(answer => !String(answer).startsWith(first.name))
    const seen = String(others[0]).split(' ')[1] ?? ''
    row.push(others.length === 0 ? '-' : cell(others, own.includes(` ${seen}/`) ? seen : ''))
  }
  for (const from of [undefined, first]) {
    for (const protocol of PROTOCOLS) {
      const hosts = HOSTS.filter(host => from?.host !== host).map(host => `${PREFIX[family]}${host}`)
      const answers = await servers.ask(
        from,
        hosts.map(host => ({ protocol, host, port: PUBLISHED[protocol] })),
      )
      // Whoever leaves its host has the host's address.
      row.push(cell(answers, from === undefined ? CLIENT[family] : `${PREFIX[family]}${from.host}`))
    }
  }
  return row
}

test("names, virtual IPs and published ports work over IPv4 and IPv6 as the manual's table says", async () => {
  const table: (readonly string[])[] = []
  for (const { name, flags } of NETWORKS) {
    const removal = await lab.dockerWith({ input: 'y\n' }, 1, 'network', 'rm', 'ingress')
    assert.equal(removal.status, 0, removal.stderr)
    await lab.ok(1, 'network', 'create', '-d', 'overlay', '--ingress', ...flags, 'ingress')
    await lab.ok(1, 'network', 'create', '-d', 'overlay', ...flags, 'front')
    const ports = PROTOCOLS.flatMap(each => ['-p', `${PUBLISHED[each]}:${ECHO_PORTS[each]}/${each}`])
    const service = ['--name', 'web', '--mode', 'global', '--network', 'front', '--stop-grace-period', '0s', ...ports]
    await lab.ok(1, 'service', 'create', '-q', ...service, 'busybox', 'sleep', '1000')
    const tasks = (await servers?.start(HOSTS)) ?? []
    for (const family of [4, 6] as const) table.push(await rowOf(name, family, tasks))
    servers?.[Symbol.dispose]()
    await lab.ok(1, 'service', 'rm', 'web')
    await eventually('the tasks are gone', 20_000, async () =>
      (await Promise.all(HOSTS.map(async host => lab.ok(host, 'ps', '-q')))).join('') === '' ? true : undefined,
    )
    await lab.ok(1, 'network', 'rm', 'front')
  }
  const widths = HEAD.map((_, at) => Math.max(...[HEAD, ...table].map(row => (row[at] ?? '').length)))
  for (const row of [HEAD, ...table]) console.log(row.map((text, at) => text.padEnd(widths[at] ?? 0)).join(' | '))
  assert.deepEqual(table, EXPECTED)
})
