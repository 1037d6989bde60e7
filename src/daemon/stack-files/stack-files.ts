import { isDeepStrictEqual } from 'node:util'
import type { ServiceSpec } from '../../api/engine/swarm-json.ts'
import type { Network, Service } from '../../api/generated/objects.ts'
import { STACK_LABEL } from '../../api/swarm/stack.ts'
import { ShoalError } from '../../base/errors.ts'
import { convertStack } from '../../compose/convert/convert-stack.ts'
import { pinImage, type AskRegistry } from '../../compose/convert/pin-images.ts'
import type { RunningStack } from '../../compose/export/export-stack.ts'
import { loadStackText } from '../../compose/load/load-stack.ts'
import { writeStack } from '../../compose/load/write-stack.ts'
import { ipamOfSpec, networkToJson } from '../../http/convert/network.ts'
import { control } from '../../http/convert/rpc-error.ts'
import { serviceSpecToJson } from '../../http/convert/service-spec.ts'
import type { ControlBackend } from '../../http/routes/control-backend.ts'
import type { LoadedStackFile } from '../../http/routes/stacks.ts'
import { exportRunningStack } from './running-file.ts'

export interface StackFileSources {
  readonly control: Pick<ControlBackend, 'list'>
  readonly askRegistry: AskRegistry
  readonly signal: AbortSignal
}

/** A Compose file of the stack's running specs. @throws ShoalError `no-such-stack` (not-found) */
export async function exportStackFile(name: string, sources: StackFileSources): Promise<string> {
  const running = await runningStack(name, sources)
  if (running.services.length === 0)
    throw new ShoalError('not-found', 'no-such-stack', `nothing found in stack: ${name}`)
  return (await exportRunningStack(running)).text
}

/**
 * Converts the text of a Compose file to a deploy request, without access to this host's files.
 * @throws ShoalError `bad-stack-file`
 */
export async function readStackFile(name: string, text: string, sources: StackFileSources): Promise<LoadedStackFile> {
  const model = await loadStackText(text)
  const { request, resolveImage, warnings } = convertStack({ stack: name, model, isShoal: true })
  const running = await runningStack(name, sources)
  const exported = (await exportRunningStack(running)).specs
  const unresolvedImages = new Set<string>()
  const mergeAndPinImage = async (edited: ServiceSpec): Promise<ServiceSpec> => {
    const [current, before] = [running.services.find(({ Name }) => Name === edited.Name), exported.get(edited.Name)]
    const spec = current === undefined || before === undefined ? edited : keepUnedited(current, before, edited)
    const resolve = resolveImage[edited.Name ?? ''] ?? 'changed'
    if (resolve !== 'always' && imageOf(before) === imageOf(edited)) return spec
    const pinned = await pinImage(withImageOf(edited, spec), undefined, resolve, sources.askRegistry)
    if (pinned.unknown !== undefined) unresolvedImages.add(pinned.unknown)
    return pinned.spec
  }
  const services = await Promise.all((request.Services ?? []).map(mergeAndPinImage))
  const unpinned = [...unresolvedImages].map(
    image => `${image} could not be resolved to a digest: each node pulls the tag itself`,
  )
  return {
    request: { ...request, Services: services, File: writeStack(model) },
    warnings: [...model.warnings, ...warnings, ...unpinned],
  }
}

function imageOf(spec: ServiceSpec | undefined): string | undefined {
  return spec?.TaskTemplate?.ContainerSpec?.Image
}

/** Returns `spec` with the image and platforms of `edited`, which drops the running image's digest and platforms. */
function withImageOf(edited: ServiceSpec, spec: ServiceSpec): ServiceSpec {
  const { TaskTemplate: task } = spec
  const ContainerSpec = { ...task?.ContainerSpec, Image: imageOf(edited) }
  const Placement = { ...task?.Placement, Platforms: edited.TaskTemplate?.Placement?.Platforms }
  return { ...spec, TaskTemplate: { ...task, ContainerSpec, Placement } }
}

async function runningStack(name: string, { control: backend, signal }: StackFileSources): Promise<RunningStack> {
  // control() gives errors Docker's "rpc error: …" prefix.
  const [services, networks] = await Promise.all([
    control(backend.list('service', { label: [`${STACK_LABEL}=${name}`] }, signal)),
    control(backend.list('network', {}, signal)),
  ])
  return {
    name,
    services: services
      .flatMap(service => askedSpec(service, networks) ?? [])
      .sort((a, b) => ((a.Name ?? '') < (b.Name ?? '') ? -1 : 1)),
    // Without the subnets and ids that the managers chose.
    networks: networks.map(network => ({
      ...networkToJson(network),
      ConfigFrom: undefined,
      Name: network.spec?.annotations?.name ?? '',
      Options: network.spec?.driver?.options,
      IPAM: ipamOf(network),
    })),
  }
}

function ipamOf(network: Network): RunningStack['networks'][number]['IPAM'] {
  const { Driver, Configs } = ipamOfSpec(network) ?? {}
  const Config = Configs?.map(({ Subnet, Gateway, Range }) => ({ Subnet, Gateway, IPRange: Range }))
  return { Driver: Driver?.Name, Options: Driver?.Options, Config }
}

/** The service's spec as a client would send it: networks by name, and no replica count if it is autoscaled. */
function askedSpec({ spec, autoscale }: Service, networks: readonly Network[]): ServiceSpec | undefined {
  if (spec === undefined) return undefined
  const json = serviceSpecToJson(autoscale === undefined ? spec : { ...spec, replicated: {} })
  const named = (configs: ServiceSpec['Networks']): ServiceSpec['Networks'] =>
    configs?.map(config => ({
      ...config,
      Target: networks.find(({ id }) => id === config.Target)?.spec?.annotations?.name ?? config.Target,
    }))
  const TaskTemplate = { ...json.TaskTemplate, Networks: named(json.TaskTemplate?.Networks) }
  return { ...json, Networks: named(json.Networks), TaskTemplate }
}

type Fields = Readonly<Record<string, unknown>>

/**
 * A three-way merge of JSON: where `edited` equals `exported`, the running value stays. This preserves what a file
 * cannot express, such as image digests or the order of variables, so tasks are not restarted needlessly.
 */
function keepUnedited<T>(running: T, exported: T, edited: T): T {
  return merged(running, asJson(exported), asJson(edited)) as T
}

function merged(running: unknown, exported: unknown, edited: unknown): unknown {
  if (isDeepStrictEqual(exported, edited)) return running
  if (!isFields(running) || !isFields(exported) || !isFields(edited)) return edited
  const ownProperty = (fields: Fields, key: string): unknown => (Object.hasOwn(fields, key) ? fields[key] : undefined)
  return Object.fromEntries(
    Object.keys({ ...running, ...edited })
      .map(
        key => [key, merged(ownProperty(running, key), ownProperty(exported, key), ownProperty(edited, key))] as const,
      )
      .filter(([, value]) => value !== undefined),
  )
}

function isFields(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

/** Without undefined fields. */
function asJson(value: unknown): unknown {
  return JSON.parse(JSON.stringify(value))
}
