import type { ObjectStore, StoreTx, StoreView } from '../../../../manager/store/object-store.ts'
import { make } from '../../../api/codec/codec.ts'
import type { HttpCertificate, Secret } from '../../../api/generated/objects.ts'
import { acmeSettings } from '../../../api/swarm/http/acme-settings.ts'
import { certificateSecretName, challengeRecordOf } from '../../../api/swarm/http/certificate-names.ts'
import { hasHttpIngress } from '../../../api/swarm/http/ingress-settings.ts'
import { ServiceRoutes } from '../../../api/swarm/http/service-routes.ts'
import { delayAfter } from '../../../base/async/backoff.ts'
import { TaskGroup } from '../../../base/async/task-group.ts'
import { CertificateRefusal, type CertificateAuthority, type RenewalInfo } from '../../../base/certificate-authority.ts'
import type { Clock } from '../../../base/clock.ts'
import type { Logger } from '../../../base/logger.ts'
import {
  dueOrders,
  dueRenewalChecks,
  obsoleteCertificates,
  statusAfterRenewalInfo,
  hostsNeedingCertificates,
  type DueOrder,
} from './certificate-plan.ts'
import { orderCertificate, PROPAGATION_DELAY_MS, secretText, acmeSettingsFingerprint } from './order-certificate.ts'
import { expiryNowMs } from '../../../base/clock.ts'

const POLL_INTERVAL_MS = 1_000
const IDLE_POLL_INTERVAL_MS = 5_000
const STORE_RETRY = { baseMs: 1_000, maxMs: 30_000 }
/** Maximum concurrent ACME orders. New names and renewals are counted separately, so neither starves the other. */
const CONCURRENT_ORDERS_PER_KIND_MAX = 4
/** Number of renewal windows stored in one transaction. Batched because each change of a secret wakes all nodes. */
const RENEWAL_INFO_BATCH_SIZE = 20
/** Retry delay after a failed request for a certificate's renewal window. */
const RENEWAL_INFO_RETRY_MS = 3_600_000
const ACME_ACCOUNT_SECRET_NAME = 'shoal.acme-account'

interface CertificateManagerOptions {
  readonly store: ObjectStore
  readonly clock: Clock
  readonly logger: Logger
  readonly createId: () => string
  readonly authority: CertificateAuthority
}

/**
 * Orders and renews the ACME certificates of the HTTP ingress. Runs only on the leader. All state is in the store, so a
 * new leader resumes where the previous leader stopped.
 */
export class CertificateManager implements AsyncDisposable {
  readonly #options: CertificateManagerOptions
  readonly #group: TaskGroup
  readonly #routes = new ServiceRoutes()
  /**
   * Running orders, keyed by DNS challenge record: a wildcard and its base domain would overwrite each other's record.
   */
  readonly #inFlight = new Map<string, DueOrder>()

  constructor(options: CertificateManagerOptions) {
    this.#options = options
    this.#group = new TaskGroup(options.logger)
  }

