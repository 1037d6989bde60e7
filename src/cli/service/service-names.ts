/** Lets container commands accept service names, and suggests the right command where they cannot. */
import type { ContainerInspectResponse } from '../../api/engine/engine-json.ts'
import type { Service, Task } from '../../api/engine/swarm-json.ts'
import { STACK_LABEL } from '../../api/swarm/stack.ts'
import { poll } from '../../base/async/poll.ts'
import { ShoalError } from '../../base/errors.ts'
import { printError, type CliContext } from '../cli-context.ts'

/** What a command for containers or images is called for a service, and for a stack. NAME stands for the name. */
const EQUIVALENTS: Readonly<Record<string, readonly [service: string, stack?: string]>> = {
  logs: ['service logs NAME', 'stack logs NAME'],
  restart: ['service restart NAME', 'compose -p NAME restart'],
  stop: ['service scale NAME=0', 'compose -p NAME stop'],
  start: ['service scale NAME=1', 'compose -p NAME start'],
  rm: ['service rm NAME', 'stack rm NAME'],
  update: ['service update NAME'],
  port: ['service ls --filter name=NAME'],
  inspect: ['service inspect NAME'],
  history: ['service ps NAME', 'stack history NAME'],
  rollback: ['service rollback NAME', 'stack rollback NAME'],
  ps: ['service ps NAME', 'stack ps NAME'],
}

/** Container commands for which the hint suggests a replica's name, such as `web.1`. */
const TAKES_REPLICA = ['attach', 'cp', 'exec', 'kill', 'stats', 'top']
/** Timeout for listing the services, so that a cluster without a leader does not hold up a "not found" error. */
const LOOKUP_TIMEOUT_MS = 2_000
const DEPLOYMENT_WAIT_MS = 120_000
const POLL_MS = 300

/** Falls back to the service of this name when no such container was found. @throws `error` if there is none */
export async function fallBackToService(context: CliContext, name: string, error: unknown): Promise<Service> {
  const isMissing = error instanceof ShoalError && error.kind === 'not-found'
  const service = isMissing ? serviceCalled(await listServices(context), name) : undefined
  if (service === undefined) throw error
  return service
}

/**
 * The service that `name` stands for, if the engine has found this container by its `container_name`. The engine knows
 * only one node's tasks, and not whether a rollout is about to replace them.
 */
export async function serviceBehind(
  context: CliContext,
  name: string,
  { Id = '', Name = '', Config }: ContainerInspectResponse = {},
): Promise<Service | undefined> {
  const isOwnName = Id.startsWith(name) || `${Name}.`.startsWith(`/${name}.`)
  const id = isOwnName ? undefined : Config?.Labels?.['com.docker.swarm.service.id']
  const service = id === undefined ? undefined : serviceCalled(await listServices(context), name)
  return service?.ID === id ? service : undefined
}

/** Finds a service by its name, or by its Compose `container_name` if that is unique. */
function serviceCalled(services: readonly Service[], name: string): Service | undefined {
  const aliased = services.filter(({ Spec }) => Spec?.TaskTemplate?.ContainerSpec?.HostConfig?.Aliases?.[0] === name)
  return services.find(({ Spec }) => Spec?.Name === name) ?? (aliased.length === 1 ? aliased[0] : undefined)
}

/** The container IDs of a service's tasks on all nodes: running tasks before starting ones, each ordered by slot. */
export async function containersOf(
  context: CliContext,
  { ID }: Service,
  slot?: number,
  { onlyCurrent = false } = {},
): Promise<readonly string[]> {
  const filters = JSON.stringify({
    service: [ID],
    'desired-state': ['running'],
    ...(onlyCurrent && { '_up-to-date': ['true'] }),
  })
  const rankOf = ({ Status }: Task): number => ['running', 'starting'].indexOf(Status?.State ?? '')
  return (await context.api().get('/tasks', { filters }))
    .filter(task => (slot ?? task.Slot) === task.Slot && rankOf(task) >= 0)
    .toSorted((a, b) => rankOf(a) - rankOf(b) || (a.Slot ?? 0) - (b.Slot ?? 0))
    .flatMap(({ Status }) => Status?.ContainerStatus?.ContainerID ?? [])
}

