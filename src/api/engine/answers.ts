import type { AuditEntry } from '../dashboard/access.ts'
import type { StackFile } from '../dashboard/actions.ts'
import type { SurveyResponse } from '../generated/recovery.ts'
import type * as engine from './engine-json.ts'
import type { NetworkDiagnosis } from './network-examination.ts'
import type { NodesPlan, TaskPlacement } from './placement-json.ts'
import type { Plugin, PluginPrivilege } from './plugin-json.ts'
import type * as stack from './stack-json.ts'
import type * as swarm from './swarm-json.ts'
import type { TroublesJson } from './trouble-json.ts'
import type { PortCheckJson } from './port-check.ts'

/**
 * The JSON answer of each route; `void` if it has no body. The compiler checks handlers and clients against this table.
 * A feature adds its rows with `declare module`, beside its JSON types. Routes that only stream have no row.
 */
export interface Answers {
  'GET /shoal/audit': readonly AuditEntry[]
  'GET /shoal/troubles': TroublesJson
  'GET /shoal/network/doctor': NetworkDiagnosis
  'GET /shoal/tasks/{id}/placement': TaskPlacement
  'POST /shoal/ports/check': PortCheckJson
  'POST /shoal/ports/check-host': PortCheckJson
  'POST /shoal/nodes/plan': NodesPlan
  'POST /shoal/nodes/{id}/availability': ActionAnswer
  'POST /shoal/services/{id}/scale': ActionAnswer
  'POST /shoal/services/{id}/pause': ActionAnswer
  'POST /shoal/services/{id}/resume': ActionAnswer
  'POST /shoal/services/{id}/restart': ActionAnswer
  'POST /shoal/services/{id}/rollback': ActionAnswer
  'GET /shoal/stacks': readonly stack.StackSummary[]
  'GET /shoal/stacks/{name}': stack.Stack
  'DELETE /shoal/stacks/{name}': Pick<stack.StackDeployed, 'Name' | 'Changes'>
  'GET /shoal/stacks/{name}/revisions': readonly stack.StackRevision[]
  'GET /shoal/stacks/{name}/diff': stack.StackDiff
  'GET /shoal/stacks/{name}/file': StackFile
  'POST /shoal/stacks/{name}/file': stack.StackPlan | stack.StackDeployed
  'POST /shoal/stacks/{name}/rollback': stack.StackPlan | stack.StackDeployed
  'POST /shoal/stacks/{name}/plan': stack.StackPlan
  'POST /shoal/stacks/{name}/deploy': stack.StackDeployed
  'POST /shoal/stacks/{name}/rollout': stack.RolloutAnswer
  'GET /shoal/swarm/managers': SurveyResponse
  'POST /shoal/swarm/announce': readonly { readonly Addr: string; readonly NodeID: string; readonly Error: string }[]

