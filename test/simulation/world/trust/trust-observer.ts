import type { AgentOptions } from '../../../../agent/agent.ts'
import type { NodeDescription } from '../../../../src/api/generated/objects.ts'
import { authorityOf } from '../../../../src/ca/authority.ts'
import { requestCertificate } from '../../../../src/ca/ca-client.ts'
import { isIssuedBy } from '../../../../src/ca/node-certificate.ts'
import {
  NodeCertificates,
  type NodeCertificatesParts,
  type NodeCredentials,
} from '../../../../src/node/node-certificates.ts'
import type { Observer } from '../feature.ts'
import type { Daemon, Host } from '../host.ts'
import { partOf } from '../volumes/sim-engine.ts'
import type { World } from '../world.ts'

/**
 * Runs the daemon's own renewal of certificates on each host. The simulated links do not look at certificates, so this
 * checks what TLS would: that the cluster and each node trust each other.
 */
export class TrustObserver implements Observer {
  readonly #world: World
  /** What each host has on its disk. Empty in a story without commands of this feature. */
  readonly #stored = new Map<Host, NodeCredentials>()
  readonly #running = new Map<Host, NodeCertificates>()

  constructor(world: World) {
    this.#world = world
  }

  async setUp(): Promise<void> {
    const { hosts, clock } = this.#world
    if (!this.#world.mentions('"kind":"trust"')) return
    for (const { daemon } of hosts) {
      if (daemon === undefined) continue
      const request = { dialer: daemon.dialer, address: daemon.agent.state.managerAddress, rootCertPem: '' }
      this.#stored.set(daemon.host, await requestCertificate({ ...request, nowMs: clock.nowMs() }))
      this.onDaemon(daemon)
      daemon.agent.reportTlsInfo()
    }
  }

  onDaemon({ world, host, agent, clock, logger, dialer }: Daemon): undefined {
    const stored = this.#stored.get(host)
    if (stored === undefined) return
    const parts: NodeCertificatesParts = {
      ...{ clock, logger, random: world.sim.random, createDialer: () => dialer },
      files: partOf<NodeCertificatesParts['files']>({
        saveRoot: () => clock.sleep(world.dice.wide(1, 200)),
        saveNode: async saved => void this.#stored.set(host, { ...stored, ...saved }),
      }),
      managers: () => agent.state.managers.map(({ addr }) => addr),
      onUnlockKey: () => {},
      onChange: () => agent.reportTlsInfo(),
    }
    this.#running.set(host, new NodeCertificates(parts, stored))
  }

  agentOptions(host: Host): Partial<AgentOptions> {
    return {
      tlsInfo: () => this.#running.get(host)?.tlsInfo,
      events: {
        onRootCa: rootPem => this.#running.get(host)?.trust(rootPem),
        onIssuer: keyDigest => this.#running.get(host)?.followIssuer(keyDigest),
      },
    }
  }

  describe(host: Host, description: NodeDescription): NodeDescription {
    const { tlsInfo } = this.#running.get(host) ?? {}
    return tlsInfo === undefined ? description : { ...description, tlsInfo }
  }

  /** Asks without a certificate on the connection, as a node does whose own has expired, and loses the answer. */
  async renewByKey(host: Host): Promise<void> {
    const { sim, clock, leader } = this.#world
    const held = this.#stored.get(host)
    if (held === undefined || leader === undefined) return
    const request = { dialer: sim.network.createDialer(), address: leader.manager.address, nowMs: clock.nowMs() }
    await requestCertificate({ ...request, rootCertPem: held.rootCertPem, held })
  }

  /** A rotation waits for every node, so it ends only after the lost ones have been removed. */
  pending(): string | undefined {
    const { view, hosts } = this.#world
    const hasLost = hosts.some(({ name, isGone }) => isGone && view.get('node', name) !== undefined)
    return view.cluster()?.rootCa?.rotation === undefined || hasLost ? undefined : 'the root is being rotated'
  }

  atRest(): void {
    const { rootCa } = this.#world.view.cluster() ?? {}
    for (const [{ name, isGone }, { certPem, rootCertPem }] of this.#stored) {
      if (isGone || rootCa === undefined) continue
      const { trustedPem } = authorityOf(rootCa)
      if (!isIssuedBy(certPem, trustedPem)) this.#world.violate('Converges', `the cluster does not trust ${name}`)
      if (rootCertPem !== trustedPem) this.#world.violate('Converges', `${name} trusts other roots than the cluster`)
    }
  }
}
