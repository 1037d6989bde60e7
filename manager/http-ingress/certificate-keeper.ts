import { make } from '../../src/api/codec/codec.ts'
import { ACME_DIRECTORY, ACME_EMAIL, hasHttpIngress, usesTlsAlpn } from '../../src/api/swarm/http/ingress-settings.ts'
import { ServiceRoutes } from '../../src/api/swarm/http/service-routes.ts'
import type { HttpCertificate, Secret } from '../../src/api/swarm/objects.ts'
import { abortable } from '../../src/base/abort.ts'
import type { AcmeAccount, CertificateAuthority, IssuedCertificate } from '../../src/base/certificate-authority.ts'
import { delayAfter } from '../../src/base/backoff.ts'
import type { Clock } from '../../src/base/clock.ts'
import { messageOf } from '../../src/base/errors.ts'
import type { Logger } from '../../src/base/logger.ts'
import { TaskGroup } from '../../src/base/task-group.ts'
import type { ObjectStore } from '../store/object-store.ts'
import { afterFailure, dueOrders, endedCertificates, type DueOrder } from './certificate-plan.ts'

const LOOK_MS = 1_000
const IDLE_LOOK_MS = 5_000
/** Time for all nodes to get what they answer challenges with: the account's thumbprint, a validation certificate. */
const SETTLE_MS = 2_000
const STORE_RETRY = { baseMs: 1_000, maxMs: 30_000 }
const SIDE_BY_SIDE_MAX = 4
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
  readonly #ordered = new Set<string>()

  constructor(options: CertificateKeeperOptions) {
    this.#options = options
    this.#group = new TaskGroup(options.logger)
  }

  start(): void {
    const { clock, logger } = this.#options
    this.#group.run('certificates', async signal => {
      for (;;) {
        const directory = this.#directory()
        await clock.sleep(directory === undefined ? IDLE_LOOK_MS : LOOK_MS, signal)
        try {
          if (directory !== undefined) await this.#look(directory, signal)
          await this.#removeEnded(signal)
        } catch (err) {
          signal.throwIfAborted()
          logger.warn('cannot look after the certificates, will try again', { err })
          await clock.sleep(IDLE_LOOK_MS, signal)
        }
      }
    })
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#group[Symbol.asyncDispose]()
  }

  #directory(): string | undefined {
    const cluster = this.#options.store.view().cluster()
    return hasHttpIngress(cluster) ? cluster?.spec?.annotations?.labels[ACME_DIRECTORY] || undefined : undefined
  }

  async #look(directory: string, signal: AbortSignal): Promise<void> {
    const { store, clock } = this.#options
    const due = dueOrders(store.view(), this.#routes, directory, clock.nowMs()).filter(
      ({ host }) => !this.#ordered.has(host),
    )
    if (due.length === 0 || this.#ordered.size >= SIDE_BY_SIDE_MAX) return
    const account = await this.#account(directory, signal)
    for (const order of due.slice(0, SIDE_BY_SIDE_MAX - this.#ordered.size)) {
      this.#ordered.add(order.host)
      this.#group.run('order a certificate', async signal => {
        const { status, pem } = await this.#order(account, order, signal)
        await this.#keep(status, pem, signal)
        this.#ordered.delete(order.host)
      })
    }
  }

  async #order(
    account: AcmeAccount,
    { host, secret }: DueOrder,
    signal: AbortSignal,
  ): Promise<{ readonly status: HttpCertificate; readonly pem: string | undefined }> {
    const { store, authority, clock, logger } = this.#options
    const { directory } = account
    const present = async (challenge: string): Promise<void> => {
      await this.#keep({ ...(secret?.certificate ?? make('HttpCertificate', { host })), challenge }, undefined, signal)
      await clock.sleep(SETTLE_MS, signal)
    }
    const presentTlsAlpn = usesTlsAlpn(store.view().cluster()) ? present : undefined
    try {
      const issued: IssuedCertificate = await abortable(
        authority.order(account, { host, presentTlsAlpn }, signal),
        signal,
      )
      const { notBeforeMs, notAfterMs, pem } = issued
      logger.info('a certificate was issued', { host, notAfterMs })
      return { status: { host, notBeforeMs, notAfterMs, nextTryMs: 0, failures: 0, error: '', directory }, pem }
    } catch (err) {
      signal.throwIfAborted()
      const failure = { directory, error: messageOf(err), nowMs: clock.nowMs() }
      const status = afterFailure(host, secret?.certificate, failure)
      logger.warn('a certificate was refused, will try again', { host, nextTryMs: status.nextTryMs, err })
      return { status, pem: undefined }
    }
  }

  /** Goes on until it is stored: a certificate that is lost would be ordered again at once. */
  async #keep(status: HttpCertificate, pem: string | undefined, signal: AbortSignal): Promise<void> {
    const { store, clock, logger, createId } = this.#options
    const id = createId()
    for (let failures = 1; ; failures++)
      try {
        await store.update(tx => {
          const present = tx.list('secret').find(({ certificate }) => certificate?.host === status.host)
          const data = pem === undefined ? (present?.spec?.data ?? new Uint8Array()) : Buffer.from(pem)
          if (present !== undefined) {
            const { annotations } = present.spec ?? {}
            tx.update('secret', { ...present, spec: make('SecretSpec', { annotations, data }), certificate: status })
            return
          }
          const name = `certificate.${status.host}`
          // A user may have a secret of this name.
          const free = tx.findByName('secret', name) === undefined ? name : `${name}.${id}`
          tx.create('secret', { ...secretNamed(id, free, data), certificate: status })
        }, signal)
        return
      } catch (err) {
        signal.throwIfAborted()
        logger.warn('cannot store a certificate, will try again', { host: status.host, err })
        await clock.sleep(delayAfter(failures, STORE_RETRY), signal)
      }
  }

  async #removeEnded(signal: AbortSignal): Promise<void> {
    const { store, clock } = this.#options
    const nowMs = clock.nowMs()
    if (endedCertificates(store.view(), this.#routes, nowMs).length === 0) return
    await store.update(tx => {
      for (const { id } of endedCertificates(tx, this.#routes, nowMs)) tx.remove('secret', id)
    }, signal)
  }

  /** The cluster's account, made with the first order. */
  async #account(directory: string, signal: AbortSignal): Promise<AcmeAccount> {
    const { store, clock, authority, createId } = this.#options
    const view = store.view()
    const email = view.cluster()?.spec?.annotations?.labels[ACME_EMAIL] ?? ''
    const known = view.findByName('secret', ACCOUNT_NAME)?.spec?.data
    if (known !== undefined) return { directory, email, keyPem: Buffer.from(known).toString() }
    const { keyPem, thumbprint } = await authority.createKey()
    const id = createId()
    await store.update(tx => {
      const cluster = tx.cluster()
      if (cluster === undefined) return
      tx.create('secret', secretNamed(id, ACCOUNT_NAME, Buffer.from(keyPem)))
      tx.update('cluster', { ...cluster, acmeThumbprint: thumbprint })
    }, signal)
    await clock.sleep(SETTLE_MS, signal)
    return { directory, email, keyPem }
  }
}

function secretNamed(id: string, name: string, data: Uint8Array): Secret {
  return make('Secret', { id, spec: make('SecretSpec', { annotations: { name, labels: {} }, data }) })
}
