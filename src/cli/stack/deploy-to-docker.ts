import type { NetworkCreateRequest } from '../../api/engine/engine-json.ts'
import type { StackRequest } from '../../api/engine/stack-json.ts'
import type { Config, Secret, Service, ServiceSpec } from '../../api/engine/swarm-json.ts'
import { isPredefinedNetwork } from '../../api/swarm/predefined-networks.ts'
import { ShoalError } from '../../base/errors.ts'
import { IMAGE_LABEL } from '../../compose/convert/convert-service.ts'
import { withIds, type BlobIds } from '../../compose/convert/with-ids.ts'
import { print, type CliContext } from '../cli-context.ts'
import { registryAuth } from '../registry/pull-image.ts'
import { stackServices } from './stack-services.ts'

export interface DeployOptions {
  readonly prune: boolean
  readonly withRegistryAuth: boolean
}

/**
 * Deploys a stack to Docker's managers, one API call after another: networks, secrets and configs first, then services.
 * Detectable errors are reported before the first change.
 */
export async function deployStack(
  context: CliContext,
  stack: string,
  request: StackRequest,
  options: DeployOptions,
): Promise<void> {
  const api = context.api()
  const [networks, secrets, configs, existing] = await Promise.all([
    api.get('/networks'),
    api.get('/secrets'),
    api.get('/configs'),
    stackServices(context, stack),
  ])
  requireNetworks(request, networks)
  const ids = { secrets: idsOf(secrets), configs: idsOf(configs) }
  // Objects of the stack get their IDs on creation; all others must exist.
  for (const spec of request.Services ?? []) withIds(spec, withPlannedIds(ids, request))
  if (options.prune) await pruneServices(context, existing, request)
  await createNetworks(context, request, networks)
  const made = {
    secrets: await createBlobs(context, 'secrets', request.Secrets ?? [], secrets),
    configs: await createBlobs(context, 'configs', request.Configs ?? [], configs),
  }
  const known = {
    secrets: new Map([...ids.secrets, ...made.secrets]),
    configs: new Map([...ids.configs, ...made.configs]),
  }
  for (const spec of request.Services ?? []) await deployService(context, withIds(spec, known), existing, options)
}

function idsOf(objects: readonly (Secret | Config)[]): ReadonlyMap<string, string> {
  return new Map(objects.map(({ ID = '', Spec }) => [Spec?.Name ?? '', ID]))
}

function withPlannedIds(ids: BlobIds, request: StackRequest): BlobIds {
  const planned = (specs: readonly { readonly Name?: string }[] | null | undefined): [string, string][] =>
    (specs ?? []).map(({ Name = '' }) => [Name, 'planned'])
  return {
    secrets: new Map([...ids.secrets, ...planned(request.Secrets)]),
    configs: new Map([...ids.configs, ...planned(request.Configs)]),
  }
}

/** @throws ShoalError `no-such-network` if an external network does not exist */
function requireNetworks(request: StackRequest, existing: readonly { readonly Name?: string }[]): void {
  const known = new Set([...existing, ...(request.Networks ?? [])].map(({ Name }) => Name))
  const missing = (request.Services ?? [])
    .flatMap(({ TaskTemplate }) => TaskTemplate?.Networks ?? [])
    .find(({ Target = '' }) => !isPredefinedNetwork(Target) && !known.has(Target))
  if (missing !== undefined)
    throw new ShoalError(
      'not-found',
      'no-such-network',
      `network "${missing.Target ?? ''}" is declared as external, but could not be found. You need to create a ` +
        'swarm-scoped network before the stack is deployed',
    )
}

async function createNetworks(
  context: CliContext,
  request: StackRequest,
  existing: readonly { readonly Name?: string }[],
): Promise<void> {
  const known = new Set(existing.map(({ Name }) => Name))
  for (const network of request.Networks ?? ([] as readonly NetworkCreateRequest[])) {
    if (known.has(network.Name)) continue
    print(context, `Creating network ${network.Name ?? ''}`)
    await context.api().post('/networks/create', network)
  }
}

async function createBlobs(
  context: CliContext,
  kind: 'secrets' | 'configs',
  specs: readonly { readonly Name?: string }[],
  existing: readonly (Secret | Config)[],
): Promise<ReadonlyMap<string, string>> {
  const ids = new Map<string, string>()
  for (const spec of specs) {
    const name = spec.Name ?? ''
    const found = existing.find(({ Spec }) => Spec?.Name === name)
    if (found?.ID === undefined) {
      print(context, `Creating ${kind.slice(0, -1)} ${name}`)
      ids.set(name, (await context.api().post(`/${kind}/create`, spec)).ID)
    } else {
      await context.api().post(`/${kind}/${found.ID}/update`, spec, { version: found.Version?.Index ?? 0 })
      // Changed data creates a new object with its own ID.
      ids.set(name, (await context.api().get(`/${kind}/${name}`)).ID ?? found.ID)
    }
  }
  return ids
}

async function deployService(
  context: CliContext,
  spec: ServiceSpec,
  existing: readonly Service[],
  options: DeployOptions,
): Promise<void> {
  const name = spec.Name ?? ''
  const current = existing.find(service => service.Spec?.Name === name)
  const auth = options.withRegistryAuth ? await registryAuth(context, spec.Labels?.[IMAGE_LABEL] ?? '') : {}
  if (current?.ID === undefined) {
    print(context, `Creating service ${name}`)
    await context.api().json('POST', '/services/create', { body: spec, ...auth })
    return
  }
  print(context, `Updating service ${name} (id: ${current.ID})`)
  // The stack file has no ForceUpdate counter. Without the current value, every task would be replaced.
  const ForceUpdate = current.Spec?.TaskTemplate?.ForceUpdate ?? 0
  await context.api().json('POST', `/services/${current.ID}/update`, {
    body: { ...spec, TaskTemplate: { ...spec.TaskTemplate, ForceUpdate } },
    query: { version: current.Version?.Index ?? 0 },
    ...auth,
  })
}

/** Removes services that are no longer in the file. Runs first, because a renamed service needs the old port. */
async function pruneServices(context: CliContext, existing: readonly Service[], request: StackRequest): Promise<void> {
  const keep = new Set((request.Services ?? []).map(({ Name }) => Name))
  for (const service of existing) {
    if (keep.has(service.Spec?.Name)) continue
    print(context, `Removing service ${service.Spec?.Name ?? ''}`)
    await context.api().delete(`/services/${service.ID ?? ''}`)
  }
}