/** @throws ShoalError `not-running` */
export async function firstContainerOf(context: CliContext, service: Service, slot?: number): Promise<string> {
  const container = (await awaitNewContainer(context, service, slot)) ?? (await containersOf(context, service, slot))[0]
  if (container !== undefined) return container
  const [which, name] = [slot === undefined ? '' : `replica ${slot} of `, service.Spec?.Name]
  throw new ShoalError(
    'conflict',
    'not-running',
    `${which}service ${name} is not running; shoal service ps ${name} says why`,
  )
}

/**
 * During a rollout, waits for a container of the new version. `up -d` returns before its tasks start, and the next
 * command, often a migration, is meant for the new version.
 */
async function awaitNewContainer(context: CliContext, service: Service, slot?: number): Promise<string | undefined> {
  if (service.Rollout?.State !== 'running' || service.UpdateStatus?.State?.endsWith('paused')) return undefined
  const find = async (): Promise<string | undefined> => {
    const [id] = await containersOf(context, service, slot, { onlyCurrent: true })
    if (id === undefined) return undefined
    // A starting task reports its container's ID before the container runs.
    const found = await context
      .api()
      .get(`/containers/${id}/json`)
      .catch(() => undefined)
    return found?.State?.Running === false ? undefined : id
  }
  const container = await find()
  if (container !== undefined) return container
  if (context.stderr.isTTY === true)
    printError(context, `Waiting for the deployment of ${service.Spec?.Name} to start a container`)
  const { clock, signal } = context
  const started = await poll(find, { clock, signal, intervalMs: POLL_MS, timeoutMs: DEPLOYMENT_WAIT_MS })
  if (started === undefined) printError(context, `warning: the new version of ${service.Spec?.Name} has not started`)
  return started
}

/** A hint to append to a "not found" error if the argument names a service or stack; otherwise empty. */
export async function otherNameHint(context: CliContext, message: string, line: readonly string[]): Promise<string> {
  const [group, verb = '', ...args] = ['container', 'service', 'stack', 'task'].includes(line[0] ?? '')
    ? line
    : ['container', ...line]
  const mentioned = message.split(/[\s:;,"']+/)
  const missing = args.map(word => word.replace(/[:=].*/s, '')).filter(word => word !== '' && mentioned.includes(word))
  if (
    missing.length === 0 ||
    !(Object.hasOwn(EQUIVALENTS, verb) || TAKES_REPLICA.includes(verb) || group !== 'container')
  )
    return ''
  const services = await listServices(context)
  const specs = services.flatMap(({ Spec }) => Spec ?? [])
  const [serviceCommand = `${verb} NAME.1 …`, stackCommand = 'stack services NAME'] = EQUIVALENTS[verb] ?? []
  for (const word of missing) {
    if (group !== 'stack' && specs.some(({ Labels }) => Labels?.[STACK_LABEL] === word))
      return `\n${word} is a stack: shoal ${stackCommand.replace('NAME', word)}`
    const called = serviceCalled(services, word)?.Spec?.Name
    const names = specs.flatMap(({ Name = '', Labels }) =>
      [called, `${Labels?.[STACK_LABEL]}_${word}`].includes(Name) ? Name : [],
    )
    const [name] = names
    if (name !== undefined && names.length === 1 && group === 'container') {
      const stack = specs.find(({ Name }) => Name === name)?.Labels?.[STACK_LABEL]
      // Unlike scaling, `compose start` and `compose stop` keep the number of replicas.
      const line =
        stack !== undefined && ['start', 'stop'].includes(verb) ? `compose -p ${stack} ${verb} NAME` : serviceCommand
      return `\n${name} is a service: shoal ${line.replace('NAME', name)}`
    }
    if (name !== undefined && !names.includes(word)) return `\nDid you mean the service ${names.join(' or ')}?`
  }
  return ''
}

/** Lists the services; empty on any error, as on a host that is not a manager. */
async function listServices(context: CliContext): Promise<readonly Service[]> {
  const signal = AbortSignal.any([context.signal, AbortSignal.timeout(LOOKUP_TIMEOUT_MS)])
  return context
    .api()
    .json('GET', '/services', { query: { status: true, rollout: true }, signal })
    .catch(() => [])
}
