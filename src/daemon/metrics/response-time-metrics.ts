import {
  addCounts,
  countTimes,
  NO_REQUESTS,
  type RequestCounts,
  type RequestStep,
} from '../../api/swarm/response-times.ts'

const TIMES = 'shoal_http_response_seconds'
const UNANSWERED = 'shoal_http_unanswered_requests_total'
/** From 4 ms to 33 s. Powers of two are also bounds of the ingress's own buckets, so the counts are exact. */
const BOUNDS_MS = Array.from({ length: 14 }, (_, at) => 4 << at)
/** The most services with series. The one that has been idle longest makes room. */
const SERVICES_MAX = 1_000

/** Response times of this host's HTTP ingress. Written as text, because prom-client takes only single observations. */
export class ResponseTimeMetrics {
  /** By service name, the least recently requested first. */
  readonly #services = new Map<string, RequestCounts>()

  add({ services }: RequestStep): void {
    for (const service of services) {
      const sum = addCounts(this.#services.get(service.serviceName) ?? NO_REQUESTS, service)
      this.#services.delete(service.serviceName)
      this.#services.set(service.serviceName, sum)
    }
    for (const name of [...this.#services.keys()].slice(0, -SERVICES_MAX)) this.#services.delete(name)
  }

  text(): string {
    const services = [...this.#services].map(([name, counts]) => ({ ...counts, label: `service="${name}"` }))
    return [
      `\n# HELP ${TIMES} The time until a task began its response`,
      `# TYPE ${TIMES} histogram`,
      ...services.flatMap(({ label, times, totalMs }) => [
        ...BOUNDS_MS.map(ms => `${TIMES}_bucket{${label},le="${ms / 1000}"} ${countTimes(times, ms)}`),
        `${TIMES}_bucket{${label},le="+Inf"} ${countTimes(times)}`,
        `${TIMES}_sum{${label}} ${totalMs / 1000}`,
        `${TIMES}_count{${label}} ${countTimes(times)}`,
      ]),
      `\n# HELP ${UNANSWERED} The number of requests whose client left after waiting for a second or more`,
      `# TYPE ${UNANSWERED} counter`,
      ...services.map(({ label, unanswered }) => `${UNANSWERED}{${label}} ${unanswered}`),
      '',
    ].join('\n')
  }
}
