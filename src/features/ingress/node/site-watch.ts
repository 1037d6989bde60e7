/** Checks in the background that visitors can reach the sites through this node, also while there are none. */
import { connect, Socket } from 'node:net'
import type { NetnsSockets } from '../../../../agent/kernel/dns-sockets.ts'
import { addressesIn } from '../../../../agent/network/dns/all-addresses.ts'
import { probeClosedPort } from '../../../../agent/network/doctor/probe-ports.ts'
import type { NetworkTable } from '../../../api/generated/dispatcher.ts'
import type { SiteFault, SiteReport } from '../../../api/generated/troubles.ts'
import { DASHBOARD_NAME } from '../../../api/swarm/http/dashboard-route.ts'
import { reachesTasks } from '../../../api/swarm/http/route-parts.ts'
import { abortable } from '../../../base/async/abort.ts'
import { TaskGroup } from '../../../base/async/task-group.ts'
import type { Clock } from '../../../base/clock.ts'
import type { Logger } from '../../../base/logger.ts'
import { Deadline } from '../../../daemon/task-access/deadline.ts'
import { systemRoots } from '../../../system/system-roots.ts'
import { startTls, waitForConnect, type OpenSocket } from './probe-socket.ts'
import { portFault, protocolFault, sendAndReadReplyPrefix, type TaskProbeDeps } from './probe-task.ts'
import { CHECK_USER_AGENT } from './proxy/access-log.ts'
import { HEALTH_PATH } from './proxy/health-rules.ts'
import { ProxyController } from './proxy/http-ingress.ts'
import { authoritiesIn, type DesiredProxyState, type IngressBackend } from './proxy/ingress-state.ts'

const PEER_CHECK_MS = 4_000
/** How many other nodes are asked once one of them is silent. */
const PEERS_MAX = 32
const SITE_CHECK_MS = 30_000
/** A site that works is checked again after this long, or when its tasks change. Every node checks every site. */
const SITE_RECHECK_MS = 120_000
const SITES_PER_CHECK_MAX = 50
const TASKS_PER_SITE_MAX = 3
const PORT_TIMEOUT_MS = 5_000

export interface SiteWatchDeps {
  readonly table: () => NetworkTable | undefined
  readonly proxy: Pick<ProxyController, 'state' | 'setHealth'>
  /** Why the host's settings or its port 80 keep visitors out. */
  readonly hostProblem: (signal: AbortSignal) => Promise<string | undefined>
  readonly netnsOf: (networkId: string) => string
  readonly sockets: Pick<NetnsSockets, 'connect'>
  readonly clock: Clock
  readonly logger: Logger
}

interface SiteResult {
  readonly atMs: number
  readonly tasks: string
  readonly fault: SiteFault | undefined
}

export class SiteWatch implements AsyncDisposable {
  readonly #deps: SiteWatchDeps
  readonly #group: TaskGroup
  /** By service, port and protocol. */
  readonly #results = new Map<string, SiteResult>()
  #problem = ''
  #turn = 0

  constructor(deps: SiteWatchDeps) {
    this.#deps = deps
    this.#group = new TaskGroup(deps.logger)
    this.#repeat('check the way to other nodes', PEER_CHECK_MS, table => this.#checkPeers(table))
    this.#repeat('check the sites', SITE_CHECK_MS, (table, signal) => this.#checkSites(table, signal))
  }

