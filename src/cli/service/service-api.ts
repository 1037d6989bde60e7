import type { Mount } from '../../api/engine/engine-json.ts'
import type { Service, ServiceSpec, ServiceCreateResponse } from '../../api/engine/swarm-json.ts'
import { ShoalError } from '../../base/errors.ts'
import type { ApiRequest } from '../../client/api-client.ts'
import { printError, type CliContext } from '../cli-context.ts'
import { checkBindSources } from '../container/check-bind-sources.ts'
import { waitForConvergence } from '../output/convergence.ts'
import type { FlagSource } from './apply-service-flags.ts'
import { checkVariableSupport } from './check-variable-support.ts'
import type { JsonObject } from './json-path.ts'

export async function getService(context: CliContext, ref: string): Promise<Service> {
  return context.api().get(`/services/${encodeURIComponent(ref)}`)
}

/** @returns the new service's ID */
export async function createService(
  context: CliContext,
  spec: JsonObject,
  request: Pick<ApiRequest, 'headers'>,
): Promise<string> {
  await checkBindSources(context, mountsOf(spec))
  await checkVariableSupport(context, [spec])
  const answer = await context.api().json('POST', '/services/create', { body: spec, ...request })
  printResponseWarnings(context, answer)
  return answer.ID
}

/** Updates a service; fails if it was changed since it was read. */
export async function updateService(
  context: CliContext,
  { ID = '', Version, Spec }: Service,
  spec: JsonObject,
  { query = {}, headers = {} }: Pick<ApiRequest, 'query' | 'headers'> = {},
): Promise<void> {
  const added = mountsOf(spec).filter(({ Source }) => !mountsOf(Spec ?? {}).some(mount => mount.Source === Source))
  await checkBindSources(context, added)
  await checkVariableSupport(context, [spec])
  const answer = await context.api().json('POST', `/services/${ID}/update`, {
    body: spec,
    query: { version: Version?.Index ?? 0, ...query },
    headers,
  })
  printResponseWarnings(context, answer)
}

export async function waitUnlessDetached(
  context: CliContext,
  id: string,
  flags: { readonly detach: boolean; readonly quiet?: boolean },
  isRollback = false,
): Promise<void> {
  if (!flags.detach) await waitForConvergence(context, id, { quiet: flags.quiet === true, isRollback })
}

/** Resolves names and paths of this command line. */
export function flagSource(context: CliContext): FlagSource {
  return {
    environment: context.environment,
    folder: process.cwd(),
    warn: message => printError(context, message),
    lookup: async (kind, name) => {
      if (kind === 'network') return networkId(context, name)
      const found = await context.api().get(`/${kind}s`, { filters: JSON.stringify({ name: [name] }) })
      const id = found.find(object => object.Spec?.Name === name)?.ID
      if (id === undefined) throw new ShoalError('not-found', 'no-such-object', `${kind} not found: ${name}`)
      return id
    },
  }
}

async function networkId(context: CliContext, name: string): Promise<string> {
  const network = await context.api().get(`/networks/${encodeURIComponent(name)}`)
  return network.Id ?? name
}

function mountsOf(spec: JsonObject | ServiceSpec): readonly Mount[] {
  return (spec as ServiceSpec).TaskTemplate?.ContainerSpec?.Mounts ?? []
}

function printResponseWarnings({ stderr }: CliContext, answer: ServiceCreateResponse | undefined): void {
  for (const warning of answer?.Warnings ?? []) printError({ stderr }, warning)
}
