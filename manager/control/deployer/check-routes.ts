import { wildcardOver } from '../../../src/api/swarm/http/certificate-names.ts'
import type { HttpRoute } from '../../../src/api/swarm/http/http-route.ts'
import { takesFromLabel } from '../../../src/api/swarm/http/route-conflicts.ts'
import { secretsOf } from '../../../src/api/swarm/http/route-parts.ts'
import type { ServiceSpec } from '../../../src/api/generated/specs.ts'
import type { Ownership } from './ownership.ts'

/** One message for each way in which a service's routes would receive other stacks' requests or use their secrets. */
export function routeFaults(owner: Ownership, spec: ServiceSpec): readonly string[] {
  const read = owner.routes.read(spec)
  // Reject labels that the ingress cannot parse, because a Traefik in the cluster might still act on them.
  if (typeof read === 'string') return [read]
  const takesFrom = takesFromLabel(spec.annotations?.labels ?? {})
  const { routes } = read
  return [
    ...read.unsupported.map(({ text }) => text),
    ...hostFaults(owner, routes),
    ...routes
      .flatMap(secretsOf)
      .filter(name => !owner.mayUse(owner.view.findByName('secret', name)))
      .map(name => `the secret ${name} is not this stack's; ${owner.toShare}`),
    ...routes
      .flatMap(forwardAuthHosts)
      .filter(host => !owner.mayUse(serviceCalled(owner, host)))
      .map(host => `forward authentication must ask a service of this stack or a shared one, which ${host} is not`),
    ...(takesFrom === undefined || owner.hasService(takesFrom) ? [] : [`${takesFrom} is not a service of this stack`]),
  ]
}

function hostFaults(owner: Ownership, routes: readonly HttpRoute[]): readonly string[] {
  if (routes.length === 0) return []
  const taken = owner.foreignServices.flatMap(service => (owner.mayUse(service) ? [] : owner.routes.of(service)))
  return routes
    .filter(({ host }) =>
      taken.some(
        other => other.host === host || other.host === wildcardOver(host) || wildcardOver(other.host) === host,
      ),
    )
    .map(({ host }) => `another service has the host name ${host}, or one that overlaps it; ${owner.toShare}`)
}

function forwardAuthHosts({ middlewares, plain }: HttpRoute): readonly string[] {
  const steps = [...(middlewares.steps ?? []), ...(plain?.middlewares.steps ?? [])]
  return steps.flatMap(step => (step.kind === 'forwardAuth' ? new URL(step.address).hostname : []))
}

/** Resolves a service name as the ingress does: a service in the same stack takes precedence. */
function serviceCalled({ view, stack }: Ownership, name: string) {
  return view.findByName('service', `${stack}_${name}`) ?? view.findByName('service', name)
}
