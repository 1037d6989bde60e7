import { make } from '../../../api/codec/codec.ts'
import { PUBLIC_PATH } from '../../../api/dashboard/access.ts'
import type { FollowStatus, PutFollowRequest } from '../../../api/generated/follow.ts'
import { FOLLOWS_RPC } from '../../../api/generated/methods.ts'
import { versionNeeded } from '../../../api/swarm/capability.ts'
import { checkInScope, isInScope } from '../../../api/swarm/stack-scope.ts'
import { safeError } from '../../../api/swarm/trouble/new-trouble.ts'
import { ShoalError } from '../../../base/errors.ts'
import { managerCaller, type CallManager } from '../../../daemon/api/call-manager.ts'
import type { FeatureApi, FeatureDeps } from '../../../daemon/feature.ts'
import { admin, ANYONE, ruledRoute, scoped, VIEWER } from '../../../http/access/route-rules.ts'
import { timeText } from '../../../http/convert/json-value.ts'
import { commitToJson } from '../../../http/convert/stack.ts'
import { object, STRINGS } from '../../../http/json/shape.ts'
import type { ApiRequest } from '../../../http/server/api-request.ts'
import { scopeOf } from '../../../http/server/caller.ts'
import { empty, json } from '../../../http/server/reply.ts'
import { sha256 } from '../../../system/sha256.ts'
import { formatGitSource, parseGitSource, type GitSource } from '../model/git-source.ts'
import {
  FOLLOWS_PATH,
  type FollowJson,
  type FollowRequest,
  type FollowResponse,
  type SyncRequest,
} from '../model/json.ts'
import { summarizeStatus } from '../model/status.ts'
import { sandboxRoot } from '../node/feature.ts'
import { hasValidSignature } from './webhook.ts'

const SYNC_REQUEST = object({ Commit: 'string', Prune: 'boolean', Yes: 'boolean', NoBackup: 'boolean' })
const FOLLOW_PATH = '/shoal/stacks/{name}/follow'
const WEBHOOK_PATH = `${PUBLIC_PATH}stacks/{name}/webhook`
const STACK_NAME = /^[a-zA-Z0-9]([a-zA-Z0-9_-]{0,61}[a-zA-Z0-9])?$/
const INTERVAL_SECONDS = { min: 1, default: 60, max: 86_400 }
const HOST_KEY = /(?:^|\s)((?:ssh|ecdsa|sk)-\S+)\s+([A-Za-z0-9+/]{40,}=*)/gm
const REQUEST_BYTES_MAX = 64 * 1024
const FOLLOW_REQUEST = object({
  Repository: 'string',
  Files: STRINGS,
  EnvFiles: STRINGS,
  Profiles: STRINGS,
  Hosts: STRINGS,
  Prune: 'boolean',
  Yes: 'boolean',
  Trusted: 'boolean',
  PlanOnly: 'boolean',
  AllowIncomplete: 'boolean',
  NoBackup: 'boolean',
  IntervalSeconds: 'integer',
  Username: 'string',
  Password: 'string',
  CACertificates: 'string',
  KnownHosts: 'string',
  NewHostKey: 'boolean',
  RegistryAuth: 'string',
})

type Deps = Pick<FeatureDeps, 'swarm' | 'live' | 'random' | 'dashboardOrigin'>

