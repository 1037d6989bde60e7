import { TROUBLES_RPC } from '../../../../src/api/generated/methods.ts'
import { ACME_DIRECTORY, hasHttpIngress } from '../../../../src/api/swarm/http/ingress-settings.ts'
import {
  CertificateRefusal,
  type CertificateOrder,
  type IssuedCertificate,
  type RefusalCause,
} from '../../../../src/base/certificate-authority.ts'
import type { ManagerIo } from '../../../../src/features/manager.ts'
import { ProcessClock } from '../../cluster/sim-clock.ts'
import type { Observer } from '../feature.ts'
import type { Host } from '../host.ts'
import { nameOf, updateCluster } from '../services.ts'
import { ALERTS } from '../status/feature.ts'
import type { World } from '../world.ts'

export const DIRECTORY = 'https://acme.test/directory'
/** Short, so that renewals fall into a story. */
const LIFETIME_MS = 12 * 60_000
const ORDER_MS_MAX = 15_000
const RETRY_AFTER_MS = 60_000
/** No two certificates for a name are issued within this time, unless a person or a fault has given a reason. */
const ISSUE_PAUSE_MS = 60_000

/** The ACME authority. Checks that each HTTPS route gets a certificate or a trouble, and is not ordered twice. */
export class CertificateObserver implements Observer {
  readonly #world: World
  readonly #isUsed: boolean
  readonly #refusals = new Set<{ readonly cause: RefusalCause | undefined }>()
  /** By directory and host name. */
  readonly #issuedAtMs = new Map<string, number>()

  constructor(world: World) {
    this.#world = world
    this.#isUsed = world.mentions('"shoal.http.tls":"auto"') || world.mentions('ingress setting')
  }

  async refuse(cause: RefusalCause | undefined, forMs: number): Promise<void> {
    const refusal = { cause }
    this.#refusals.add(refusal)
    await this.#world.clock.sleep(forMs)
    this.#refusals.delete(refusal)
  }

  managerIo({ manager }: Host): ManagerIo {
    if (!this.#isUsed) return {}
    const clock = new ProcessClock(this.#world.sim.clock, manager.time)
    const certificateAuthority: ManagerIo['certificateAuthority'] = {
      createKey: async () => ({ keyPem: 'the key of the account', thumbprint: 'thumbprint' }),
      order: async ({ directory }, order, signal) => {
        await (order.presentDns ?? order.presentTlsAlpn)?.('the answer')
        await clock.sleep(this.#world.dice.wide(500, ORDER_MS_MAX), signal)
        return this.#issue(directory, order)
      },
      renewalInfo: async (_directory, pem) => {
        this.#failIfRefusing()
        const startMs = Number(pem) + LIFETIME_MS / 4
        return { startMs, endMs: startMs + RETRY_AFTER_MS, retryAfterMs: undefined, explanationUrl: undefined }
      },
    }
    return { certificateAuthority }
  }

  async setUp(): Promise<void> {
    if (!this.#isUsed) return
    this.#world.observerOf(ALERTS).noteCause()
    await updateCluster(this.#world, { labels: { 'shoal.http.ingress': 'true', [ACME_DIRECTORY]: DIRECTORY } })
  }

  async atRest(): Promise<void> {
    const { view, clock } = this.#world
    if (!this.#isUsed || !hasHttpIngress(view.cluster())) return
    const { troubles = [] } = (await this.#world.call(TROUBLES_RPC.list, {})).list ?? {}
    const statuses = view.list('secret').flatMap(({ certificate }) => certificate ?? [])
    const isValid = (host: string): boolean =>
      statuses.some(each => each.host === host && each.notAfterMs > clock.nowMs())
    for (const service of view.list('service')) {
      const { 'shoal.http': host = '', 'shoal.http.tls': tls } = service.spec?.annotations?.labels ?? {}
      const isListed = troubles.some(
        ({ kind, subject, explains }) =>
          (kind === 'certificate' && subject?.name === host) || explains.some(id => id.includes(host)),
      )
      // A first order that has not failed three times is given five minutes.
      const isYoung = statuses.some(each => each.host === host && each.failures > 0 && each.failures < 3)
      if (tls === 'auto' && !isValid(host) && !isValid('*.example.test') && !isListed && !isYoung)
        this.#world.violate(
          'StatusIsTrue',
          `${host} of ${nameOf(service)} has no certificate, and shoal status does not list it`,
        )
    }
  }

  /** The dashboard's certificate would be renewed for ever. */
  async cleanUp(): Promise<void> {
    if (this.#isUsed)
      await updateCluster(this.#world, { labels: { 'shoal.http.dashboard': '', 'shoal.http.dashboard-secret': '' } })
  }

  #issue(directory: string, { host }: CertificateOrder): IssuedCertificate {
    const [world, key] = [this.#world, `${directory} ${host}`]
    this.#failIfRefusing()
    const hasReason = !world.isCalm() || world.mentions('ordered certificate') || world.mentions('--acme-directory')
    if (world.nowMs - (this.#issuedAtMs.get(key) ?? -Infinity) < ISSUE_PAUSE_MS && !hasReason)
      world.violate('Converges', `${host} gets two certificates within a minute`)
    world.count(this.#issuedAtMs.has(key) ? 'certificate: renewed' : 'certificate: issued')
    this.#issuedAtMs.set(key, world.nowMs)
    const notBeforeMs = world.clock.nowMs()
    return { pem: String(notBeforeMs), notBeforeMs, notAfterMs: notBeforeMs + LIFETIME_MS }
  }

  #failIfRefusing(): void {
    for (const { cause } of this.#refusals)
      throw new CertificateRefusal('the authority refuses', cause, cause === 'limit' ? RETRY_AFTER_MS : undefined)
  }
}
