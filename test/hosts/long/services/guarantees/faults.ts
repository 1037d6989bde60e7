/** Injects the faults of a story, and heals them. */
import assert from 'node:assert/strict'
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { run } from '../../../../support/lab.ts'
import { hostOf, HOSTS, MANAGERS, untilPasses, type Cluster } from './cluster.ts'
import { WEB, WEB_PORT } from './stack-file.ts'
import type { Fault } from './story.ts'

const POLL_MS = 1_000

/** From the last look before a host counted as down until a web task ran on another host. */
interface Takeover {
  readonly fromMs: number
  readonly toMs: number
}

/** A fault as it happened: from its injection until its host was back. */
export interface Outage {
  readonly kind: Fault['kind']
  readonly host: number
  readonly fromMs: number
  readonly toMs: number
  readonly takeover: Takeover | undefined
}

export async function hostFor(cluster: Cluster, fault: Fault): Promise<number> {
  if (fault.kind !== 'upgrade') return cluster.resolve(fault.whom)
  const leader = await cluster.resolve('leader')
  return HOSTS.findLast(host => host !== leader && !cluster.upgraded.has(host)) ?? leader
}

/** Resolves when the fault is healed. */
export async function inflict(cluster: Cluster, fault: Fault, host: number): Promise<void> {
  const { lab } = cluster
  const must = async (command: string): Promise<void> => {
    const { status, stderr } = await lab.lab(command, String(host))
    assert.equal(status, 0, stderr)
  }
  switch (fault.kind) {
    case 'kill-manager':
      // The daemon starts a new one.
      process.kill(lab.pid(host, 'manager'), 'SIGKILL')
      return
    case 'kill-daemon':
      process.kill(lab.pid(host, 'daemon'), 'SIGKILL')
      await sleep(fault.forMs)
      return cluster.start(host)
    case 'reboot':
      await must('kill')
      await must('reboot')
      await sleep(fault.forMs)
      await cluster.diskOf(host).remount()
      return cluster.start(host)
    case 'cut':
      await must('cut')
      await sleep(fault.forMs)
      return must('mend')
    case 'fill-disk':
      return fillDisk(cluster, host, fault.forMs)
    case 'upgrade':
      await must('stop')
      cluster.upgraded.add(host)
      return cluster.start(host)
  }
}

async function fillDisk(cluster: Cluster, host: number, forMs: number): Promise<void> {
  const disk = cluster.diskOf(host)
  const rest = join(disk.folder, 'last-bytes')
  await disk.fillTo(99)
  const { stderr } = await run('dd', ['if=/dev/zero', `of=${rest}`, 'bs=4k'], { env: { LC_ALL: 'C' } })
  assert.match(stderr, /No space left/)
  await sleep(forMs)
  rmSync(rest, { force: true })
  await disk.relieve()
}

/** Watches until `signal` aborts. @returns nothing if the host has not counted as down */
export async function watchTakeover(
  cluster: Cluster,
  host: number,
  signal: AbortSignal,
): Promise<Takeover | undefined> {
  let fromMs = Date.now()
  let isDown = false as boolean
  const isTakenOver = async (): Promise<boolean> => {
    const askedMs = Date.now()
    const node = (await cluster.nodes()).find(each => hostOf(each) === host)
    isDown ||= node?.Status?.State === 'down'
    if (!isDown) fromMs = askedMs
    const tasks = isDown ? await cluster.tasks({ service: [WEB] }) : []
    return tasks.some(({ NodeID, Status }) => NodeID !== node?.ID && Status?.State === 'running')
  }
  // Reads fail while the cluster has no leader.
  while (!signal.aborted && !(await isTakenOver().catch(() => false))) await sleep(POLL_MS)
  return isDown ? { fromMs, toMs: Date.now() } : undefined
}

/** Waits until the host is a member again, the managers know which of its tasks still run, and it serves the port. */
export async function untilBack(cluster: Cluster, host: number): Promise<void> {
  await untilPasses(`h${host} is back`, async () => {
    const asked = MANAGERS.includes(host) ? host : undefined
    const node = (await cluster.nodes(asked)).find(each => hostOf(each) === host)
    assert.equal(node?.Status?.State, 'ready')
    assert.equal(node.ManagerStatus?.Reachability ?? 'reachable', 'reachable')
    const containers = await cluster.containers(host)
    for (const { ID, Status } of await cluster.tasks({ node: [node.ID ?? ''] }))
      if (Status?.State === 'running')
        assert(containers.includes(Status.ContainerStatus?.ContainerID ?? ''), `task ${ID} has no container`)
    await cluster.lab.fetch(host, WEB_PORT)
  })
}
