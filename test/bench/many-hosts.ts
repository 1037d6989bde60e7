import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { Lab } from '../support/lab.ts'
import { Peer } from '../support/peer.ts'
import { eventually } from '../support/until.ts'
import { shellFor, type Shell } from './commands.ts'
import { parallel, processorMs, quantile, timed, type Row } from './measure.ts'

const MANAGERS = [1, 2, 3]
const TASKS_PER_HOST = 10
const TIMEOUT_MS = 1_800_000
const POLL_MS = 500
const IDLE_MS = 15_000
const LISTINGS = 9

/** A service with ten tasks on each host, on an overlay and with a published port: its start, update and inspection. */
export async function manyHosts(
  count: number,
  withSwarm: boolean,
): Promise<readonly (Row & { readonly peer: number | undefined })[]> {
  assert.ok(count >= MANAGERS.length, `--hosts must be at least ${MANAGERS.length}`)
  const rows = await onShoal(count)
  const peers = withSwarm ? await onSwarm(count) : []
  return rows.map(row => ({ ...row, peer: peers.find(({ name }) => name === row.name)?.value }))
}

async function onShoal(count: number): Promise<readonly Row[]> {
  await using lab = await Lab.up('shoalhostsb', 0, { images: false, idleHosts: count })
  const hosts = Array.from({ length: count }, (_, at) => at + 1)
  await parallel(hosts, 3, host => lab.start(host))
  await lab.importBusybox(hosts)
  await lab.form(count, MANAGERS.length)
  const rows = await runService(shellFor(lab.socket(1), lab.folder), count)
  const usedMs = (of: readonly number[], what: 'daemon' | 'manager'): number =>
    of.reduce((sum, host) => sum + processorMs(lab.pid(host, what)), 0)

  const managersMs = usedMs(MANAGERS, 'manager')
  await sleep(IDLE_MS)
  const idlePercent = (100 * (usedMs(MANAGERS, 'manager') - managersMs)) / IDLE_MS

  const daemonsMs = usedMs(hosts, 'daemon')
  const doctorMs = await timed(async () => {
    const { status, stdout, stderr } = await lab.shoal(1, 'network', 'doctor')
    assert.equal(status, 0, stdout + stderr)
  })
  return [
    ...rows,
    { name: 'hosts.idle.managers', value: idlePercent, unit: '% of a processor' },
    { name: 'hosts.doctor', value: doctorMs, unit: 'ms' },
    { name: 'hosts.doctor.cpu.per.daemon', value: (usedMs(hosts, 'daemon') - daemonsMs) / count, unit: 'ms' },
  ]
}

async function onSwarm(count: number): Promise<readonly Row[]> {
  await using peer = await Peer.up('shoalhostsbdk', count)
  await peer.form(MANAGERS.length)
  return await runService(shellFor(peer.socket(), peer.folder), count)
}

async function runService(shell: Shell, hosts: number): Promise<readonly Row[]> {
  const tasks = hosts * TASKS_PER_HOST
  const until = (command: string): Promise<string> => eventually(command, TIMEOUT_MS, () => shell(command), POLL_MS)
  // Swarm's default subnets have only 256 addresses.
  await shell('echo y | docker network rm ingress')
  await until('docker network create -d overlay --ingress --subnet 10.20.0.0/16 mesh')
  await shell('docker network create -d overlay --subnet 10.21.0.0/16 app')
  const startMs = await timed(async () => {
    await shell(
      `docker service create -d --no-resolve-image --init --name web --network app -p 8080:80 --replicas ${tasks} ` +
        `--update-order start-first --update-parallelism ${hosts} --update-monitor 1s busybox httpd -f`,
    )
    await until(`docker service ls | grep ' ${tasks}/${tasks} '`)
  })
  const list = (): Promise<number> => timed(() => shell('docker service ps web'))
  const firstMs = await list()
  await sleep(IDLE_MS)
  const laterMs = await parallel(Array.from({ length: LISTINGS }), 1, list)
  const updateMs = await timed(async () => {
    await shell('docker service update -d --no-resolve-image --force web')
    await until("docker service inspect -f '{{.UpdateStatus.State}}' web | grep -x completed")
  })
  return [
    { name: 'hosts.start', value: startMs, unit: 'ms' },
    { name: 'hosts.update', value: updateMs, unit: 'ms' },
    { name: 'hosts.service.ps.after.start', value: firstMs, unit: 'ms' },
    { name: 'hosts.service.ps.idle', value: quantile(laterMs, 0.5), unit: 'ms' },
  ]
}
