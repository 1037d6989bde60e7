import { acmeSettings } from '../../../api/swarm/http/acme-settings.ts'
import { challengeRecordOf } from '../../../api/swarm/http/certificate-names.ts'
import { hasHttpIngress } from '../../../api/swarm/http/ingress-settings.ts'
import { ServiceRoutes } from '../../../api/swarm/http/service-routes.ts'
import type { HttpCertificate, Secret } from '../../../api/generated/objects.ts'
import { delayAfter } from '../../../base/async/backoff.ts'
import { CertificateRefusal, type CertificateAuthority, type RenewalInfo } from '../../../base/certificate-authority.ts'
import type { Clock } from '../../../base/clock.ts'
import type { Logger } from '../../../base/logger.ts'
import { TaskGroup } from '../../../base/async/task-group.ts'
import type { ObjectStore, StoreView } from '../../../../manager/store/object-store.ts'
import { afterInfo, dueInfos, dueOrders, endedCertificates, wantedHosts, type DueOrder } from './certificate-plan.ts'
import { putCertificate, secretNamed } from './certificate-secrets.ts'
import { orderCertificate, SETTLE_MS } from './order-certificate.ts'
import { settingsVersion, textOf } from './order-settings.ts'

const LOOK_MS = 1_000
const IDLE_LOOK_MS = 5_000
const STORE_RETRY = { baseMs: 1_000, maxMs: 30_000 }
/** For new names, and as many for renewals, so that neither waits for the other. */
const SIDE_BY_SIDE_MAX = 4
/** Renewal windows that are stored together: each change of a secret wakes all nodes. */
const INFOS_MAX = 20
/** After a request for a renewal window has failed. */
const INFO_RETRY_MS = 3_600_000
const ACCOUNT_NAME = 'shoal.acme-account'

export interface CertificateKeeperOptions {
  readonly store: ObjectStore
  readonly clock: Clock
  readonly logger: Logger
  readonly createId: () => string
  readonly authority: CertificateAuthority
}

/**
 * Orders and renews the certificates of the HTTP ingress, on the leader alone. What it knows is in the store, so a new
 * leader goes on where the last one stopped.
 */
export class CertificateKeeper implements AsyncDisposable {
  readonly #options: CertificateKeeperOptions
  readonly #group: TaskGroup
  readonly #routes = new ServiceRoutes()
  /** Orders under way, by their DNS record: a wildcard and its domain would overwrite each other's. */
  readonly #ordered = new Map<string, DueOrder>()

  constructor(options: CertificateKeeperOptions) {
    this.#options = options
    this.#group = new TaskGroup(options.logger)
  }

