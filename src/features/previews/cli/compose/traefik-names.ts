import type { TextMap } from '../../../../compose/model-parts.ts'
import type { StackModel } from '../../../../compose/model.ts'

const DEFINITION = /^(traefik\.(?:http|tcp|udp)\.(routers|services|middlewares)\.)([^.]+)(\..+)$/i
const REFERENCE = /\.(service|middlewares)$/i

/**
 * Renames routers, services and middlewares. A Traefik that runs in the cluster joins those of one name, and would
 * balance production's requests between both stacks.
 */
export function traefikRenamer({ services }: StackModel, suffix: string): (labels: TextMap) => TextMap {
  const names = Object.values(services).flatMap(({ labels, deploy }) => Object.keys({ ...labels, ...deploy?.labels }))
  const defined = new Set(
    names.flatMap(name => {
      const [, , kind, own] = DEFINITION.exec(name) ?? []
      return own === undefined ? [] : `${kind}.${own}`.toLowerCase()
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
        const [, start, , own, rest = ''] = DEFINITION.exec(name) ?? []
        if (own === undefined) return [name, value]
        const kind = REFERENCE.exec(rest)?.[1]?.toLowerCase()
        const next = kind === undefined ? value : renameAll(kind === 'service' ? 'services' : kind, value)
        return [`${start}${own}-${suffix}${rest}`, next]
      }),
    )
}

/** Names the port that routers took from the one published port. */
export function withTraefikPort(labels: TextMap, port: number, service: string): TextMap {
  const parts = Object.keys(labels).map(name => DEFINITION.exec(name) ?? [])
  if (!parts.some(([, start]) => start?.toLowerCase() === 'traefik.http.routers.')) return labels
  const defined = parts.flatMap(([, start, , own = '']) =>
    start?.toLowerCase() === 'traefik.http.services.' ? own : [],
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
