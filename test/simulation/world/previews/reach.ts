/** The ways in which a careless file names something of another stack. */
import type { ServiceSpec } from '../../../../src/api/engine/swarm-json.ts'
import type { StackContent } from '../../../../src/api/swarm/stacks.ts'
import { stackContentFromJson } from '../../../../src/http/convert/stack.ts'
import { API_VERSION_MAX } from '../../../../src/http/server/api-version.ts'
import { requestOf, type StackFile } from '../stack-file.ts'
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

export function drawReach(draft: Draft, kinds: readonly Reach['kind'][]): Reach | undefined {
  const [other, kind] = [draft.anyStack(), draft.dice.pick(kinds)]
  if (other === undefined || kind === undefined || draft.dice.chance(0.5)) return undefined
  const host = draft.dice.pick(other.services.flatMap(({ labels }) => labels?.[HOST_LABEL] ?? []))
  return { kind, stack: other.name, ...(kind === 'host name' && host !== undefined && { host }) }
}

export function tellReach(reach: Reach | undefined): string {
  return reach === undefined ? '' : `, with a ${reach.kind} of ${reach.stack}`
}

export function contentWith(file: StackFile, reach: Reach | undefined): StackContent {
  const request = requestOf({ ...file, data: GUEST_DATA })
  const Data = Buffer.from(GUEST_DATA).toString('base64')
  const taken = reach?.kind === 'name of a secret' ? [{ Name: `${reach.stack}_secret`, Data }] : []
  const Services = request.Services?.map((service, at) => (at === 0 && reach ? reaching(service, reach) : service))
  return stackContentFromJson({ ...request, Services, Secrets: [...(request.Secrets ?? []), ...taken] }, API_VERSION_MAX)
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
