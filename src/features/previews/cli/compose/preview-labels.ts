import { hasOwnHost } from '../../../../api/swarm/http/read-http-routes.ts'
import { PREFIX } from '../../../../api/swarm/http/own-names.ts'
import { hasTraefikRouters } from '../../../../api/swarm/http/traefik/labels.ts'
import { PREVIEW_LABEL } from '../../../../api/swarm/labels/preview.ts'
import { HTTP_KEY, httpLabels } from '../../../../compose/http-labels.ts'
import type { HttpModel } from '../../../../compose/model-http.ts'
import type { TextMap } from '../../../../compose/model-parts.ts'
import type { ServiceModel } from '../../../../compose/model-service.ts'
import type { KeyPath } from '../../../../compose/model.ts'
import type { PreviewRoutes } from './preview-routes.ts'
import { without, type PreviewScope } from './preview-scope.ts'
import { traefikRenamer, withTraefikPort } from './traefik-names.ts'

const AUTOMATION: readonly (readonly [labels: RegExp, change: string])[] = [
  [/^(?:swarm|shoal)\.cronjob\./, 'no schedule, and so no task'],
  [/^swarm\.autoscaler(?:\.|$)/, 'no autoscaling'],
  [/^shoal\.update(?:\.(?:every|min-age|window))?$/, 'no image updates'],
]
const DATA_CARE = /^shoal\.volume\.(?:backup|copies|every|failover|freeze|before|after)(?:\.|$)/

/** Labels of a service, a mount or a volume without those for backups and copies, which would outlast the preview. */
export function withoutDataCare(scope: PreviewScope, subject: string, labels: TextMap): TextMap {
  if (Object.keys(labels).some(name => DATA_CARE.test(name))) scope.tell('no backups and no copies', subject)
  return without(labels, name => DATA_CARE.test(name))
}

/** Rewrites the labels of services, and `x-shoal-http`. */
export class PreviewLabels {
  readonly #scope: PreviewScope
  readonly #routes: PreviewRoutes
  readonly #rename: (labels: TextMap) => TextMap

  constructor(scope: PreviewScope, routes: PreviewRoutes) {
    this.#scope = scope
    this.#routes = routes
    this.#rename = traefikRenamer(scope.model, scope.stack)
  }

  of(name: string, service: ServiceModel): ServiceModel {
    const at = ['services', name]
    const http = service[HTTP_KEY] && (this.#http(name, [HTTP_KEY], service[HTTP_KEY]) as HttpModel)
    const own = this.#withoutAutomation(
      name,
      this.#rewritten(name, [...at, 'deploy', 'labels'], service.deploy?.labels),
    )
    const labels = this.#withDefaults(name, service, withoutDataCare(this.#scope, name, own), http)
    const { id } = this.#scope.plan
    return {
      ...service,
      ...(http && { [HTTP_KEY]: http }),
      ...(service.labels && {
        labels: this.#rename(this.#withPort(name, service, this.#rewritten(name, [...at, 'labels'], service.labels))),
      }),
      deploy: { ...service.deploy, labels: { ...this.#rename(labels), ...(id && { [PREVIEW_LABEL]: id }) } },
    }
  }

  #rewritten(service: string, at: KeyPath, labels: TextMap = {}): TextMap {
    return Object.fromEntries(
      Object.entries(labels).flatMap(([name, value]) => {
        const next = this.#routes.valueOf(service, { name, value, path: [...at, name] })
        return next === undefined ? [] : [[name, next]]
      }),
    )
  }

  #http(service: string, keys: readonly string[], value: unknown): unknown {
    const label = { name: PREFIX + keys.slice(1).join('.'), path: ['services', service, ...keys] }
    const next = (text: string): string | undefined => this.#routes.valueOf(service, { ...label, value: text })
    if (typeof value === 'string') return next(value)
    if (Array.isArray(value)) return [...new Set(value.flatMap(each => next(String(each)) ?? []))]
    const members = Object.entries(value ?? {}).map(([key, inner]) => [key, this.#http(service, [...keys, key], inner)])
    return Object.fromEntries(members.filter(([, inner]) => inner !== undefined))
  }

  /** A kind of automation stays if the file for previews sets one of its labels. */
  #withoutAutomation(service: string, labels: TextMap): TextMap {
    let rest = labels
    for (const [pattern, change] of AUTOMATION) {
      const names = Object.keys(labels).filter(name => pattern.test(name))
      if (names.length === 0) continue
      if (names.some(name => this.#scope.isNamed(['services', service, 'deploy', 'labels', name]))) continue
      this.#scope.tell(change, service)
      rest = without(rest, name => names.includes(name))
    }
    return rest
  }

  /** Adds what the routes need once the published port is gone, and under a wildcard from a secret. */
  #withDefaults(name: string, service: ServiceModel, labels: TextMap, http: HttpModel | undefined): TextMap {
    const all = { ...labels, ...Object.fromEntries(httpLabels(http).map(label => [label.name, label.value])) }
    const [port, tls] = [onlyPortOf(service), this.#routes.certificateOf(name)]
    const needsPort = port !== undefined && hasOwnHost(all) && !(`${PREFIX}port` in all)
    const needsTls = tls !== undefined && (hasOwnHost(all) || hasTraefikRouters(all)) && !(`${PREFIX}tls` in all)
    return {
      ...this.#withPort(name, service, labels),
      ...(needsPort && { [`${PREFIX}port`]: String(port) }),
      ...(needsTls && { [`${PREFIX}tls`]: tls }),
    }
  }

  #withPort(name: string, service: ServiceModel, labels: TextMap): TextMap {
    const port = onlyPortOf(service)
    return port === undefined ? labels : withTraefikPort(labels, port, name.replaceAll('.', '-'))
  }
}

/** The port that routes take if no label names one. */
function onlyPortOf({ ports = [] }: ServiceModel): number | undefined {
  const [port, ...others] = new Set(
    ports.flatMap(({ target, protocol = 'tcp' }) => (protocol.toLowerCase() === 'tcp' ? (target ?? []) : [])),
  )
  return others.length === 0 ? port : undefined
}
