/** Asks before a command takes a port from a program that runs on a node. */
import type { HostPortCheckRequest, PortCheckJson, PortCheckRequest } from '../../api/engine/port-check.ts'
import type { ServiceSpec } from '../../api/engine/swarm-json.ts'
import { conflictText, uncheckedTexts } from '../../api/swarm/trouble/port-texts.ts'
import { ShoalError } from '../../base/errors.ts'
import { isUnknownRoute } from '../../client/api-client.ts'
import { confirm, isInteractive } from '../ask.ts'
import { printError, type CliContext } from '../cli-context.ts'
import { toggle } from '../command/flag.ts'

export const TAKE_PORTS_FLAG = {
  yes: toggle('Take ports without asking, even if a program listens on them', { short: 'y' }),
}

/** Undefined if the server is dockerd, or too old. */
export async function checkPorts(context: CliContext, change: PortCheckRequest): Promise<PortCheckJson | undefined> {
  return context.api().post('/shoal/ports/check', change).catch(ignoreUnknownRoute)
}

/** Checks a host that is about to join or to found a swarm. */
export async function checkHostPorts(
  context: CliContext,
  swarm: HostPortCheckRequest,
): Promise<PortCheckJson | undefined> {
  return context.api().post('/shoal/ports/check-host', swarm).catch(ignoreUnknownRoute)
}

/** Makes no request unless a service has a fixed port on the routing mesh. */
export async function checkServicePorts(
  context: CliContext,
  specs: readonly ServiceSpec[],
): Promise<PortCheckJson | undefined> {
  const Services = specs
    .filter(spec => spec.EndpointSpec?.Ports?.some(port => port.PublishedPort && port.PublishMode !== 'host'))
    .map(({ Name, EndpointSpec, TaskTemplate }) => ({
      Name,
      EndpointSpec,
      TaskTemplate: { ContainerSpec: { HostConfig: { HostIps: TaskTemplate?.ContainerSpec?.HostConfig?.HostIps } } },
    }))
  return Services.length === 0 ? undefined : checkPorts(context, { Services })
}

/** @throws ShoalError `not-confirmed` */
export async function confirmPorts(
  context: CliContext,
  check: PortCheckJson | undefined,
  isAgreed: boolean,
): Promise<void> {
  if (check === undefined) return
  const conflicts = check.Conflicts.map(conflictText)
  for (const text of [...conflicts, ...uncheckedTexts(check)]) printError(context, `Warning: ${text}`)
  const ports = conflicts.length === 1 ? 'the port' : 'the ports'
  if (conflicts.length === 0 || isAgreed) return
  if (isInteractive(context) && (await confirm(context, `Take ${ports} anyway?`))) return
  throw new ShoalError(
    'failed-precondition',
    'not-confirmed',
    `nothing was changed; to take ${ports} anyway, add --yes`,
  )
}

function ignoreUnknownRoute(error: unknown): undefined {
  if (!isUnknownRoute(error)) throw error
  return undefined
}
