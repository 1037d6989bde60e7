import type { Service } from '../../api/engine/swarm-json.ts'
import { STACK_LABEL, COMPOSE_SERVICE_LABEL, nameInStack } from '../../api/swarm/stack.ts'
import { ShoalError } from '../../base/errors.ts'
import { NeedsShoalError } from '../../client/api-client.ts'
import type { CliContext } from '../cli-context.ts'

export function stackFilter(name: string): string {
  return JSON.stringify({ label: [`${STACK_LABEL}=${name}`] })
}

export async function stackServices(context: CliContext, stack: string): Promise<readonly Service[]> {
  return context.api().get('/services', { status: true, rollout: true, filters: stackFilter(stack) })
}

export function nothingFound(stack: string): ShoalError {
  return new ShoalError('not-found', 'no-such-stack', `nothing found in stack: ${stack}`)
}

/** Whether the server is Shoal, and so has the stack API that Docker's managers lack. */
export async function isShoalServer(context: CliContext): Promise<boolean> {
  const version = await context.api().get('/version')
  return version.Platform?.Name === 'Shoal'
}

/** @throws ShoalError `not-supported` */
export async function requireStackApi(context: CliContext): Promise<void> {
  if (await isShoalServer(context)) return
  throw new NeedsShoalError('only Shoal managers support plans and revisions of stacks')
}

export function stackPath(stack: string): `/shoal/stacks/${string}`
export function stackPath<Part extends string>(stack: string, what: Part): `/shoal/stacks/${string}/${Part}`
export function stackPath(stack: string, what = ''): string {
  return `/shoal/stacks/${encodeURIComponent(stack)}${what === '' ? '' : `/${what}`}`
}

/** The name that a service has in its Compose file. */
export function nameInFile(stack: string, { Spec }: Pick<Service, 'Spec'>): string {
  return Spec?.Labels?.[COMPOSE_SERVICE_LABEL] ?? nameInStack(stack, Spec?.Name ?? '')
}