  start(): void {
    this.#repeat('certificates', async signal => {
      await this.#startOrders(signal)
      await this.#tidy(signal)
    })
    this.#repeat('renewal windows', signal => this.#askForWindows(signal))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#group[Symbol.asyncDispose]()
  }

  #repeat(name: string, step: (signal: AbortSignal) => Promise<void>): void {
    const { store, clock, logger } = this.#options
    this.#group.run(name, async signal => {
      for (;;) {
        await clock.sleep(directoryOf(store.view()) === undefined ? IDLE_LOOK_MS : LOOK_MS, signal)
        try {
          await step(signal)
        } catch (err) {
          signal.throwIfAborted()
          logger.warn(`cannot look after the ${name}, will try again`, { err })
          await clock.sleep(IDLE_LOOK_MS, signal)
        }
      }
    })
  }

  async #startOrders(signal: AbortSignal): Promise<void> {
    const { store, clock } = this.#options
    const view = store.view()
    const directory = directoryOf(view)
    if (directory === undefined) return
    const due = dueOrders(view, this.#routes, directory, clock.nowMs(), settingsVersion(view))
    if (due.length === 0) return
    const keyPem = textOf(view.findByName('secret', ACCOUNT_NAME))
    if (keyPem === '') return this.#createAccount(signal)
    const keep = (status: HttpCertificate, signal: AbortSignal): Promise<void> => this.#keep(status, undefined, signal)
    for (const order of due) {
      const record = challengeRecordOf(order.host)
      const alike = [...this.#ordered.values()].filter(({ isRenewal }) => isRenewal === order.isRenewal)
      if (this.#ordered.has(record) || alike.length >= SIDE_BY_SIDE_MAX) continue
      this.#ordered.set(record, order)
      this.#group.run('order a certificate', async signal => {
        const { status, pem } = await orderCertificate({ ...this.#options, view, keyPem, keep }, order, signal)
        await this.#keep(status, pem, signal)
        this.#ordered.delete(record)
      })
    }
  }

  /** Goes on until it is stored: a certificate that is lost would be ordered again at once. */
  async #keep(status: HttpCertificate, pem: string | undefined, signal: AbortSignal): Promise<void> {
    const { store, clock, logger, createId } = this.#options
    const id = createId()
    for (let failures = 1; ; failures++)
      try {
        await store.update(tx => putCertificate(tx, status, pem, id), signal)
        return
      } catch (err) {
        signal.throwIfAborted()
        logger.warn('cannot store a certificate, will try again', { host: status.host, err })
        await clock.sleep(delayAfter(failures, STORE_RETRY), signal)
      }
  }

  async #askForWindows(signal: AbortSignal): Promise<void> {
    const { store, clock } = this.#options
    const directory = directoryOf(store.view())
    if (directory === undefined) return
    const asked: (readonly [Secret, Partial<RenewalInfo>])[] = []
    for (const secret of dueInfos(store.view(), this.#routes, directory, clock.nowMs()).slice(0, INFOS_MAX))
      asked.push([secret, await this.#windowOf(directory, secret, signal)])
    if (asked.length === 0) return
    await store.update(tx => {
      for (const [before, info] of asked) {
        const secret = tx.get('secret', before.id)
        // It may have been renewed meanwhile.
        if (secret?.certificate !== undefined && textOf(secret) === textOf(before))
          tx.update('secret', { ...secret, certificate: afterInfo(secret.certificate, info, clock.nowMs()) })
      }
    }, signal)
  }

  async #windowOf(directory: string, secret: Secret, signal: AbortSignal): Promise<Partial<RenewalInfo>> {
    const { authority, logger } = this.#options
    const host = secret.certificate?.host
    try {
      const info = await authority.renewalInfo?.(directory, textOf(secret), signal)
      if (info?.explanationUrl !== undefined) logger.warn('the authority has moved a renewal', { host, ...info })
      return info ?? {}
    } catch (err) {
      signal.throwIfAborted()
      logger.info('the authority gave no renewal window, will ask again', { host, err })
      return { retryAfterMs: (err instanceof CertificateRefusal ? err.retryAfterMs : undefined) ?? INFO_RETRY_MS }
    }
  }

  /** Removes certificates that have ended, and DNS records that no name waits for, so that the nodes close port 53. */
  async #tidy(signal: AbortSignal): Promise<void> {
    const { store, clock } = this.#options
    const nowMs = clock.nowMs()
    const directory = directoryOf(store.view())
    const ended = (view: Pick<StoreView, 'list' | 'cluster'>): readonly Secret[] =>
      endedCertificates(view, this.#routes, nowMs, directory)
    const answered = (view: Pick<StoreView, 'list' | 'cluster'>): readonly Secret[] => {
      const secrets = view.list('secret').filter(({ certificate }) => certificate?.dnsChallenge !== undefined)
      if (secrets.length === 0 || directory === undefined) return secrets
      const wanted = wantedHosts(view, this.#routes, nowMs)
      return secrets.filter(({ certificate }) => !wanted.has(certificate?.host ?? ''))
    }
    if (ended(store.view()).length + answered(store.view()).length === 0) return
    await store.update(tx => {
      for (const { id } of ended(tx)) tx.remove('secret', id)
      for (const secret of answered(tx)) {
        if (secret.certificate === undefined) continue
        const { dnsChallenge: _served, ...certificate } = secret.certificate
        tx.update('secret', { ...secret, certificate })
      }
    }, signal)
  }

  /** Makes the key of the cluster's account, before the first order. */
  async #createAccount(signal: AbortSignal): Promise<void> {
    const { store, clock, authority, createId } = this.#options
    const { keyPem, thumbprint } = await authority.createKey()
    const id = createId()
    await store.update(tx => {
      const cluster = tx.cluster()
      if (cluster === undefined) return
      tx.create('secret', secretNamed(id, ACCOUNT_NAME, Buffer.from(keyPem)))
      tx.update('cluster', { ...cluster, acmeThumbprint: thumbprint })
    }, signal)
    // The next look follows a second later.
    await clock.sleep(SETTLE_MS - LOOK_MS, signal)
  }
}

/** Undefined while no certificates are ordered. */
function directoryOf(view: StoreView): string | undefined {
  return hasHttpIngress(view.cluster()) ? acmeSettings(view.cluster()).directory || undefined : undefined
}
