import { make } from '../../../api/codec/codec.ts'
import { FOLLOWS_RPC } from '../../../api/generated/methods.ts'
import { PUBLIC_PATH } from '../../../api/dashboard/access.ts'
import { FOLLOWS_PATH, type FollowRequest, type FollowResponse, type SyncRequest } from '../model/json.ts'
import { versionNeeded } from '../../../api/swarm/capability.ts'
import { readGitSource } from '../model/git-source.ts'
import { checkInScope, isInScope } from '../../../api/swarm/stack-scope.ts'
import { ShoalError } from '../../../base/errors.ts'
import { admin, ANYONE, ruledRoute, scoped, VIEWER } from '../../../http/access/route-rules.ts'
import { object } from '../../../http/json/shape.ts'
import type { ApiRequest } from '../../../http/server/api-request.ts'
import { scopeOf } from '../../../http/server/caller.ts'
import { empty, json } from '../../../http/server/reply.ts'
import { managerCaller, type CallManager } from '../../../daemon/api/call-manager.ts'
import type { FeatureApi, FeatureParts } from '../../../daemon/feature.ts'
import { FOLLOW_REQUEST, followFromJson, followToJson, REQUEST_BYTES_MAX } from './follow-json.ts'
import { sandboxRoot } from '../node/follow-stacks.ts'
import { isSigned } from './webhook.ts'

const SYNC_REQUEST = object({ Commit: 'string', Prune: 'boolean', Yes: 'boolean' })
const FOLLOW = '/shoal/stacks/{name}/follow'
const WEBHOOK = `${PUBLIC_PATH}stacks/{name}/webhook`

type Parts = Pick<FeatureParts, 'swarm' | 'live' | 'random' | 'dashboardOrigin'>

/** The routes of stacks that follow a repository. follow-stacks.ts does the work. */
export function follows(parts: Parts): FeatureApi {
  const message = `following a repository needs ${versionNeeded('followed-stacks')} on all managers: upgrade them`
  const call = managerCaller(parts.swarm, () => new ShoalError('not-implemented', 'managers-outdated', message))
  const list = async (request: ApiRequest, name: string) => {
    const [scope, role] = [scopeOf(request), request.caller?.role]
    const { stacks } = await call(FOLLOWS_RPC.list, { name }, request.signal)
    const own = stacks.filter(status => scope === undefined || isInScope(scope, status.name))
    return own.map(status => followToJson(status, role === 'admin' || role === 'deployer'))
  }
  return {
    routes: [
      ruledRoute('GET', FOLLOWS_PATH, scoped(VIEWER), async request => json(await list(request, ''))),
      ruledRoute('GET', FOLLOW, scoped(VIEWER), async request => json((await list(request, stackIn(request)))[0])),
      ruledRoute('PUT', FOLLOW, admin('stack follow'), async request => json(await follow(parts, call, request))),
      ruledRoute('DELETE', FOLLOW, admin('stack unfollow'), async request => {
        await call(FOLLOWS_RPC.remove, { name: stackIn(request) }, request.signal)
        return empty(204)
      }),
      ruledRoute('POST', '/shoal/stacks/{name}/sync', scoped(admin('stack sync')), async request =>
        json({ Number: await sync(call, request) }, 202),
      ),
      ruledRoute('POST', WEBHOOK, ANYONE, async request => {
        const name = request.params.name ?? ''
        const { secret } = await call(FOLLOWS_RPC.readWebhookSecret, { name }, request.signal)
        if (!(await isSigned(request, secret)))
          throw new ShoalError('unauthenticated', 'bad-signature', 'no followed stack has this address and this secret')
        await call(FOLLOWS_RPC.nudge, { name }, request.signal)
        return empty(202)
      }),
    ],
  }
}

function stackIn(request: ApiRequest): string {
  const [name = '', scope] = [request.params.name, scopeOf(request)]
  if (scope !== undefined) checkInScope(scope, name)
  return name
}

async function follow(parts: Parts, call: CallManager, request: ApiRequest): Promise<FollowResponse> {
  const [name, { signal }] = [stackIn(request), request]
  const body = await request.json<Partial<FollowRequest>>(FOLLOW_REQUEST, REQUEST_BYTES_MAX)
  const address = readGitSource(body.Repository ?? '')
  const asked = followFromJson(name, body, address)
  const { server } = address
  const { stacks } = await call(FOLLOWS_RPC.list, { name: '' }, signal)
  const isPinned = stacks.some(each => each.name === name && each.followed?.login?.server === server.origin)
  const isScanned = server.scheme === 'ssh' && !body.KnownHosts && (!isPinned || body.NewHostKey === true)
  const { makeKeys, scanHostKeys } = await import('./make-keys.ts')
  const keys = await makeKeys(name, server, { root: sandboxRoot(parts.live.current), random: parts.random, signal })
  const login = make('FollowLogin', {
    ...asked.login,
    ...(isScanned && { knownHosts: await scanHostKeys(server, signal) }),
  })
  const { status, webhookSecret, dashboardHost } = await call(FOLLOWS_RPC.put, { ...asked, keys, login }, signal)
  const origin = dashboardHost === '' ? (parts.dashboardOrigin() ?? '') : `https://${dashboardHost}`
  return {
    ...followToJson(status ?? make('FollowStatus', {}), true),
    WebhookURL: `${origin}${WEBHOOK.replace('{name}', name)}`,
    WebhookSecret: webhookSecret,
  }
}

async function sync(call: CallManager, request: ApiRequest): Promise<number> {
  const name = stackIn(request)
  const { Commit = '', Prune, Yes } = (await request.optionalJson<SyncRequest>(SYNC_REQUEST)) ?? {}
  const commit = Commit.trim().toLowerCase()
  if (!/^([0-9a-f]{7,64})?$/.test(commit))
    throw new ShoalError('invalid-argument', 'bad-parameter', 'a commit is named by its id, or its first seven digits')
  const order = make('SyncOrder', { commit, prunes: Prune, isAgreed: Yes })
  const isScoped = scopeOf(request) !== undefined
  return (await call(FOLLOWS_RPC.order, { name, order, isScoped }, request.signal)).number
}