  get report(): SiteReport | undefined {
    const faults = [...this.#results.values()].flatMap(({ fault }) => fault ?? []).slice(0, SITES_PER_CHECK_MAX)
    const isWell = this.#deps.table() === undefined || (this.#problem === '' && faults.length === 0)
    return isWell ? undefined : { problem: this.#problem, faults }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#group[Symbol.asyncDispose]()
  }

  #repeat(name: string, pauseMs: number, check: (table: NetworkTable, signal: AbortSignal) => Promise<void>): void {
    const { clock, logger } = this.#deps
    this.#group.run(name, async signal => {
      for (;;) {
        await clock.sleep(pauseMs, signal)
        const table = this.#deps.table()
        if (table === undefined) continue
        await abortable(
          check(table, signal).catch((err: unknown) => logger.debug(`failed to ${name}`, { err })),
          signal,
        )
      }
    })
  }

  /** The other hosts' kernels answer through the overlay, so a stopped daemon or a lost quorum changes nothing. */
  async #checkPeers({ networkId, nodes, endpoints }: NetworkTable): Promise<void> {
    const { sockets, netnsOf, proxy, clock } = this.#deps
    const isSilent = async ({ address, address6 = '' }: NetworkTable['nodes'][number]): Promise<boolean> =>
      (await probeClosedPort(sockets, netnsOf(networkId), address || address6, clock)) === 'silent'
    const next = nodes[this.#turn % nodes.length]
    if (next === undefined || !(await isSilent(next))) {
      this.#turn++
      return proxy.setHealth('ok')
    }
    const asked = nodes.slice(0, PEERS_MAX)
    const answers = await Promise.all(asked.map(isSilent))
    const answering = asked.filter((_, at) => !answers[at])
    if (2 * (answering.length + 1) > asked.length + 1) {
      this.#turn++
      return proxy.setHealth('ok')
    }
    const lostNodes = new Set(nodes.filter(node => !answering.includes(node)).map(({ nodeId }) => nodeId))
    const reached = new Set(endpoints.filter(({ nodeId }) => !lostNodes.has(nodeId)).flatMap(addressesIn))
    const tasks = this.#sites()?.flatMap(({ addresses }) => addresses)
    if (tasks === undefined) return
    await proxy.setHealth(tasks.length === 0 || tasks.some(address => reached.has(address)) ? 'isolated' : 'cut-off')
  }

  #sites(): readonly IngressBackend[] | undefined {
    return this.#deps.proxy.state?.backends.filter(
      ({ serviceId, addresses, route }) => serviceId !== DASHBOARD_NAME && addresses.length > 0 && reachesTasks(route),
    )
  }

  async #checkSites({ networkId }: NetworkTable, signal: AbortSignal): Promise<void> {
    const { sockets, netnsOf, clock } = this.#deps
    this.#problem = (await this.#deps.hostProblem(signal)) ?? ''
    const served = this.#sites()
    if (served === undefined) return
    const sites = new Map(served.map(site => [`${site.serviceId} ${site.route.port} ${site.route.protocol}`, site]))
    for (const key of this.#results.keys()) if (!sites.has(key)) this.#results.delete(key)
    const dueMs = ([key, { addresses }]: readonly [string, IngressBackend]): number => {
      const last = this.#results.get(key)
      return last?.tasks === addresses.join() ? last.atMs + (last.fault === undefined ? SITE_RECHECK_MS : 0) : 0
    }
    const due = [...sites].filter(entry => dueMs(entry) <= clock.monotonicMs()).sort((a, b) => dueMs(a) - dueMs(b))
    const open: OpenSocket = (address, port) => new Socket({ fd: sockets.connect(netnsOf(networkId), address, port) })
    await Promise.all(
      due.slice(0, SITES_PER_CHECK_MAX).map(async ([key, site]) => {
        const [last, tasks] = [this.#results.get(key), site.addresses.join()]
        const deps = { open, clock, signal }
        const fault =
          (await findFault(site, last?.tasks === tasks ? last : undefined, deps)) ??
          (await certificateFault(site, this.#deps.proxy.state, deps))
        const { serviceId, route } = site
        this.#results.set(key, {
          atMs: clock.monotonicMs(),
          tasks,
          fault: fault === undefined ? undefined : { serviceId, port: route.port, fault },
        })
      }),
    )
  }
}

/**
 * What keeps all tried tasks from serving the route. Applications log the request that tests their protocol, so the
 * same tasks get it only once, and otherwise just a connection.
 * @param last the previous result for the same tasks
 */
async function findFault(
  { addresses, route }: IngressBackend,
  last: SiteResult | undefined,
  deps: TaskProbeDeps,
): Promise<string | undefined> {
  const { port, protocol, host } = route
  let fault: string | undefined
  for (const address of addresses.slice(0, TASKS_PER_SITE_MAX)) {
    fault = await portFault({ address, port }, deps)
    if (fault !== undefined) continue
    const known = last?.fault?.fault
    if (last !== undefined && known !== 'refuses' && known !== 'unreachable')
      return known === 'untrusted' ? undefined : known
    const spoken = await protocolFault({ address, port }, { protocol, host: host.replace('*', 'www') }, deps)
    // Many servers that work ignore the test's request.
    return spoken === 'mute' ? undefined : spoken
  }
  return fault
}

/** Whether the proxy refuses the certificate of the route's first task. */
async function certificateFault(
  {
    route: { host, port, protocol, transport: { verify, serverName = host } = {} },
    addresses: [address = ''],
  }: IngressBackend,
  state: DesiredProxyState | undefined,
  { open, clock, signal }: TaskProbeDeps,
): Promise<'untrusted' | undefined> {
  if (protocol !== 'https' || !verify || state === undefined || serverName.startsWith('*')) return undefined
  using deadline = new Deadline(clock, PORT_TIMEOUT_MS, signal)
  try {
    const ca = verify === true ? await systemRoots() : authoritiesIn(state, verify.secret).join('\n')
    const socket = await waitForConnect(open(address, port), deadline.signal)
    return (await startTls(socket, serverName, ['h2', 'http/1.1'], deadline.signal, ca)).authorized
      ? undefined
      : 'untrusted'
  } catch {
    // The check of the port reports a task that is gone, and the proxy a secret without a certificate.
    return undefined
  }
}

/** Requests the health path through the host's port 80. Any answer will do, also a closed connection. */
export async function portProblem(clock: Clock, signal: AbortSignal): Promise<string | undefined> {
  using deadline = new Deadline(clock, PORT_TIMEOUT_MS, signal)
  try {
    const socket = await waitForConnect(connect(80, '127.0.0.1'), deadline.signal)
    const request = `HEAD ${HEALTH_PATH} HTTP/1.1\r\nHost: 127.0.0.1\r\nUser-Agent: ${CHECK_USER_AGENT}\r\n\r\n`
    await abortable(sendAndReadReplyPrefix(socket, request), deadline.signal)
    return undefined
  } catch {
    return 'its proxy does not answer on port 80'
  }
}