  'GET /version': engine.SystemVersion
  'GET /info': engine.SystemInfo
  'GET /system/df': unknown
  'POST /auth': { readonly Status?: string; readonly IdentityToken?: string }
  'POST /build/prune': unknown
  'POST /commit': { readonly Id: string }
  'GET /containers/json': readonly engine.ContainerSummary[]
  'POST /containers/create': engine.ContainerCreateResponse & { readonly Id: string }
  'POST /containers/prune': unknown
  'DELETE /containers/{id}': void
  'GET /containers/{id}/json': engine.ContainerInspectResponse
  'GET /containers/{id}/changes': readonly engine.FilesystemChange[] | null
  'GET /containers/{id}/stats': engine.ContainerStatsResponse
  'GET /containers/{id}/top': engine.ContainerTopResponse
  'PUT /containers/{id}/archive': void
  'POST /containers/{id}/start': void
  'POST /containers/{id}/stop': void
  'POST /containers/{id}/restart': void
  'POST /containers/{id}/kill': void
  'POST /containers/{id}/pause': void
  'POST /containers/{id}/unpause': void
  'POST /containers/{id}/rename': void
  'POST /containers/{id}/resize': void
  'POST /containers/{id}/update': engine.ContainerUpdateResponse
  'POST /containers/{id}/wait': engine.ContainerWaitResponse
  'POST /containers/{id}/exec': { readonly Id: string }
  'GET /exec/{id}/json': { readonly ExitCode?: number | null; readonly Ended?: boolean }
  'POST /exec/{id}/start': void
  'POST /exec/{id}/resize': void
  'GET /distribution/{name...}/json': engine.DistributionInspect
  'GET /images/json': readonly engine.ImageSummary[]
  'GET /images/search': readonly ImageSearchResult[]
  'POST /images/prune': unknown
  'DELETE /images/{name...}': readonly engine.ImageDeleteResponseItem[]
  'GET /images/{name...}/json': engine.ImageInspect
  'GET /images/{name...}/history': readonly engine.ImageHistoryResponseItem[]
  'POST /images/{name...}/tag': void
  'GET /networks': readonly engine.Network[]
  'POST /networks/create': engine.NetworkCreateResponse
  'POST /networks/prune': unknown
  'GET /networks/{id}': engine.Network
  'DELETE /networks/{id}': void
  'POST /networks/{id}/connect': void
  'POST /networks/{id}/disconnect': void
  'GET /volumes': engine.VolumeListResponse
  'POST /volumes/create': engine.Volume
  'POST /volumes/prune': unknown
  'GET /volumes/{name}': engine.Volume
  'PUT /volumes/{name}': void
  'DELETE /volumes/{name}': void
  'GET /plugins': readonly Plugin[]
  'GET /plugins/privileges': readonly PluginPrivilege[] | null
  'POST /plugins/create': void
  'DELETE /plugins/{name...}': void
  'GET /plugins/{name...}/json': Plugin
  'POST /plugins/{name...}/enable': void
  'POST /plugins/{name...}/disable': void
  'POST /plugins/{name...}/set': void

  'GET /swarm': swarm.Swarm
  'GET /swarm/unlockkey': { readonly UnlockKey?: string }
  'POST /swarm/init': string
  'POST /swarm/join': void
  'POST /swarm/leave': void
  'POST /swarm/update': void
  'POST /swarm/unlock': void
  'GET /nodes': readonly swarm.Node[]
  'GET /nodes/{id}': swarm.Node
  'DELETE /nodes/{id}': void
  'POST /nodes/{id}/update': void
  'GET /services': readonly swarm.Service[]
  'POST /services/create': swarm.ServiceCreateResponse & { readonly ID: string }
  'GET /services/{id}': swarm.Service
  'DELETE /services/{id}': void
  'POST /services/{id}/update': swarm.ServiceUpdateResponse | undefined
  'GET /tasks': readonly swarm.Task[]
  'GET /tasks/{id}': swarm.Task
  'GET /secrets': readonly swarm.Secret[]
  'POST /secrets/create': { readonly ID: string }
  'GET /secrets/{id}': swarm.Secret
  'DELETE /secrets/{id}': void
  'POST /secrets/{id}/update': swarm.RotationAnswer | undefined
  'GET /configs': readonly swarm.Config[]
  'POST /configs/create': { readonly ID: string }
  'GET /configs/{id}': swarm.Config
  'DELETE /configs/{id}': void
  'POST /configs/{id}/update': swarm.RotationAnswer | undefined
}

export interface ActionAnswer {
  readonly Version: number
}
export interface ImageSearchResult {
  readonly name?: string
  readonly description?: string
  readonly star_count?: number
  readonly is_official?: boolean
}

/** A client's path, which must match a route. A plain `string` cannot be checked: it passes, with an unknown answer. */
export type Path<M extends string, P extends string> = P extends unknown
  ? [Answer<M, P>] extends [never]
    ? 'no such route'
    : P
  : never

/** The answer to a client's request, such as `Answer<'GET', '/nodes/abc'>`. */
export type Answer<M extends string, P extends string> = string extends P
  ? unknown
  : Answers[Matching<`${M} ${P extends `${infer Bare}?${string}` ? Bare : P}`, keyof Answers>]

/** The routes that match a request. Slashes are compared too, because `${string}` also matches several segments. */
type Matching<Request, Route extends keyof Answers> = Route extends unknown
  ? Request extends Pattern<Route>
    ? Slashes<Request> extends Slashes<Route>
      ? Route
      : never
    : never
  : never
type Pattern<Route extends string> = Route extends `${infer Head}{${string}}${infer Tail}`
  ? `${Head}${string}${Pattern<Tail>}`
  : Route
type Slashes<Text> = Text extends `${string}/${infer Tail}` ? `/${Slashes<Tail>}` : ''
