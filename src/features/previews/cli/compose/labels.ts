import { PREFIX } from '../../../../api/swarm/http/own-names.ts'
import { hasOwnHost } from '../../../../api/swarm/http/read-http-routes.ts'
import { hasTraefikRouters } from '../../../../api/swarm/http/traefik/labels.ts'
import { PREVIEW_LABEL } from '../../../../api/swarm/labels/preview.ts'
import { HTTP_KEY, httpLabels } from '../../../../compose/http-labels.ts'
import type { HttpModel, ServiceModel } from '../../../../compose/model-service.ts'
import type { TextMap } from '../../../../compose/model-parts.ts'
import type { KeyPath, StackModel } from '../../../../compose/model.ts'
import { omit, type PreviewRewriteContext } from './context.ts'
import type { PreviewRouteRewriter } from './routes.ts'

const TRAEFIK_DEFINITION = /^(traefik\.(?:http|tcp|udp)\.(routers|services|middlewares)\.)([^.]+)(\..+)$/i
const TRAEFIK_REFERENCE = /\.(service|middlewares)$/i
const AUTOMATION_LABELS: readonly (readonly [labels: RegExp, change: string])[] = [
  [/^(?:swarm|shoal)\.cronjob\./, 'no schedule, and so no task'],
  [/^swarm\.autoscaler(?:\.|$)/, 'no autoscaling'],
  [/^shoal\.update(?:\.(?:every|min-age|window))?$/, 'no image updates'],
]
const BACKUP_AND_COPY_LABEL = /^shoal\.volume\.(?:backup|copies|every|failover|freeze|before|after)(?:\.|$)/

/** Removes the labels that configure volume backups and copies, since those would outlive the preview. */
export function withoutBackupLabels(context: PreviewRewriteContext, subject: string, labels: TextMap): TextMap {
  if (Object.keys(labels).some(name => BACKUP_AND_COPY_LABEL.test(name)))
    context.noteChange('no backups and no copies', subject)
  return omit(labels, name => BACKUP_AND_COPY_LABEL.test(name))
}

/** Rewrites each service's labels and `x-shoal-http` section for the preview. */
export class PreviewLabelRewriter {
  readonly #context: PreviewRewriteContext
  readonly #routes: PreviewRouteRewriter
  readonly #rename: (labels: TextMap) => TextMap

  constructor(context: PreviewRewriteContext, routes: PreviewRouteRewriter) {
    this.#context = context
    this.#routes = routes
    this.#rename = traefikRenamer(context.model, context.stack)
  }

  of(name: string, service: ServiceModel): ServiceModel {
    const at = ['services', name]
    const http = service[HTTP_KEY] && (this.#http(name, [HTTP_KEY], service[HTTP_KEY]) as HttpModel)
    const own = this.#withoutAutomation(
      name,
      this.#rewritten(name, [...at, 'deploy', 'labels'], service.deploy?.labels),
    )
    const labels = this.#withDefaults(name, service, withoutBackupLabels(this.#context, name, own), http)
    const { id } = this.#context.plan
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

  /**
   * Removes the labels for cron jobs, autoscaling and image updates. A group stays if the override file sets one of its
   * labels.
   */
  #withoutAutomation(service: string, labels: TextMap): TextMap {
    let rest = labels
    for (const [pattern, change] of AUTOMATION_LABELS) {
      const names = Object.keys(labels).filter(name => pattern.test(name))
      if (names.length === 0) continue
      if (names.some(name => this.#context.isOverridden(['services', service, 'deploy', 'labels', name]))) continue
      this.#context.noteChange(change, service)
      rest = omit(rest, name => names.includes(name))
    }
    return rest
  }

  /**
   * Adds the routing labels that a preview needs: the backend port, which is no longer published, and the secret with
   * the wildcard certificate.
   */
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

/** The service's TCP target port, if it has exactly one. Routes use this port when no label names another. */
function onlyPortOf({ ports = [] }: ServiceModel): number | undefined {
  const [port, ...others] = new Set(
    ports.flatMap(({ target, protocol = 'tcp' }) => (protocol.toLowerCase() === 'tcp' ? (target ?? []) : [])),
  )
  return others.length === 0 ? port : undefined
}

/**
 * Renames Traefik routers, services and middlewares. A Traefik in the cluster merges objects of the same name, and
 * would balance production's requests between both stacks.
 */
function traefikRenamer({ services }: StackModel, suffix: string): (labels: TextMap) => TextMap {
  const names = Object.values(services).flatMap(({ labels, deploy }) => Object.keys({ ...labels, ...deploy?.labels }))
  const defined = new Set(
    names.flatMap(name => {
      const [, , kind, objectName] = TRAEFIK_DEFINITION.exec(name) ?? []
      return objectName === undefined ? [] : `${kind}.${objectName}`.toLowerCase()
    }),
  )
  const renameAll = (kind: string, list: string): string =>
    list.replace(/([^\s,@]+)(@\w+)?/g, (all, name: string, provider: string | undefined = '') =>
      defined.has(`${kind}.${name}`.toLowerCase()) && /^(?:@docker|@swarm)?$/.test(provider)
        ? `${name}-${suffix}${provider}`
        : all,
    )
  return labels =>
    Object.fromEntries(
      Object.entries(labels).map(([name, value]) => {
        const [, start, , objectName, rest = ''] = TRAEFIK_DEFINITION.exec(name) ?? []
        if (objectName === undefined) return [name, value]
        const kind = TRAEFIK_REFERENCE.exec(rest)?.[1]?.toLowerCase()
        const next = kind === undefined ? value : renameAll(kind === 'service' ? 'services' : kind, value)
        return [`${start}${objectName}-${suffix}${rest}`, next]
      }),
    )
}

/** Adds explicit Traefik port labels for routers that relied on the service's only published port. */
function withTraefikPort(labels: TextMap, port: number, service: string): TextMap {
  const parts = Object.keys(labels).map(name => TRAEFIK_DEFINITION.exec(name) ?? [])
  if (!parts.some(([, start]) => start?.toLowerCase() === 'traefik.http.routers.')) return labels
  const defined = parts.flatMap(([, start, , objectName = '']) =>
    start?.toLowerCase() === 'traefik.http.services.' ? objectName : [],
  )
  const referred = Object.entries(labels).flatMap(([name, value]) =>
    /^traefik\.http\.routers\.[^.]+\.service$/i.test(name) && !value.includes('@') ? value.trim() : [],
  )
  const services = [defined, referred, [service]].find(names => names.length > 0) ?? []
  const known = new Set(Object.keys(labels).map(name => name.toLowerCase()))
  const missing = services
    .map(name => `traefik.http.services.${name}.loadbalancer.server.port`)
    .filter(name => !known.has(name.toLowerCase()))
  return { ...labels, ...Object.fromEntries(missing.map(name => [name, String(port)])) }
}
