/** Daemons that announce their restart, on hosts that keep running or lose their power meanwhile. */
import { heartbeatPeriodMsOf } from '../../../../src/api/swarm/defaults.ts'
import { action, type WorldFeature } from '../feature.ts'
import type { Host } from '../host.ts'
import type { World } from '../world.ts'
import { checkKept, checkLost, probeHost } from './checks.ts'

/** A daemon has 90 s, of which its start takes some. */
const KEPT_MS_MAX = 80_000
const CALM_POLL_MS = 5_000
/** Heartbeat periods: three as for any silent node, and one for the tables. A manager's loss may need an election. */
const LOST_PERIODS = { worker: 4, manager: 9 }

interface Restart {
  readonly host: string
  /** Time from the announcement to the daemon's start, or to the power cut. */
  readonly awayMs: number
  /** Present if the power is cut. */
  readonly darkMs?: number
  /** It begins only once the cluster has recovered from other faults. */
  readonly awaitsCalm?: boolean
  /** A worker does not come back. */
  readonly isForGood?: true
}

export const RESTARTS: WorldFeature = {
  name: 'restarts',
  share: 0,
  inEveryNthSeed: 9,
  actions: [
    action<Restart>({
      kind: 'announced restart',
      weight: 15,
      draw: draft => ({
        host: draft.anyHost(),
        awayMs: draft.dice.between(2_000, 120_000),
        awaitsCalm: draft.dice.chance(0.6),
      }),
      tell: args => `${tellStart(args)}, which takes ${seconds(args.awayMs)}`,
      run: restart,
    }),
    action<Restart>({
      kind: 'power cut during an announced restart',
      weight: 15,
      draw: draft => ({
        host: draft.anyHost(),
        awayMs: draft.dice.wide(10, 40_000),
        darkMs: draft.dice.between(5_000, 150_000),
        awaitsCalm: draft.dice.chance(0.6),
        ...(draft.dice.chance(0.2) && { isForGood: true }),
      }),
      tell: args =>
        `${tellStart(args)}, and after ${seconds(args.awayMs)} a power cut for ${seconds(args.darkMs ?? 0)}` +
        (args.isForGood ? '; a worker then stays off, and is removed' : ''),
      run: restart,
    }),
  ],
  observe: world => ({ agentOptions: host => ({ probeHost: nodeId => probeHost(world, host, nodeId) }) }),
  plants: [
    {
      name: 'lost-host-keeps-its-grace',
      what: 'a host that is silent after an announced restart gets the whole time of a restart',
      invariant: 'KeepsServing',
      edits: [{ file: 'manager/dispatcher/restart-watch.ts', from: '++watched.misses >= MISSES_MIN', to: 'false' }],
    },
    {
      name: 'restart-replaces-tasks',
      what: 'an answered probe counts as a missed one',
      invariant: 'KeepsServing',
      edits: [{ file: 'manager/dispatcher/restart-watch.ts', from: 'if (isAnswered)', to: 'if (false)' }],
    },
  ],
}

async function restart(world: World, { host: name, awayMs, darkMs, isForGood, awaitsCalm }: Restart): Promise<void> {
  const host = world.host(name)
  const isCalm = (): boolean => world.hosts.every(each => !world.mayBeDisconnected(each))
  if (awaitsCalm === true) while (!isCalm()) await world.clock.sleep(CALM_POLL_MS)
  if (host.isGone) return
  world.log(`the daemon of ${name} announces its restart`)
  const wasCalm = isCalm()
  const hit = darkMs === undefined ? [host] : world.dependentsOf(host)
  /** The checks hold only while this is the one fault. */
  const isAlone = (): boolean =>
    wasCalm && world.hosts.every(each => world.outagesOf(each) === Number(hit.includes(each)))
  await world.during(async () => {
    await Promise.race([host.daemon?.agent.announceRestart(), world.clock.sleep(KEPT_MS_MAX)])
    await host.killDaemon()
    await world.clock.sleep(awayMs)
    if (awayMs <= KEPT_MS_MAX && isAlone()) checkKept(world, host)
    if (darkMs !== undefined) await cutPower(world, host, darkMs, isAlone)
    host.isGone ||= isForGood === true && !host.isManager && world.view.get('node', name)?.spec?.role === 'worker'
    if (host.isGone) await host.cutPower()
    host.start()
    world.log(`the restart on ${name} is over`)
  }, hit)
  if (world.host(name).isGone) await world.control().remove('node', name, { force: true })
}

async function cutPower(world: World, host: Host, darkMs: number, isAlone: () => boolean): Promise<void> {
  const lostMs = LOST_PERIODS[host.isManager ? 'manager' : 'worker'] * heartbeatPeriodMsOf(world.view.cluster())
  world.log(`power cut on ${host.name}`)
  await host.cutPower()
  await world.clock.sleep(Math.min(darkMs, lostMs))
  if (darkMs < lostMs) return
  if (isAlone() && world.leader !== undefined) await checkLost(world, host)
  await world.clock.sleep(darkMs - lostMs)
}

function tellStart({ host, awaitsCalm }: Restart): string {
  return `${awaitsCalm === true ? 'once all is calm: ' : ''}systemctl restart shoal on ${host}`
}

function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`
}
