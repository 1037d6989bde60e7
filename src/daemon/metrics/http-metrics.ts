import { Counter, Gauge, type Registry } from 'prom-client'
import type { ProxyStats } from '../../../agent/haproxy/proxy-stats.ts'

/** Metrics of this host's HTTP ingress. A configuration reload resets the counters, as a restart would. */
export class HttpMetrics {
  readonly #read: () => Promise<ProxyStats | undefined>
  readonly #connections: Gauge
  readonly #responses: Counter
  readonly #received: Counter
  readonly #sent: Counter

  constructor(registry: Registry, read: () => Promise<ProxyStats | undefined>) {
    this.#read = read
    const counter = (name: string, help: string, ...labelNames: string[]): Counter =>
      new Counter({ name: `shoal_http_${name}`, help, labelNames: ['service', ...labelNames], registers: [registry] })
    this.#connections = new Gauge({
      name: 'shoal_http_connections',
      help: 'The number of open connections of clients to the HTTP ingress of this node',
      registers: [registry],
    })
    this.#responses = counter('responses_total', 'The number of responses by the class of their status', 'code')
    this.#received = counter('received_bytes_total', 'The number of bytes received from clients')
    this.#sent = counter('sent_bytes_total', 'The number of bytes sent to clients')
  }

  async refresh(): Promise<void> {
    const figures = await this.#read()
    for (const counter of [this.#responses, this.#received, this.#sent]) counter.reset()
    this.#connections.set(figures?.connections ?? 0)
    for (const [service, { responses, receivedBytes, sentBytes }] of figures?.services ?? []) {
      for (const [code, count] of responses) this.#responses.inc({ service, code }, count)
      this.#received.inc({ service }, receivedBytes)
      this.#sent.inc({ service }, sentBytes)
    }
  }
}
