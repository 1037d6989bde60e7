import type { ServiceStatus } from '../../../api/generated/control.ts'
import type { Cluster, Node, Secret, Service } from '../../../api/generated/objects.ts'
import type { ServiceSpec } from '../../../api/generated/specs.ts'
import { acmeSettings } from '../../../api/swarm/http/acme-settings.ts'
import { DASHBOARD_NAME, dashboardOf, dashboardRoutes } from '../../../api/swarm/http/dashboard-route.ts'
import type { HttpRoute, HttpRoutes } from '../../../api/swarm/http/http-route.ts'
import { hasHttpIngress, HTTP_NODES, isIngressNode } from '../../../api/swarm/http/ingress-settings.ts'
import { labelMistakes, meantHosts } from '../../../api/swarm/http/label-mistakes.ts'
import { faultRemedy } from '../../../api/swarm/http/remedies.ts'
import { protectionNotes } from '../../../api/swarm/http/protection.ts'
import { isRouted } from '../../../api/swarm/http/read-http-routes.ts'
import { middlewareNames } from '../../../api/swarm/http/route-parts.ts'
import { ServiceRoutes } from '../../../api/swarm/http/service-routes.ts'
import { settleRoutes } from '../../../api/swarm/http/settle-routes.ts'
import { exposureNote, isHidden } from '../../../api/swarm/http/traefik/exposure.ts'
import type { Labels } from '../../../api/swarm/labels/label-values.ts'
import type { IngressStatus, IngressNode, IngressProblem, IngressRoute } from '../model.ts'
import { certificateToJson, routeFault, type RouteFaultInputs, type RouteFault } from './route-faults.ts'

/** A snapshot of the cluster objects from which the ingress status is computed. */
export interface IngressObjects {
  readonly cluster: Cluster | undefined
  readonly services: readonly Service[]
  readonly statuses: readonly ServiceStatus[]
  readonly nodes: readonly Node[]
  readonly secrets: readonly Secret[]
}

/** Builds the ingress status: routes, certificates, nodes and problems. Contains no secret data. */
export function ingressToJson(objects: IngressObjects, nowMs: number): IngressStatus {
  const { cluster, secrets } = objects
  const nodes = objects.nodes.filter(node => isIngressNode(cluster, node))
  const isOn = hasHttpIngress(cluster)
  const acme = acmeSettings(cluster)
  const certificates = secrets.flatMap(({ certificate }) => (certificate?.host ? [certificate] : []))
  const own = new Map(
    secrets.map(({ spec, certificate }) => [spec?.annotations?.name.toLowerCase() ?? '', certificate]),
  )
  const byHost = new Map(certificates.map(certificate => [certificate.host, certificate]))
  const state = { isOn, acme, nowMs, certificates: byHost, own }
  const { routes, problems } = routesAndProblems(objects, state)
  const ingressNodes = nodes.map(nodeToJson)
  const faults = nodeNamesByFault(nodes, problems)
  const upNodes = ingressNodes.filter(({ State }) => State !== 'down')
  const isServed = upNodes.some(({ Problem }) => Problem === '')
  return {
    IsOn: isOn,
    Authority: acme.directory,
    Routes: routes.map(route =>
      isRouteClosedByNodes(route, faults, isServed) ? { ...route, State: 'closed' } : route,
    ),
    Certificates: certificates.map(certificate => certificateToJson(certificate, nowMs)),
    Nodes: ingressNodes,
    Problems: [
      ...(isOn ? ingressNodes.flatMap(nodeProblem) : [INGRESS_OFF_PROBLEM]),
      ...(nodes.length === 0 ? noNodeProblem(cluster) : []),
      ...(isOn && nodes.length > 0 && upNodes.length === 0 ? [ALL_NODES_DOWN_PROBLEM] : []),
      ...problems,
      ...[...faults].map(([fault, names]) => nodeFaultToProblem(fault, names, routes)),
    ],
  }
}

const INGRESS_OFF_PROBLEM: IngressProblem = {
  Level: 'error',
  Message: 'the HTTP ingress is off',
  Remedy: 'turn it on with "shoal swarm update --http-ingress true", with --acme-directory letsencrypt for HTTPS',
}

const ALL_NODES_DOWN_PROBLEM: IngressProblem = {
  Level: 'error',
  Message: 'every node of the HTTP ingress is down',
  Remedy: 'start one, or choose other nodes: shoal swarm update --http-nodes LABEL',
}

function noNodeProblem(cluster: Cluster | undefined): readonly IngressProblem[] {
  const label = cluster?.spec?.annotations?.labels[HTTP_NODES] ?? ''
  if (label === '') return []
  const Remedy = `shoal node update --label-add ${label} NODE, or for all nodes: shoal swarm update --http-nodes ""`
  return [{ Level: 'error', Message: `no node has the label ${label}, so none serves the HTTP ingress`, Remedy }]
}

