import { make } from '../../../api/codec/codec.ts'
import type { FollowJson, FollowRequest } from '../model/json.ts'
import { verdictOf } from '../model/follow-state.ts'
import type { FollowStatus, PutFollowRequest } from '../../../api/generated/follow.ts'
import { gitSourceText, type GitSource } from '../model/git-source.ts'
import { safeError } from '../../../api/swarm/trouble/new-trouble.ts'
import { ShoalError } from '../../../base/errors.ts'
import { timeText } from '../../../http/convert/json-value.ts'
import { commitToJson } from '../../../http/convert/stack.ts'
import { object, STRINGS } from '../../../http/json/shape.ts'
import { sha256 } from '../../../system/sha256.ts'

const NAME = /^[a-zA-Z0-9]([a-zA-Z0-9_-]{0,61}[a-zA-Z0-9])?$/
const INTERVAL_SECONDS = { least: 1, usual: 60, most: 86_400 }
const HOST_KEY = /(?:^|\s)((?:ssh|ecdsa|sk)-\S+)\s+([A-Za-z0-9+/]{40,}=*)/gm
export const REQUEST_BYTES_MAX = 64 * 1024
export const FOLLOW_REQUEST = object({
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
  IntervalSeconds: 'integer',
  Username: 'string',
  Password: 'string',
  CACertificates: 'string',
  KnownHosts: 'string',
  NewHostKey: 'boolean',
  RegistryAuth: 'string',
})

/** Without keys. @throws ShoalError `bad-parameter` */
export function followFromJson(name: string, json: Partial<FollowRequest>, address: GitSource): PutFollowRequest {
  const { Files = [], EnvFiles = [], IntervalSeconds = INTERVAL_SECONDS.usual } = json
  const { Username = address.username, Password = '', CACertificates = '', KnownHosts = '' } = json
  const isSsh = address.server.scheme === 'ssh'
  const [problem] =
    Object.entries({
      'the name of a followed stack has up to 63 letters and digits, with "-" and "_" between them': !NAME.test(name),
      'the interval is from 1 second to 24 hours':
        IntervalSeconds < INTERVAL_SECONDS.least || IntervalSeconds > INTERVAL_SECONDS.most,
      'files are named by their paths in the repository, from the followed folder': [...Files, ...EnvFiles].some(path =>
        /^(-?$|[/~]|[a-z]:)/i.test(path),
      ),
      'a user name, a password and certificates are for https:// addresses; SSH uses the deploy key':
        isSsh && Username + Password + CACertificates !== '',
      'host keys are for SSH addresses': !isSsh && (KnownHosts !== '' || json.NewHostKey === true),
      'the user name and the password are one line each': /[\0-\x1f]/.test(Username + Password),
      'the authority has no certificate in PEM': CACertificates !== '' && !CACertificates.includes('BEGIN CERTIFICATE'),
      'the known hosts have no key': KnownHosts !== '' && hostKeysIn(KnownHosts).length === 0,
    }).find(([, isFound]) => isFound) ?? []
  if (problem !== undefined) throw new ShoalError('invalid-argument', 'bad-parameter', problem)
  const { remote, ref, folder, server } = address
  const flags = { prunes: json.Prune, isAgreed: json.Yes, isTrusted: json.Trusted, isPlanOnly: json.PlanOnly }
  const lists = { files: Files, envFiles: EnvFiles, profiles: json.Profiles, hosts: json.Hosts }
  const trust = { knownHosts: KnownHosts, caCertificates: CACertificates }
  return make('PutFollowRequest', {
    name,
    source: { remote, ref, folder, ...flags, ...lists, mayBeIncomplete: json.AllowIncomplete },
    login: { server: server.origin, username: Username, password: Password, ...trust },
    registryAuth: json.RegistryAuth,
    intervalMs: IntervalSeconds * 1_000,
  })
}

export function followToJson(status: FollowStatus, hasOutput: boolean): FollowJson {
  const { name, followed = make('FollowedStack', {}), deployed, checks, checkedAtMs, isPaused } = status
  const { source = make('FollowSource', {}), keys, login, run, result, refusal } = followed
  const { state, reason, remedy } = verdictOf(name, followed, isPaused)
  return {
    Stack: name,
    Repository: gitSourceText(source),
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
    IntervalSeconds: followed.intervalMs / 1_000,
    DeployKey: login?.server.startsWith('ssh:') === true ? (keys?.publicKey ?? '') : '',
    HostKeys: hostKeysIn(login?.knownHosts ?? ''),
    AgeRecipient: keys?.ageRecipient ?? '',
  }
}

/** With fingerprints as OpenSSH and forges show them. */
function hostKeysIn(knownHosts: string): readonly string[] {
  return [...knownHosts.matchAll(HOST_KEY)].map(([, type, key = '']) => {
    const fingerprint = sha256(Buffer.from(key, 'base64')).toString('base64').replace(/=+$/, '')
    return `${type} SHA256:${fingerprint}`
  })
}
