/** Connections that a node refuses cost it no memory, at any of its ports. */
import assert from 'node:assert/strict'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { certificatePair } from '../../../support/certificate-pair.ts'
import { dispose } from '../../../support/dispose.ts'
import { Lab, run } from '../../../support/lab.ts'
import type { RefusedLoad, RefusedSort } from '../../../support/refused-connections-main.ts'
import { eventually } from '../../../support/until.ts'
import { VolumeLab, WAIT_MS } from '../../../support/volume-lab.ts'

const COUNT = 20_000
const GROWTH_MAX_MIB = 10
/** V8 returns free memory when a process has been idle for a while. */
const SETTLE_MS = 180_000
const QUIET_MS = 70_000
const CLIENT = fileURLToPath(new URL('../../../support/refused-connections-main.js', import.meta.url))
const folder = mkdtempSync(join(tmpdir(), 'shoal-refused-'))
const file = (name: string): string => join(folder, name)
const [FOREIGN, REMOVED] = [file('foreign.pem'), file('removed.pem')]
const PLAIN: readonly RefusedSort[] = [{ sends: 'nothing' }, { sends: 'garbage' }, { sends: 'http' }]
const SECURE: readonly RefusedSort[] = [...PLAIN, { sends: 'https' }, { sends: 'https', pair: FOREIGN }]
const PORTS: readonly (readonly [port: number, what: string, sorts: readonly RefusedSort[]])[] = [
  [
    2377,
    'the manager',
    [
      { sends: 'nothing' },
      { sends: 'garbage' },
      { sends: 'grpc' },
      { sends: 'raft', pair: FOREIGN },
      // These get furthest: their certificate is valid.
      ...(['grpc', 'raft', 'raft', 'raft'] as const).map(sends => ({ sends, pair: REMOVED })),
    ],
  ],
  [2376, 'the API', SECURE],
  [7443, 'the dashboard', SECURE],
  [9323, 'the metrics', PLAIN],
  [7946, 'a transfer of a volume', [...PLAIN, { sends: 'https' }, { sends: 'wrong-key' }]],
  [80, 'the HTTP ingress', PLAIN],
  [443, 'the HTTPS ingress', SECURE],
]
let lab: Lab

function keepCertificate(host: number, path: string): void {
  const read = (name: string): string =>
    readFileSync(join(lab.folder, `h${host}/data/swarm/certificates`, name), 'utf8')
  // Nodes send the root with their certificate.
  writeFileSync(path, read('swarm-node.crt') + read('swarm-root-ca.crt') + read('swarm-node.key'))
}

async function listeningPorts(): Promise<readonly number[]> {
  const { stdout } = await lab.lab('exec', '1', 'ss', '-Hltn')
  return [...new Set([...stdout.matchAll(/:(\d+) /g)].map(([, port]) => Number(port)))].sort((a, b) => a - b)
}

/** Resident memory in MiB of the daemon, the manager and the proxy of host 1. */
async function memory(): Promise<Readonly<Record<string, number>>> {
  const { stdout } = await run('pgrep', ['-f', `^haproxy .*${lab.folder}/h1/`])
  const proxies = stdout.trim().split('\n').map(Number)
  const of = (pid: number): number =>
    Number(/^VmRSS:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]) / 1024
  return {
    daemon: of(lab.pid(1, 'daemon')),
    manager: of(lab.pid(1, 'manager')),
    proxy: proxies.reduce((sum, pid) => sum + of(pid), 0),
  }
}

/** The garbage of the start would hide a growth. */
async function untilMemoryStopsFalling(): Promise<void> {
  const total = async (): Promise<number> => Object.values(await memory()).reduce((sum, mib) => sum + mib, 0)
  for (let [last, now] = [Infinity, await total()]; now < last - 1; [last, now] = [now, await total()])
    await sleep(QUIET_MS)
}

before(async () => {
  const pair = file('server.pem')
  writeFileSync(pair, certificatePair('h1'))
  const tls = { tlsverify: true, tlscacert: pair, tlscert: pair, tlskey: pair }
  const dashboard = { dashboard: 'tcp://0.0.0.0:7443', 'dashboard-cert': pair, 'dashboard-key': pair }
  writeFileSync(file('daemon.json'), JSON.stringify({ ...tls, ...dashboard, 'metrics-addr': '0.0.0.0:9323' }))
  lab = await Lab.up('shoalrefused', 2, { flags: ['--config-file', file('daemon.json'), '-H', 'tcp://0.0.0.0:2376'] })
  await lab.ok(2, 'swarm', 'init', '--advertise-addr', '10.99.0.2')
  keepCertificate(2, FOREIGN)
  await lab.ok(2, 'swarm', 'leave', '--force')
  await lab.form(2, 1)
  keepCertificate(2, REMOVED)
  await lab.ok(2, 'swarm', 'leave')
  await lab.ok(1, 'node', 'rm', '--force', 'h2')

  const cluster = new VolumeLab(lab)
  // With closed ports, the firewall would drop the client's packets before they reach the transfer's port.
  await cluster.shoal('swarm', 'update', '--http-ingress=true', '--closed-ports', 'false')
  // The hook keeps the transfer of the first copy open.
  const labels = ['volume.copies=1', 'volume.before=sleep 3600', 'http=app.example', 'http.port=80']
  await cluster.create(
    'app',
    ['data'],
    ...labels.flatMap(label => ['--label', `shoal.${label}`]),
    '--init',
    'busybox',
    'sleep',
    '3600',
  )
  await cluster.hostOf('app', 1)
  await lab.ok(2, 'swarm', 'join', '--token', await lab.ok(1, 'swarm', 'join-token', '-q', 'worker'), '10.99.0.1:2377')
  await eventually('the node listens on the ports of this test, and on no other', WAIT_MS, async () => {
    assert.deepEqual(
      await listeningPorts(),
      PORTS.map(([port]) => port).sort((a, b) => a - b),
    )
    return true
  })
  await untilMemoryStopsFalling()
})
after(async () => {
  await dispose(lab)
  rmSync(folder, { recursive: true })
})

for (const [port, what, sorts] of PORTS)
  test(`${COUNT} refused connections to ${what} cost neither memory nor log`, async t => {
    const [first, logged] = [await memory(), lab.log(1).length]
    const load: RefusedLoad = { port, count: COUNT, sorts }
    const { stdout, stderr } = await run(
      'bash',
      [lab.script, 'client', process.execPath, CLIENT, JSON.stringify(load)],
      {
        env: { LAB: lab.name },
        timeoutMs: 900_000,
      },
    )
    assert.equal(stdout, String(COUNT), stderr)
    // An idle process gathers a few MiB of garbage between collections, each at its own time.
    const lowest = new Map<string, number>()
    const figures = await eventually(
      'the memory is as before',
      SETTLE_MS,
      async () => {
        for (const [name, now] of Object.entries(await memory()))
          lowest.set(name, Math.min(now, lowest.get(name) ?? now))
        const changes = [...lowest].map(([name, now]) => ({ name, was: first[name] ?? 0, now }))
        const text = changes.map(({ name, was, now }) => `${name} ${was.toFixed(1)} -> ${now.toFixed(1)}`).join(', ')
        assert.ok(
          changes.every(({ was, now }) => now - was <= GROWTH_MAX_MIB),
          text,
        )
        return text
      },
      2_000,
    )
    t.diagnostic(`port ${port}, MiB: ${figures}`)
    const lines = lab.log(1).slice(logged).split('\n')
    assert.ok(lines.length < 50, lines.slice(0, 20).join('\n'))
  })
