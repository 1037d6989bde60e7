import { connect, Socket } from 'node:net'
import { networkInterfaces } from 'node:os'
import { join } from 'node:path'
import { NO_SOCKETS, readTcpSockets } from '../../../../agent/engine/container/tcp-sockets.ts'
import type { PortProbe } from '../../../../agent/exec/port-check.ts'
import type { IngressProxy } from '../../../../agent/exec/feature-hooks.ts'
import type { NetnsSockets } from '../../../../agent/kernel/dns-sockets.ts'
import type { ChallengeZone } from '../../../../agent/network/dns/challenge-answer.ts'
import { ChallengeServer } from '../../../../agent/network/dns/challenge-server.ts'
import type { Secret } from '../../../api/generated/objects.ts'
import { challengeRecordOf, nameServerOf } from '../../../api/swarm/http/certificate-names.ts'
import { limitsOrDefaults } from '../../../api/swarm/http/proxy-limits.ts'
import type { Clock } from '../../../base/clock.ts'
import type { AgentDeps, AgentIngress } from '../../../daemon/node-feature.ts'
import { Deadline } from '../../../daemon/task-access/deadline.ts'
import { AssetKeeper } from './assets/asset-keeper.ts'
import { AssetPublisher } from './assets/asset-publisher.ts'
import { AssetStore } from './assets/asset-store.ts'
import { DashboardListener, DashboardTunnel } from './dashboard-tunnel.ts'
import { ingressPaths } from './local-ingress.ts'
import { waitForConnect } from './probe-socket.ts'
import { ProxyController, type ProxyControllerOptions } from './proxy/http-ingress.ts'
import { IngressFiles } from './proxy/ingress-files.ts'
import { portProblem, SiteWatch } from './site-watch.ts'

/** Timeout for connecting to a task's port; allows for one lost packet. */
const PORT_PROBE_TIMEOUT_MS = 1_500

const HOST_NETWORK = {
  addresses: () => Object.values(networkInterfaces()).flatMap(each => each?.map(({ address }) => address) ?? []),
  open: (address: string, port: number) => connect(port, address),
}

/** Creates this node's HTTP ingress, with its DNS challenges and its route to the dashboard. */
export function createAgentIngress(deps: AgentDeps, managers: () => readonly string[]): AgentIngress {
  const { dialer, clock, logger } = deps
  const { execRoot, dataRoot } = deps.config()
  const store = new AssetStore(join(dataRoot, 'http-assets'))
  const keeper = new AssetKeeper({ ...deps, ...ingressPaths(execRoot), store, refreshProxy: () => proxy.refresh() })
  const assets = new AssetPublisher({ keeper, store, containers: deps.engine.containers, clock, logger })
  const proxy: ProxyController = createProxyController(execRoot, deps, () => keeper.answers)
  const challenges = new ChallengeServer({ clock })
  const tunnel = new DashboardTunnel({ dialer, managers, clock, logger })
  const listener = new DashboardListener({ ...deps, ...ingressPaths(execRoot), connect: () => tunnel.connect() })
  const sites = new SiteWatch({
    ...{ ...deps, ...ingressPaths(execRoot), proxy },
    table: () => deps.ingress.table,
    // Without the daemon's own rules, the port may be closed to this host and open to visitors.
    hostProblem: async signal =>
      deps.engine.networks.hostProblem?.() ?? (deps.config().iptables ? portProblem(clock, signal) : undefined),
  })
  return {
    proxy: withDnsChallenges(listener.observe(keeper.observe(deps.ingress.observe(proxy))), challenges),
    assets,
    ports: portProbe({ ...deps, ...ingressPaths(execRoot) }),
    describe: () => ({ httpProblem: proxy.problem, httpFaults: [...proxy.faults, ...challenges.faults] }),
    siteReport: () => sites.report,
    probeAddresses: async (survey, signal) => {
      const { probeAddresses } = await import('./probe-addresses.ts')
      const { iptables, ip } = deps.config()
      const netns = (): string => ingressPaths(execRoot).netnsOf(deps.ingress.table?.networkId ?? '')
      const probeDeps = {
        controller: proxy,
        host: HOST_NETWORK,
        proxy: { http: 80, https: 443 },
        open: (address: string, port: number) => new Socket({ fd: deps.sockets.connect(netns(), address, port) }),
        portProblem: async (inner: AbortSignal) => (iptables ? portProblem(clock, inner) : undefined),
        forwardsPorts: iptables,
        defaultHostIp: ip,
        clock,
      }
      return probeAddresses(survey, probeDeps, signal)
    },
    divertTraffic: async () => {
      const { nodes, httpIngress } = deps.ingress.table ?? {}
      if (nodes?.length === 0 || !(await proxy.isChecked())) return
      await proxy.setHealth('leaving')
      await clock.sleep(limitsOrDefaults(httpIngress?.limits).shutdownDelayMs)
    },
    end: () => proxy.end(),
    async [Symbol.asyncDispose]() {
      await sites[Symbol.asyncDispose]()
      assets[Symbol.dispose]()
      await keeper[Symbol.asyncDispose]()
      await proxy[Symbol.asyncDispose]()
      challenges[Symbol.dispose]()
      listener[Symbol.dispose]()
      await tunnel[Symbol.asyncDispose]()
    },
  }
}

