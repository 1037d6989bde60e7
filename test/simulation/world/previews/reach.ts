/** The ways in which a careless file names something of another stack. */
import type { ServiceSpec } from '../../../../src/api/engine/swarm-json.ts'
import type { StackContent } from '../../../../src/api/generated/stacks.ts'
import { stackContentFromJson } from '../../../../src/http/convert/stack.ts'
import { API_VERSION_MAX } from '../../../../src/http/server/api-version.ts'
import { requestOf, type ServiceFile, type StackFile } from '../stack-file.ts'
import type { Draft } from '../story.ts'

export const HOST_LABEL = 'shoal.http'
/** The data of all secrets and configs that deployers and previews send. */
export const GUEST_DATA = 'guest'
export const REACHES = ['secret', 'config', 'network', 'volume', 'host name', 'name of a secret'] as const

export interface Reach {
  readonly kind: (typeof REACHES)[number]
  readonly stack: string
  /** One of that stack's. */
  readonly host?: string
}

/** Prefers what the other stack has, since a name that does not exist is refused for that reason. */
export function drawReach(draft: Draft, kinds: readonly Reach['kind'][]): Reach | undefined {
  const { dice } = draft
  const other = draft.anyStack()
  if (other === undefined || dice.chance(0.4)) return undefined
  const host = dice.pick(other.services.flatMap(({ labels }) => labels?.[HOST_LABEL] ?? []))
  const has = (key: keyof ServiceFile): boolean => other.services.some(service => service[key] !== undefined)
  const exists: Readonly<Record<Reach['kind'], boolean>> = {
    ...{ secret: has('secret'), config: has('config'), network: has('network'), volume: has('volumes') },
    ...{ 'host name': host !== undefined, 'name of a secret': has('secret') },
  }
  const kind = dice.weighted(kinds, each => (exists[each] ? 10 : 1))
  return kind && { kind, stack: other.name, ...(kind === 'host name' && host !== undefined && { host }) }
}

export function tellReach(reach: Reach | undefined): string {
  return reach === undefined ? '' : `, with a ${reach.kind} of ${reach.stack}`
}

export function contentWith(file: StackFile, reach: Reach | undefined): StackContent {
  const request = requestOf({ ...file, data: GUEST_DATA })
  const Data = Buffer.from(GUEST_DATA).toString('base64')
  const taken = reach?.kind === 'name of a secret' ? [{ Name: `${reach.stack}_secret`, Data }] : []
  const Services = request.Services?.map((service, at) => (at === 0 && reach ? reaching(service, reach) : service))
  return stackContentFromJson(
    { ...request, Services, Secrets: [...(request.Secrets ?? []), ...taken] },
    API_VERSION_MAX,
  )
}

function reaching(service: ServiceSpec, { kind, stack, host }: Reach): ServiceSpec {
  const File = { Name: 'other', UID: '0', GID: '0', Mode: 0o444 }
  const route = host !== undefined && { [HOST_LABEL]: host, 'shoal.http.port': '80', 'shoal.http.tls': 'off' }
  return {
    ...service,
    Labels: { ...service.Labels, ...route },
    TaskTemplate: {
      ...service.TaskTemplate,
      ...(kind === 'network' && { Networks: [{ Target: `${stack}_network` }] }),
      ContainerSpec: {
        ...service.TaskTemplate?.ContainerSpec,
        ...(kind === 'secret' && { Secrets: [{ SecretName: `${stack}_secret`, File }] }),
        ...(kind === 'config' && { Configs: [{ ConfigName: `${stack}_config`, File }] }),
        ...(kind === 'volume' && { Mounts: [{ Type: 'volume', Source: `${stack}_data`, Target: '/other' }] }),
      },
    },
  }
}