type ClusterFaultInputs = Omit<RouteFaultInputs, 'service' | 'conflict' | 'standby' | 'runningTasks'>

function routesAndProblems(
  objects: IngressObjects,
  state: ClusterFaultInputs,
): { readonly routes: readonly IngressRoute[]; readonly problems: readonly IngressProblem[] } {
  const { cluster, services, statuses } = objects
  const counts = new Map(statuses.map(status => [status.serviceId, status]))
  const known = new ServiceRoutes()
  const { lost, standby, overruled } = settleRoutes(
    services.map(service => known.claimant(service, cluster, (counts.get(service.id)?.runningTasks ?? 0) > 0)),
  )
  const problems: IngressProblem[] = []
  const routes = services.flatMap((service): readonly IngressRoute[] => {
    const { id, spec } = service
    const { name = '', labels = {} } = spec?.annotations ?? {}
    if (spec === undefined) return []
    problems.push(...labelMistakeHints(spec, known.of({ spec })))
    if (!isRouted(labels)) return []
    problems.push(...labelProblems({ name, labels }, known.read(spec), cluster))
    const Hosts = [...new Set(known.served({ spec }, cluster).map(({ host }) => host))]
    for (const { message, remedy: Remedy } of protectionNotes(service, cluster, known))
      problems.push({ Level: 'hint', Service: name, Hosts, Message: `service ${name}: ${message}`, Remedy })
    const { runningTasks = 0, desiredTasks = 0 } = counts.get(id) ?? {}
    const found = known.served({ spec }, cluster).map(route => {
      const conflicts = { conflict: lost.get(route) ?? overruled.get(route), standby: standby.get(route) }
      return { route, fault: routeFault(route, { ...state, ...conflicts, service: name, runningTasks }) }
    })
    problems.push(...mergeFaultsIntoProblems(found))
    return found.map(({ route, fault }) => ({
      ...routeToJson(route, name),
      RunningTasks: runningTasks,
      DesiredTasks: desiredTasks,
      State: routeStateOf(route, fault),
    }))
  })
  const dashboard = collectDashboardRoutes(objects, state, problems)
  return { routes: [...dashboard, ...routes].sort((a, b) => routeKey(a).localeCompare(routeKey(b))), problems }
}

/** The dashboard's route, whose tasks are the managers. Adds its fault to `problems`. */
function collectDashboardRoutes(
  { cluster, nodes }: IngressObjects,
  state: ClusterFaultInputs,
  problems: IngressProblem[],
): readonly IngressRoute[] {
  const managers = nodes.filter(({ role }) => role === 'manager')
  return dashboardRoutes(dashboardOf(cluster)).map((route): IngressRoute => {
    // At least one manager is running: the one that handles this request.
    const runningTasks = Math.max(1, managers.filter(({ status }) => status?.state === 'ready').length)
    const fault = routeFault(route, {
      ...state,
      conflict: undefined,
      standby: undefined,
      service: DASHBOARD_NAME,
      runningTasks,
    })
    problems.push(...mergeFaultsIntoProblems([{ route, fault }]))
    const tasks = { RunningTasks: runningTasks, DesiredTasks: managers.length }
    return { ...routeToJson(route, DASHBOARD_NAME), ...tasks, State: routeStateOf(route, fault) }
  })
}

function routeStateOf(route: HttpRoute, fault: RouteFault | undefined): IngressRoute['State'] {
  if (fault !== undefined && (fault.isHint !== true || fault.state === 'standby')) return fault.state
  return middlewareNames(route).includes('maintenance') ? 'maintenance' : 'ready'
}

/** Converts route faults to problems. Merges duplicates, since the paths of one host often share a fault. */
function mergeFaultsIntoProblems(
  found: readonly { readonly route: HttpRoute; readonly fault: RouteFault | undefined }[],
): readonly IngressProblem[] {
  const hostsOf = new Map<string, { readonly fault: RouteFault; readonly hosts: Set<string> }>()
  for (const { route, fault } of found) {
    // A disabled ingress is reported once, not for each route.
    if (fault === undefined || fault.state === 'off') continue
    const known = hostsOf.get(fault.message) ?? { fault, hosts: new Set() }
    hostsOf.set(fault.message, known)
    known.hosts.add(route.host)
  }
  return [...hostsOf.values()].map(({ fault, hosts }) => ({
    Level: fault.isHint === true ? 'hint' : 'error',
    Message: fault.message,
    Remedy: fault.remedy,
    Hosts: [...hosts],
  }))
}