/** Creates the controller of this host's HAProxy, which takes over a proxy left running by the previous daemon. */
export function createProxyController(
  execRoot: string,
  { kernel, monitorPath, clock, logger }: Pick<AgentDeps, 'kernel' | 'monitorPath' | 'clock' | 'logger'>,
  assets?: ProxyControllerOptions['assets'],
): ProxyController {
  const { folder, netnsOf } = ingressPaths(execRoot)
  return new ProxyController({
    kernel,
    files: new IngressFiles(folder, kernel.mounts),
    monitorPath,
    netnsOf,
    assets,
    clock,
    logger,
  })
}

/** Wraps the proxy to also serve the DNS-01 challenges found in the secrets, without waiting for HAProxy. */
function withDnsChallenges(proxy: IngressProxy, server: ChallengeServer): IngressProxy {
  return {
    apply: (table, secrets) => {
      server.serve(dnsChallengeZones(secrets.values()))
      return proxy.apply(table, secrets)
    },
    stop: networkId => {
      if (networkId === undefined) server.serve([])
      return proxy.stop(networkId)
    },
  }
}

/** The DNS zones for pending challenges. A wildcard and its base domain share a zone. */
function dnsChallengeZones(secrets: Iterable<Secret>): readonly ChallengeZone[] {
  const zones = new Map<string, ChallengeZone>()
  for (const { certificate } of secrets) {
    if (certificate?.dnsChallenge === undefined) continue
    const name = challengeRecordOf(certificate.host)
    const values = [...(zones.get(name)?.values ?? []), certificate.dnsChallenge]
    zones.set(name, { name, nameServer: nameServerOf(certificate.host), values })
  }
  return [...zones.values()]
}

function portProbe(deps: {
  readonly sockets: Pick<NetnsSockets, 'connect'>
  readonly netnsOf: (networkId: string) => string
  readonly clock: Clock
}): PortProbe {
  return {
    accepts: async (networkId, address, port, signal) => {
      using deadline = new Deadline(deps.clock, PORT_PROBE_TIMEOUT_MS, signal)
      try {
        const fd = deps.sockets.connect(deps.netnsOf(networkId), address, port)
        await waitForConnect(new Socket({ fd }), deadline.signal)
        return true
      } catch (error) {
        signal.throwIfAborted()
        return (error as NodeJS.ErrnoException).code === 'ECONNRESET'
      }
    },
    sockets: pid => readTcpSockets(pid).catch(() => NO_SOCKETS),
  }
}
