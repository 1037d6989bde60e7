import type { Service } from '../../../api/generated/objects.ts'
import { hasOwnHost, readHttpRoutes } from '../../../api/swarm/http/read-http-routes.ts'
import { orReason } from '../../../api/swarm/labels/label-values.ts'
import {
  AUTH_UNAVAILABLE_TEXT,
  type FaultyTask,
  type IngressProbeResult,
  type IngressProblem,
  type IngressRoute,
} from '../model.ts'
import type { ListeningSocket } from '../node/node-ingress.ts'

const NAMES_SHOWN = 5
/** Middlewares that may deny a request with status 404. */
const MIDDLEWARES_WITH_404 = ['forwardAuth', 'allow']

export interface RouteProbe {
  readonly route: IngressRoute
  readonly answer: IngressProbeResult
}

interface ProbedServices {
  readonly services: readonly Service[]
  /** By service name: the listening sockets of one task that refuses connections. */
  readonly listeners: ReadonlyMap<string, readonly ListeningSocket[]>
}

interface ProbeFault {
  readonly message: string
  readonly remedy: string
  readonly isHint?: boolean
}

/** Turns probe results into problems. Each problem is reported once, and lists the nodes that saw it. */
export function probeProblems(probes: readonly RouteProbe[], context: ProbedServices): readonly IngressProblem[] {
  const labels = new Map(context.services.map(({ spec }) => [spec?.annotations?.name, spec?.annotations?.labels ?? {}]))
  const found = new Map<string, ProbeFault & { nodes: Set<string>; hosts: Set<string>; tasks: Set<string> }>()
  for (const { route, answer } of probes) {
    const known = { labels: labels.get(route.Service) ?? {}, listeners: context.listeners.get(route.Service) }
    // If the request timed out, an unresponsive task is merely busy: report the timeout, not a wrong protocol.
    const tasks = faultyTasks({ route, answer }).filter(({ Fault }) => Fault !== 'mute' || !answer.IsTimeout)
    const faults =
      tasks.length > 0
        ? tasks.map(({ Name, Fault }) => [taskFault(Fault, route, known), Name] as const)
        : [[authUnavailableFault(route, answer, known) ?? responseFault(route, answer), undefined] as const]
    for (const [fault, task] of faults) {
      if (fault === undefined) continue
      const same = found.get(fault.message) ?? { ...fault, nodes: new Set(), hosts: new Set(), tasks: new Set() }
      found.set(fault.message, same)
      same.nodes.add(answer.Node)
      same.hosts.add(route.Host)
      if (task !== undefined) same.tasks.add(task)
    }
  }
  return [...found.values()].map(({ message, remedy, isHint, nodes, hosts, tasks }) => ({
    Level: isHint === true ? 'hint' : 'error',
    Message:
      `${message} (${tasks.size === 0 ? '' : `${formatNameList([...tasks])}; `}` +
      `through ${formatNameList([...nodes])})`,
    Remedy: remedy,
    Hosts: [...hosts],
  }))
}

export function allTasksRefuse(probe: RouteProbe): boolean {
  const refusing = faultyTasks(probe).filter(({ Fault }) => Fault === 'refuses')
  return refusing.length > 0 && refusing.length === probe.answer.TasksTried
}

/** The tasks that failed a probe. Empty for a redirect-only route, which needs no task and often has a dummy port. */
function faultyTasks({ route: { Middlewares }, answer: { Status, FaultyTasks } }: RouteProbe): readonly FaultyTask[] {
  const redirects = Middlewares.includes('www') || (Middlewares.includes('redirectRegex') && Status < 400)
  return redirects ? [] : FaultyTasks
}

/** Lists the first few names, followed by "and N more". */
export function formatNameList(names: readonly string[]): string {
  const shown = [...names].sort().slice(0, NAMES_SHOWN).join(', ')
  return names.length > NAMES_SHOWN ? `${shown} and ${names.length - NAMES_SHOWN} more` : shown
}