/** API routes that follow, inspect and sync stacks. The fetching and deploying is in node/feature.ts. */
export function followApi(deps: Deps): FeatureApi {
  const message = `following a repository needs ${versionNeeded('followed-stacks')} on all managers: upgrade them`
  const call = managerCaller(deps.swarm, () => new ShoalError('not-implemented', 'managers-outdated', message))
  const list = async (request: ApiRequest, name: string) => {
    const [scope, role] = [scopeOf(request), request.caller?.role]
    const { stacks } = await call(FOLLOWS_RPC.list, { name }, request.signal)
    const visible = stacks.filter(status => scope === undefined || isInScope(scope, status.name))
    return visible.map(status => followToJson(status, role === 'admin' || role === 'deployer'))
  }
  return {
    routes: [
      ruledRoute('GET', FOLLOWS_PATH, scoped(VIEWER), async request => json(await list(request, ''))),
      ruledRoute('GET', FOLLOW_PATH, scoped(VIEWER), async request =>
        json((await list(request, authorizedStackName(request)))[0] as FollowJson),
      ),
      ruledRoute('PUT', FOLLOW_PATH, admin('stack follow'), async request =>
        json(await handleFollowRequest(deps, call, request)),
      ),
      ruledRoute('DELETE', FOLLOW_PATH, admin('stack unfollow'), async request => {
        await call(FOLLOWS_RPC.remove, { name: authorizedStackName(request) }, request.signal)
        return empty(204)
      }),
      ruledRoute('POST', '/shoal/stacks/{name}/sync', scoped(admin('stack sync')), async request =>
        json({ Number: await handleSyncRequest(call, request) }, 202),
      ),
      ruledRoute('POST', WEBHOOK_PATH, ANYONE, async request => {
        const name = request.params.name ?? ''
        const { secret } = await call(FOLLOWS_RPC.readWebhookSecret, { name }, request.signal)
        if (!(await hasValidSignature(request, secret)))
          throw new ShoalError('unauthenticated', 'bad-signature', 'no followed stack has this address and this secret')
        await call(FOLLOWS_RPC.nudge, { name }, request.signal)
        return empty(202)
      }),
    ],
  }
}

function authorizedStackName(request: ApiRequest): string {
  const [name = '', scope] = [request.params.name, scopeOf(request)]
  if (scope !== undefined) checkInScope(scope, name)
  return name
}

async function handleFollowRequest(deps: Deps, call: CallManager, request: ApiRequest): Promise<FollowResponse> {
  const [name, { signal }] = [authorizedStackName(request), request]
  const body = await request.json<Partial<FollowRequest>>(FOLLOW_REQUEST, REQUEST_BYTES_MAX)
  const address = parseGitSource(body.Repository ?? '')
  const settings = followFromJson(name, body, address)
  const { server } = address
  const { stacks } = await call(FOLLOWS_RPC.list, { name: '' }, signal)
  const isPinned = stacks.some(each => each.name === name && each.followed?.login?.server === server.origin)
  const needsKeyScan = server.scheme === 'ssh' && !body.KnownHosts && (!isPinned || body.NewHostKey === true)
  const { generateKeys, scanHostKeys } = await import('./keys.ts')
  const keys = await generateKeys(name, server, { root: sandboxRoot(deps.live.current), random: deps.random, signal })
  const login = make('FollowLogin', {
    ...settings.login,
    ...(needsKeyScan && { knownHosts: await scanHostKeys(server, signal) }),
  })
  const { status, webhookSecret, dashboardHost } = await call(FOLLOWS_RPC.put, { ...settings, keys, login }, signal)
  const origin = dashboardHost === '' ? (deps.dashboardOrigin() ?? '') : `https://${dashboardHost}`
  return {
    ...followToJson(status ?? make('FollowStatus', {}), true),
    WebhookURL: `${origin}${WEBHOOK_PATH.replace('{name}', name)}`,
    WebhookSecret: webhookSecret,
  }
}

async function handleSyncRequest(call: CallManager, request: ApiRequest): Promise<number> {
  const name = authorizedStackName(request)
  const { Commit = '', Prune, Yes, NoBackup } = (await request.optionalJson<SyncRequest>(SYNC_REQUEST)) ?? {}
  const commit = Commit.trim().toLowerCase()
  if (!/^([0-9a-f]{7,64})?$/.test(commit))
    throw new ShoalError('invalid-argument', 'bad-parameter', 'a commit is named by its id, or its first seven digits')
  const order = make('SyncOrder', { commit, prunes: Prune, isAgreed: Yes, skipsBackup: NoBackup })
  const isScoped = scopeOf(request) !== undefined
  return (await call(FOLLOWS_RPC.order, { name, order, isScoped }, request.signal)).number
}

/**
 * Validates the request body and converts it to the RPC request. The caller adds the keys.
 * @throws ShoalError `bad-parameter`
 */
