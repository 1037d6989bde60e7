import type { IngressProxy } from '../../../../agent/exec/ingress-proxy.ts'
import { ChallengeServer } from '../../../../agent/network/dns/challenge-server.ts'
import type { AgentDeps } from '../../../daemon/node-feature.ts'
import { DashboardDoor } from './dashboard-door.ts'
import { DashboardHop } from './dashboard-hop.ts'
import { withDnsChallenges } from './dns-challenges.ts'
import { ingressPlaces } from './ingress-places.ts'
import { portProbe } from './port-probe.ts'
import { HttpIngress } from './proxy/http-ingress.ts'
import { IngressFiles } from './proxy/ingress-files.ts'

/** What the executor needs of the HTTP ingress. */
export interface TaskIngress extends AsyncDisposable {
  readonly proxy: IngressProxy
  readonly ports: ReturnType<typeof portProbe>
  /** The state of the ingress, for the node's description. */
  describe(): { readonly httpProblem: string | undefined; readonly httpFaults: readonly string[] }
  /** Stops HAProxy, when the machine shuts down. Disposal leaves it running for the next daemon. */
  end(): Promise<void>
}

/** Creates this node's HTTP ingress, with its DNS challenges and its route to the dashboard. */
export function createTaskIngress(deps: AgentDeps, managers: () => readonly string[]): TaskIngress {
  const { dialer, clock, logger } = deps
  const { execRoot } = deps.config()
  const proxy = createHttpIngress(execRoot, deps)
  const challenges = new ChallengeServer({ clock })
  const hop = new DashboardHop({ dialer, managers, clock, logger })
  const door = new DashboardDoor({ ...deps, ...ingressPlaces(execRoot), connect: () => hop.connect() })
  return {
    proxy: withDnsChallenges(door.observe(deps.ingress.observe(proxy)), challenges),
    ports: portProbe({ ...deps, ...ingressPlaces(execRoot) }),
    describe: () => ({ httpProblem: proxy.problem, httpFaults: [...proxy.faults, ...challenges.faults] }),
    end: () => proxy.end(),
    async [Symbol.asyncDispose]() {
      await proxy[Symbol.asyncDispose]()
      challenges[Symbol.dispose]()
      door[Symbol.dispose]()
      await hop[Symbol.asyncDispose]()
    },
  }
}

/** The HTTP ingress of this host, as its last daemon left it. */
export function createHttpIngress(
  execRoot: string,
  { kernel, monitorPath, clock, logger }: Pick<AgentDeps, 'kernel' | 'monitorPath' | 'clock' | 'logger'>,
): HttpIngress {
  const { folder, netnsOf } = ingressPlaces(execRoot)
  return new HttpIngress({
    kernel,
    files: new IngressFiles(folder, kernel.mounts),
    monitorPath,
    netnsOf,
    clock,
    logger,
  })
}