interface ServiceLabelsAndListeners {
  readonly labels: Readonly<Record<string, string>>
  readonly listeners: readonly ListeningSocket[] | undefined
}

function taskFault(fault: FaultyTask['Fault'], route: IngressRoute, known: ServiceLabelsAndListeners): ProbeFault {
  const { Service, Port, Protocol } = route
  const tasks = `tasks of service ${Service}`
  if (fault === 'refuses') return connectionRefusedFault(route, known)
  if (fault === 'unreachable')
    return {
      message: `connections to port ${Port} of ${tasks} time out`,
      remedy: `the network between the nodes is broken, or the tasks are overloaded: shoal network doctor ${Service}`,
    }
  if (fault === 'mute')
    return {
      message: `${tasks} accept connections on port ${Port}, but do not answer in http, https or h2c`,
      remedy:
        `see "shoal service logs ${Service}"; if the port is wrong: ` + labelFixCommand(route, known, 'port', 'PORT'),
    }
  return {
    message: `${tasks} speak ${fault} on port ${Port}, but the route says ${Protocol}`,
    remedy: labelFixCommand(route, known, 'protocol', fault),
  }
}

function connectionRefusedFault(route: IngressRoute, known: ServiceLabelsAndListeners): ProbeFault {
  const { Service, Port } = route
  const { listeners } = known
  const refuse = `tasks of service ${Service} refuse connections on port ${Port}`
  if (listeners === undefined)
    return {
      message: refuse,
      remedy: `name the port on which they listen: ${labelFixCommand(route, known, 'port', 'PORT')}`,
    }
  const same = listeners.filter(({ port }) => port === Port).map(({ address }) => address)
  const ports = [...new Set(listeners.filter(({ address }) => !isLoopback(address)).map(({ port }) => port))]
  if (same.length > 0 && !same.includes('0.0.0.0'))
    return {
      message: `${refuse}: they listen on ${same.join(' and ')} only`,
      remedy: 'configure the application to listen on all addresses, 0.0.0.0',
    }
  if (same.length > 0 || listeners.length === 0)
    return {
      message: `${refuse}: they ${same.length > 0 ? 'have only just begun to listen' : 'listen on no port'}`,
      remedy: `see "shoal service logs ${Service}"; a health check keeps requests from tasks that are still starting`,
    }
  const sockets = listeners.map(({ address, port }) => `${address} port ${port}`)
  if (ports.length === 0)
    return {
      message: `${refuse}: they listen on ${sockets.join(', ')} only`,
      remedy: `configure the application to listen on all addresses, 0.0.0.0, and on port ${Port}`,
    }
  return {
    message: `${refuse}: they listen on ${ports.join(', ')}`,
    remedy: labelFixCommand(route, known, 'port', ports.length === 1 ? String(ports[0]) : 'PORT'),
  }
}

function isLoopback(address: string): boolean {
  return address === '::1' || /^(?:::ffff:)?127\./.test(address)
}

/**
 * The command that corrects a route's port or protocol. Uses the label style that the service already has, because
 * `shoal.http.port` does not apply to Traefik routers.
 */
function labelFixCommand(
  { Service, Port }: IngressRoute,
  { labels }: ServiceLabelsAndListeners,
  what: 'port' | 'protocol',
  value: string,
): string {
  const names = Object.keys(labels)
  const isOwn = hasOwnHost(labels)
  const pattern = isOwn ? /^shoal\.http\.(?:.*\.)?port$/ : /^traefik\.http\.services\..*\.server\.port$/i
  const port =
    names.find(name => pattern.test(name) && Number(labels[name]) === Port) ??
    (isOwn ? 'shoal.http.port' : `traefik.http.services.${Service}.loadbalancer.server.port`)
  const name = what === 'port' ? port : port.replace(/port$/i, isOwn ? 'protocol' : 'scheme')
  return `shoal service update --label-add ${name}=${value} ${Service}`
}