  start(): void {
    this.#startLoop('certificates', async signal => {
      await this.#startOrders(signal)
      await this.#cleanUp(signal)
    })
    this.#startLoop('renewal windows', signal => this.#refreshRenewalWindows(signal))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#group[Symbol.asyncDispose]()
  }

  #startLoop(name: string, step: (signal: AbortSignal) => Promise<void>): void {
    const { store, clock, logger } = this.#options
    this.#group.run(name, async signal => {
      for (;;) {
        await clock.sleep(
          acmeDirectoryOf(store.view()) === undefined ? IDLE_POLL_INTERVAL_MS : POLL_INTERVAL_MS,
          signal,
        )
        try {
          await step(signal)
        } catch (err) {
          signal.throwIfAborted()
          logger.warn(`cannot reconcile the ${name}, will try again`, { err })
          await clock.sleep(IDLE_POLL_INTERVAL_MS, signal)
        }
      }
    })
  }

  async #startOrders(signal: AbortSignal): Promise<void> {
    const { store, clock } = this.#options
    const view = store.view()
    const directory = acmeDirectoryOf(view)
    if (directory === undefined) return
    const due = dueOrders(view, this.#routes, directory, clock.nowMs(), acmeSettingsFingerprint(view))
    if (due.length === 0) return
    const keyPem = secretText(view.findByName('secret', ACME_ACCOUNT_SECRET_NAME))
    if (keyPem === '') return this.#createAccount(signal)
    const saveStatus = (status: HttpCertificate, signal: AbortSignal): Promise<void> =>
      this.#save(status, undefined, signal)
    for (const order of due) {
      const record = challengeRecordOf(order.host)
      const alike = [...this.#inFlight.values()].filter(({ isRenewal }) => isRenewal === order.isRenewal)
      if (this.#inFlight.has(record) || alike.length >= CONCURRENT_ORDERS_PER_KIND_MAX) continue
      this.#inFlight.set(record, order)
      this.#group.run('order a certificate', async signal => {
        const { status, pem } = await orderCertificate({ ...this.#options, view, keyPem, saveStatus }, order, signal)
        await this.#save(status, pem, signal)
        this.#inFlight.delete(record)
      })
    }
  }

  /** Stores an order's result, retrying until it succeeds: a lost certificate would be ordered again immediately. */
  async #save(status: HttpCertificate, pem: string | undefined, signal: AbortSignal): Promise<void> {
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

  async #refreshRenewalWindows(signal: AbortSignal): Promise<void> {
    const { store, clock } = this.#options
    const directory = acmeDirectoryOf(store.view())
    if (directory === undefined) return
    const fetched: (readonly [Secret, Partial<RenewalInfo>])[] = []
    for (const secret of dueRenewalChecks(store.view(), this.#routes, directory, clock.nowMs()).slice(
      0,
      RENEWAL_INFO_BATCH_SIZE,
    ))
      fetched.push([secret, await this.#fetchRenewalWindow(directory, secret, signal)])
    if (fetched.length === 0) return
    await store.update(tx => {
      for (const [before, info] of fetched) {
        const secret = tx.get('secret', before.id)
        // Skip a certificate that was renewed in the meantime.
        if (secret?.certificate !== undefined && secretText(secret) === secretText(before))
          tx.update('secret', {
            ...secret,
            certificate: statusAfterRenewalInfo(secret.certificate, info, clock.nowMs()),
          })
      }
    }, signal)
  }

  async #fetchRenewalWindow(directory: string, secret: Secret, signal: AbortSignal): Promise<Partial<RenewalInfo>> {
    const { authority, logger } = this.#options
    const host = secret.certificate?.host
    try {
      const info = await authority.renewalInfo?.(directory, secretText(secret), signal)
      if (info?.explanationUrl !== undefined) logger.warn('the authority has moved a renewal', { host, ...info })
      return info ?? {}
    } catch (err) {
      signal.throwIfAborted()
      logger.info('the authority gave no renewal window, will ask again', { host, err })
      return {
        retryAfterMs: (err instanceof CertificateRefusal ? err.retryAfterMs : undefined) ?? RENEWAL_INFO_RETRY_MS,
      }
    }
  }

  /** Removes obsolete certificates, and DNS-01 records that are no longer needed, so that the nodes close port 53. */
  async #cleanUp(signal: AbortSignal): Promise<void> {
    const { store, clock } = this.#options
    const nowMs = expiryNowMs(clock)
    const directory = acmeDirectoryOf(store.view())
    const obsolete = (view: Pick<StoreView, 'list' | 'cluster'>): readonly Secret[] =>
      obsoleteCertificates(view, this.#routes, nowMs, directory)
    const withUnusedChallenge = (view: Pick<StoreView, 'list' | 'cluster'>): readonly Secret[] => {
      const secrets = view.list('secret').filter(({ certificate }) => certificate?.dnsChallenge !== undefined)
      if (secrets.length === 0 || directory === undefined) return secrets
      const wanted = hostsNeedingCertificates(view, this.#routes, nowMs)
      return secrets.filter(({ certificate }) => !wanted.has(certificate?.host ?? ''))
    }
    if (obsolete(store.view()).length + withUnusedChallenge(store.view()).length === 0) return
    await store.update(tx => {
      for (const { id } of obsolete(tx)) tx.remove('secret', id)
      for (const secret of withUnusedChallenge(tx)) {
        if (secret.certificate === undefined) continue
        const { dnsChallenge: _served, ...certificate } = secret.certificate
        tx.update('secret', { ...secret, certificate })
      }
    }, signal)
  }

  /** Creates the key of the cluster's ACME account, before the first order. */
  async #createAccount(signal: AbortSignal): Promise<void> {
    const { store, clock, authority, createId } = this.#options
    const { keyPem, thumbprint } = await authority.createKey()
    const id = createId()
    await store.update(tx => {
      const cluster = tx.cluster()
      if (cluster === undefined) return
      tx.create('secret', makeSecret(id, ACME_ACCOUNT_SECRET_NAME, Buffer.from(keyPem)))
      tx.update('cluster', { ...cluster, acmeThumbprint: thumbprint })
    }, signal)
    // Wait for the key's thumbprint to reach the nodes. The next poll interval makes up the rest of the delay.
    await clock.sleep(PROPAGATION_DELAY_MS - POLL_INTERVAL_MS, signal)
  }
}

/** The ACME directory URL; undefined if the ingress is off or no CA is configured. */
function acmeDirectoryOf(view: StoreView): string | undefined {
  return hasHttpIngress(view.cluster()) ? acmeSettings(view.cluster()).directory || undefined : undefined
}

/**
 * Stores the status of a host's certificate.
 * @param pem the new certificate; if undefined, the secret keeps its data
 * @param id the id to use if a secret has to be created
 */
function putCertificate(tx: StoreTx, status: HttpCertificate, pem: string | undefined, id: string): void {
  const present = tx.list('secret').find(({ certificate }) => certificate?.host === status.host)
  const data = pem === undefined ? (present?.spec?.data ?? new Uint8Array()) : Buffer.from(pem)
  if (present !== undefined) {
    const { annotations } = present.spec ?? {}
    tx.update('secret', { ...present, spec: make('SecretSpec', { annotations, data }), certificate: status })
    return
  }
  const name = certificateSecretName(status.host)
  // A user may have a secret of this name.
  const free = tx.findByName('secret', name) === undefined ? name : `${name}.${id}`
  tx.create('secret', { ...makeSecret(id, free, data), certificate: status })
}

export function makeSecret(id: string, name: string, data: Uint8Array): Secret {
  return make('Secret', { id, spec: make('SecretSpec', { annotations: { name, labels: {} }, data }) })
}
