import type { Named } from '../model-parts.ts'
import type { DependencyModel, ServiceModel } from '../model-service.ts'

const NAMESPACES = ['network_mode', 'ipc', 'pid', 'uts', 'cgroup'] as const
const STARTED: DependencyModel = { condition: 'service_started', required: true }

/** The implicit `depends_on` entries for services named in `links`, `volumes_from` or a shared namespace. */
export function impliedDependencies(service: ServiceModel): Named<DependencyModel> {
  const sources = (service.volumes_from ?? []).filter(from => !from.startsWith('container:'))
  const shared = NAMESPACES.flatMap(key => /^service:(.+)$/.exec(service[key] ?? '')?.[1] ?? [])
  const implied = new Map(sources.map(from => [serviceOf(from), STARTED]))
  for (const from of [...(service.links ?? []), ...shared]) implied.set(serviceOf(from), { ...STARTED, restart: true })
  return Object.fromEntries(implied)
}

const serviceOf = (reference: string): string => reference.split(':')[0] ?? ''