function authUnavailableFault(
  route: IngressRoute,
  answer: IngressProbeResult,
  { labels }: ServiceLabelsAndListeners,
): ProbeFault | undefined {
  if (answer.Task !== '' || !answer.Message.startsWith(AUTH_UNAVAILABLE_TEXT)) return undefined
  const read = orReason(() => readHttpRoutes(labels, { ports: [route.Port] }))
  const origins = (typeof read === 'string' ? [] : read.routes)
    .filter(({ host, path }) => host === route.Host && path === route.Path)
    .flatMap(({ middlewares: { steps = [] } }) => steps)
    // Show only the origin: the rest of the URL may contain a token.
    .flatMap(step => (step.kind === 'forwardAuth' ? new URL(step.address).origin : []))
  const which = origins.length === 0 ? '' : ` at ${[...new Set(origins)].join(' or ')}`
  return {
    message: `${answer.URL} got ${answer.Status}: the authentication service${which} does not answer`,
    remedy:
      'see with "shoal service ls" that it has a running task, and that it listens on that port; else correct the ' +
      `forward-auth address in the labels of service ${route.Service}`,
  }
}

/** Diagnoses the response to a probe. Denied access, a redirect and the application's own 404 are not faults. */
function responseFault(
  { Host, Service, State, Middlewares }: IngressRoute,
  answer: IngressProbeResult,
): ProbeFault | undefined {
  const { URL, Status, Task, Redirects, Certificate } = answer
  const seeLog = `see "shoal ingress logs ${Host}"`
  const seeTasks = `see "shoal service logs ${Service}"`
  if (answer.IsTimeout)
    return {
      message: `${URL} timed out: ${answer.Error}`,
      remedy: `the application hangs or is overloaded: ${seeTasks}`,
    }
  if (Redirects?.IsLoop === true)
    return {
      message: `${URL} redirects in a loop: ${[URL, ...Redirects.URLs.slice(0, 3)].join(' -> ')}`,
      remedy:
        Task === ''
          ? 'the labels of the route redirect to an address that leads back: change them, or the application'
          : 'tasks get plain HTTP from the proxy: let the application trust X-Forwarded-Proto, or turn off its own ' +
            'redirect to HTTPS or to another name',
    }
  if (Status >= 500 && Task !== '')
    return { message: `${URL} got ${Status} from the application`, remedy: `the ingress works; ${seeTasks}` }
  if (Redirects !== undefined && Redirects.Status >= 500)
    return {
      message: `${URL} redirects to ${Redirects.URLs.at(-1) ?? ''}, which got ${Redirects.Status}`,
      remedy: seeLog,
    }
  // For a route in any other state, a problem has already been reported.
  if (State !== 'ready' && State !== 'maintenance') return undefined
  if (Status === 0)
    return {
      message: `${URL} got no response: ${answer.Error}`,
      remedy: `check again in some seconds if the route or its certificate is new; else ${seeLog}`,
    }
  if (Certificate?.CoversHost === false)
    return {
      message: `the certificate that ${URL} presents is not for ${Host}`,
      remedy: `see "shoal ingress inspect ${Host}"`,
    }
  if (Task !== '') return undefined
  if (Status === 503 && Middlewares.includes('maintenance'))
    return {
      message: `${URL} shows its maintenance page`,
      remedy: `when the work is done: shoal service update --label-rm shoal.http.maintenance ${Service}`,
      isHint: true,
    }
  if (Status >= 500)
    return {
      message: `${URL} got ${Status} from the proxy${answer.Message.startsWith('<') ? '' : `: ${answer.Message}`}`,
      remedy: `check again in some seconds if a task is new; else ${seeLog}, which says why`,
    }
  if (Status === 404 && !Middlewares.some(name => MIDDLEWARES_WITH_404.includes(name)))
    return {
      message: `${URL} got 404 from the proxy, which does not have the route`,
      remedy: 'check again in some seconds if the route is new; else see the log of the daemon on those nodes',
    }
  return undefined
}
