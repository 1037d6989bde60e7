/** What roles below admin see of the HTTP ingress. */
import type { Secret } from '../../../api/generated/objects.ts'
import { isInScope, overlaps, scopeIn, SHARED_WITH, type StackScope } from '../../../api/swarm/stack-scope.ts'
import { stackOf } from '../../../api/swarm/stack.ts'
import { safeError } from '../../../api/swarm/trouble/new-trouble.ts'
import { scopeOf, type Caller } from '../../../http/server/caller.ts'
import type { IngressProblem, IngressStatus } from '../model.ts'
import { ingressToJson, type IngressObjects } from './status.ts'

interface Request {
  readonly caller?: Caller | undefined
}

const ASK_ADMIN = 'an admin sees the details with "shoal ingress check"'
const NOT_SERVED_PROBLEM: IngressProblem = {
  Level: 'error',
  Message: 'the HTTP ingress is off, or a node does not serve it',
  Remedy: ASK_ADMIN,
}

/** Whether the caller sees labels and visitors' addresses. */
export function isAdmin({ caller }: Request): boolean {
  return caller?.role === 'admin'
}

/** The status with the routes that the caller may diagnose. */
export function diagnosableStatus(request: Request, objects: IngressObjects, nowMs: number): IngressStatus {
  const scope = scopeOf(request)
  if (scope !== undefined) return checkableByDeployer(ingressToJson(objects, nowMs), objects, scope)
  return isAdmin(request) ? ingressToJson(objects, nowMs) : visibleToViewer(objects, nowMs)
}

/** The status for viewers and operators. It lacks the texts that can quote labels, which may hold credentials. */
function visibleToViewer(objects: IngressObjects, nowMs: number): IngressStatus {
  const ingress = ingressToJson({ ...objects, secrets: objects.secrets.map(withSafeError) }, nowMs)
  const ofNodes = objects.nodes
    .flatMap(({ description }) => [description?.httpProblem ?? '', ...(description?.httpFaults ?? [])])
    .filter(text => text !== '')
  const hide = (problem: IngressProblem): IngressProblem => {
    if (problem.Service !== undefined)
      return { ...problem, Message: `service ${problem.Service}: its labels need attention`, Remedy: ASK_ADMIN }
    if (!ofNodes.some(text => problem.Message.includes(text))) return problem
    return { ...problem, Message: 'a node cannot serve all routes as they are configured', Remedy: ASK_ADMIN }
  }
  return {
    ...ingress,
    Authority: URL.canParse(ingress.Authority) ? new URL(ingress.Authority).origin : '',
    Nodes: ingress.Nodes.map(node => ({ ...node, Problem: node.Problem && 'it does not serve' })),
    Problems: ingress.Problems.map(hide),
  }
}

/** A DNS provider's error can quote its credentials. */
function withSafeError(secret: Secret): Secret {
  const { certificate } = secret
  if (!certificate?.error) return secret
  const error = certificate.cause === 'provider' ? 'the DNS provider has failed' : safeError(certificate.error)
  return { ...secret, certificate: { ...certificate, error: error.replace(/\.$/, '') } }
}

/** Limits the status to a deployer's own routes and routes shared with them, such as the wildcard for previews. */
export function visibleToDeployer(
  ingress: IngressStatus,
  { services }: IngressObjects,
  scope: StackScope,
): IngressStatus {
  const names = services
    .map(({ spec }) => spec?.annotations)
    .filter(each => isInScope(scope, stackOf(each)) || overlaps(scope, scopeIn(each, SHARED_WITH)))
    .map(each => each?.name)
  const Routes = ingress.Routes.filter(({ Service }) => names.includes(Service))
  const Certificates = ingress.Certificates.filter(({ Host }) => Routes.some(route => route.Host === Host))
  return { IsOn: ingress.IsOn, Authority: ingress.Authority, Routes, Certificates, Nodes: [], Problems: [] }
}

/** Limits a check to a deployer's own routes and their problems. Keeps the nodes' addresses, for the DNS check. */
function checkableByDeployer(ingress: IngressStatus, objects: IngressObjects, scope: StackScope): IngressStatus {
  const own = objects.services.flatMap(({ spec }) =>
    isInScope(scope, stackOf(spec?.annotations)) ? (spec?.annotations?.name ?? []) : [],
  )
  const Routes = ingress.Routes.filter(({ Service }) => own.includes(Service))
  const ownProblems = ingress.Problems.filter(({ Service, Hosts }) =>
    Service === undefined ? Hosts?.every(host => Routes.some(({ Host }) => Host === host)) : own.includes(Service),
  )
  const hasFaultyNode = ingress.Nodes.some(({ State, Problem }) => State === 'ready' && Problem !== '')
  const isServed = ingress.IsOn && ingress.Nodes.length > 0 && !hasFaultyNode
  const Problems = isServed ? ownProblems : [NOT_SERVED_PROBLEM, ...ownProblems]
  const Nodes = ingress.Nodes.map(node => ({ ...node, Problem: '' }))
  return { ...visibleToDeployer(ingress, objects, scope), Routes, Problems, Nodes }
}