function followFromJson(name: string, json: Partial<FollowRequest>, address: GitSource): PutFollowRequest {
  const { Files = [], EnvFiles = [], IntervalSeconds = INTERVAL_SECONDS.default } = json
  const { Username = address.username, Password = '', CACertificates = '', KnownHosts = '' } = json
  const isSsh = address.server.scheme === 'ssh'
  const [problem] =
    Object.entries({
      'the name of a followed stack has up to 63 letters and digits, with "-" and "_" between them':
        !STACK_NAME.test(name),
      'the interval is from 1 second to 24 hours':
        IntervalSeconds < INTERVAL_SECONDS.min || IntervalSeconds > INTERVAL_SECONDS.max,
      'files are named by their paths in the repository, from the followed folder': [...Files, ...EnvFiles].some(path =>
        /^(-?$|[/~]|[a-z]:)/i.test(path),
      ),
      'a user name, a password and certificates are for https:// addresses; SSH uses the deploy key':
        isSsh && Username + Password + CACertificates !== '',
      'host keys are for SSH addresses': !isSsh && (KnownHosts !== '' || json.NewHostKey === true),
      'the user name and the password are one line each': /[\0-\x1f]/.test(Username + Password),
      'the authority has no certificate in PEM': CACertificates !== '' && !CACertificates.includes('BEGIN CERTIFICATE'),
      'the known hosts have no key': KnownHosts !== '' && hostKeyFingerprints(KnownHosts).length === 0,
    }).find(([, isFound]) => isFound) ?? []
  if (problem !== undefined) throw new ShoalError('invalid-argument', 'bad-parameter', problem)
  const { remote, ref, folder, server } = address
  const flags = { prunes: json.Prune, isAgreed: json.Yes, isTrusted: json.Trusted, isPlanOnly: json.PlanOnly }
  const lists = { files: Files, envFiles: EnvFiles, profiles: json.Profiles, hosts: json.Hosts }
  const trust = { knownHosts: KnownHosts, caCertificates: CACertificates }
  return make('PutFollowRequest', {
    name,
    source: {
      remote,
      ref,
      folder,
      ...flags,
      ...lists,
      mayBeIncomplete: json.AllowIncomplete,
      skipsBackup: json.NoBackup,
    },
    login: { server: server.origin, username: Username, password: Password, ...trust },
    registryAuth: json.RegistryAuth,
    intervalMs: IntervalSeconds * 1_000,
  })
}

export function followToJson(status: FollowStatus, hasOutput: boolean): FollowJson {
  const { name, followed = make('FollowedStack', {}), deployed, checks, checkedAtMs, isPaused } = status
  const { source = make('FollowSource', {}), keys, login, run, result, refusal } = followed
  const { state, reason, remedy } = summarizeStatus(name, followed, isPaused)
  return {
    Stack: name,
    Repository: formatGitSource(source),
    State: state,
    Reason: reason,
    Remedy: remedy,
    ...(run?.commit !== undefined && { Head: commitToJson(run.commit) }),
    ...(deployed !== undefined && { Deployed: commitToJson(deployed) }),
    Drift: followed.drift,
    ...(hasOutput && { Output: result?.output ?? '' }),
    ...(run?.retryAtMs && !run.isRunning && run.heldBy === 0 && { RetryAt: timeText(run.retryAtMs) }),
    Checks: checks,
    ...(checkedAtMs > 0 && { CheckedAt: timeText(checkedAtMs) }),
    Answered: followed.answered,
    Refusal: safeError(refusal),
    Files: source.files,
    EnvFiles: source.envFiles,
    Profiles: source.profiles,
    Hosts: source.hosts,
    Prune: source.prunes,
    Yes: source.isAgreed,
    Trusted: source.isTrusted,
    PlanOnly: source.isPlanOnly,
    AllowIncomplete: source.mayBeIncomplete,
    NoBackup: source.skipsBackup,
    IntervalSeconds: followed.intervalMs / 1_000,
    DeployKey: login?.server.startsWith('ssh:') === true ? (keys?.publicKey ?? '') : '',
    HostKeys: hostKeyFingerprints(login?.knownHosts ?? ''),
    AgeRecipient: keys?.ageRecipient ?? '',
  }
}

/** Lists the type and SHA-256 fingerprint of each key in a known_hosts file, as OpenSSH and git hosts show them. */
function hostKeyFingerprints(knownHosts: string): readonly string[] {
  return [...knownHosts.matchAll(HOST_KEY)].map(([, type, key = '']) => {
    const fingerprint = sha256(Buffer.from(key, 'base64')).toString('base64').replace(/=+$/, '')
    return `${type} SHA256:${fingerprint}`
  })
}