function routeToJson(
  { host, path, exact = false, port, protocol, tls, redirect, middlewares }: HttpRoute,
  service: string,
): Omit<IngressRoute, 'RunningTasks' | 'DesiredTasks' | 'State'> {
  return {
    Host: host,
    Path: path,
    IsExact: exact,
    Service: service,
    Port: port,
    Protocol: protocol,
    TLS: typeof tls === 'object' ? `secret:${tls.secret}` : tls,
    Redirect: redirect,
    // Only the names: a middleware's settings may contain password hashes.
    Middlewares: middlewareNames({ middlewares }),
  }
}

function nodeToJson({ description, status }: Node): IngressNode {
  return {
    Hostname: description?.hostname ?? '',
    Addr: status?.addr ?? '',
    State: status?.state ?? 'unknown',
    Problem: description?.httpProblem ?? '',
  }
}

function nodeProblem({ Hostname, State, Problem }: IngressNode): readonly IngressProblem[] {
  if (Problem === '' || State !== 'ready') return []
  const remedy = 'the node tries again every second; until then point no domain at it'
  return [{ Level: 'error', Message: `node ${Hostname} does not serve: ${Problem}`, Remedy: remedy }]
}

/** Maps each route fault reported by nodes to those nodes' names. Skips faults already found in the labels. */
function nodeNamesByFault(
  nodes: readonly Node[],
  known: readonly IngressProblem[],
): ReadonlyMap<string, readonly string[]> {
  const found = new Map<string, readonly string[]>()
  for (const { description, status } of nodes)
    for (const fault of status?.state === 'ready' ? (description?.httpFaults ?? []) : [])
      if (!known.some(({ Message }) => Message.startsWith(fault)))
        found.set(fault, [...(found.get(fault) ?? []), description?.hostname ?? ''])
  return found
}

function nodeFaultToProblem(fault: string, names: readonly string[], routes: readonly IngressRoute[]): IngressProblem {
  const hosts = routes.map(({ Host }) => Host).filter(host => fault.includes(host))
  return {
    Level: 'error',
    Message: `${fault} (on ${names.join(', ')})`,
    Remedy: faultRemedy(fault),
    ...(hosts.length === 0 ? {} : { Hosts: [...new Set(hosts)] }),
  }
}

function isRouteClosedByNodes(route: IngressRoute, faults: ReadonlyMap<string, unknown>, isServed: boolean): boolean {
  return (
    ['ready', 'maintenance'].includes(route.State) &&
    (!isServed || [...faults.keys()].some(fault => fault.includes(`${routeKey(route)} is closed`)))
  )
}

function routeKey({ Host, Path }: IngressRoute): string {
  return `${Host}${Path}`
}

/** Hints about likely label mistakes. Covers services without routes too, since a mistake may be the reason. */
function labelMistakeHints(spec: ServiceSpec, routes: readonly HttpRoute[]): readonly IngressProblem[] {
  const mistakes = labelMistakes(spec)
  if (mistakes.length === 0) return []
  const Service = spec.annotations?.name ?? ''
  const Hosts = [...new Set([...routes.map(({ host }) => host), ...meantHosts(spec)])]
  return mistakes.map(({ message, remedy }) => ({
    Level: 'hint',
    Service,
    Message: `service ${Service}: ${message}`,
    Remedy: remedy,
    Hosts,
  }))
}

/**
 * Errors and hints for the HTTP labels of a service.
 * @param read the parsed routes, or an error message if the labels are invalid
 */
function labelProblems(
  { name, labels }: { readonly name: string; readonly labels: Labels },
  read: HttpRoutes | string,
  cluster: Cluster | undefined,
): readonly IngressProblem[] {
  const Hosts = typeof read === 'string' ? [] : [...new Set(read.routes.map(({ host }) => host))]
  const problem = (Level: IngressProblem['Level'], text: string, Remedy: string): IngressProblem => ({
    Level,
    Service: name,
    Message: `service ${name}: ${text}`,
    Remedy,
    Hosts,
  })
  const note = exposureNote(labels, cluster)
  const exposure = note === undefined ? [] : [problem('hint', note.message, note.remedy)]
  if (isHidden(labels, cluster)) return exposure
  const change = `shoal service update --label-add NAME=VALUE ${name}`
  if (typeof read === 'string') {
    const Message = `service ${name} has no routes: ${read}`
    return [{ Level: 'error', Service: name, Message, Remedy: `correct the label: ${change}` }]
  }
  return [
    ...exposure,
    ...read.unsupported.map(label =>
      problem(
        'error',
        label.text,
        `the routes are served without it; replace it as the message says, and remove it: ` +
          `shoal service update --label-rm ${label.name} ${name}`,
      ),
    ),
    ...read.warnings
      .filter(warning => note === undefined || warning !== read.noRouterWarning)
      .map(warning => problem('hint', warning, `if that is not what you want, change the labels: ${change}`)),
  ]
}
