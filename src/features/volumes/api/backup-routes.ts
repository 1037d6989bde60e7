import { make } from '../../../api/codec/codec.ts'
import type {
  Backup,
  BackupStatus,
  BackupStatusResponse,
  CancelBackupRequest,
  FindBackupsRequest,
  FindBackupsResponse,
  RepositoryRef,
  RestoreRequest,
  RestoreResponse,
  StartBackupRequest,
  StartBackupResponse,
} from '../../../api/generated/backups.ts'
import { BACKUPS_RPC } from '../../../api/generated/methods.ts'
import type { VolumeFailure } from '../../../api/generated/objects.ts'
import { versionNeeded } from '../../../api/swarm/capability.ts'
import { settingsOf, volumeName } from '../../../api/swarm/volume/volume-labels.ts'
import { hasCode, ShoalError } from '../../../base/errors.ts'
import { onlyAnswer, type RpcMethod } from '../../../base/rpc.ts'
import { managerCaller } from '../../../daemon/api/call-manager.ts'
import { admin, ADMIN, ruledRoute, type RuledRoute } from '../../../http/access/route-rules.ts'
import { object } from '../../../http/json/shape.ts'
import { empty, json } from '../../../http/server/reply.ts'
import type { SwarmNode } from '../../../node/swarm-node.ts'
import type {
  BackupJson,
  BackupStatusJson,
  FindBackupsJson,
  JobFailureJson,
  RepositorySelectorJson,
  RestoreRequestJson,
  RestorePlanJson,
  StartBackupJson,
} from '../model.ts'

const REPOSITORY_BODY_FIELDS = { Secret: 'string', Settings: 'string', From: 'string' } as const
const START_BODY = object({ ...REPOSITORY_BODY_FIELDS, Keep: 'string', Init: 'boolean' })
const FIND_BODY = object({ ...REPOSITORY_BODY_FIELDS, Volume: 'string', Node: 'string' })
const RESTORE_BODY = object({
  ...REPOSITORY_BODY_FIELDS,
  Node: 'string',
  Backup: 'string',
  Source: 'string',
  Only: 'boolean',
  Force: 'boolean',
  DryRun: 'boolean',
})

/** Shoal extension: backups of volumes, which the leader directs. */
interface VolumeBackupsBackend {
  start(request: StartBackupRequest, signal: AbortSignal): Promise<StartBackupResponse>
  cancel(request: CancelBackupRequest, signal: AbortSignal): Promise<unknown>
  find(request: FindBackupsRequest, signal: AbortSignal): Promise<FindBackupsResponse>
  restore(request: RestoreRequest, signal: AbortSignal): Promise<RestoreResponse>
  status(signal: AbortSignal): Promise<BackupStatusResponse>
}

export function volumeBackupRoutes(backend: VolumeBackupsBackend): readonly RuledRoute[] {
  return [
    ruledRoute('GET', '/shoal/backups', ADMIN, async ({ signal }) =>
      json((await backend.status(signal)).volumes.flatMap(backupStatusJson)),
    ),
    // The search is a POST because the repository settings contain a passphrase.
    ruledRoute('POST', '/shoal/backups/search', ADMIN, async request => {
      const { Volume: name = '', Node: node = '', ...body } = await request.json<FindBackupsJson>(FIND_BODY)
      const { backups, warnings } = await backend.find({ name, node, ...repositoryFields(body) }, request.signal)
      return json(
        backups.map(backup => ({ ...backupJson(backup), ...(warnings.length > 0 && { Warnings: warnings }) })),
      )
    }),
    ruledRoute('POST', '/shoal/volumes/{name}/backup', admin('volume backup'), async request => {
      const { Keep: keep = '', Init: mayInit = false, ...body } = await request.json<StartBackupJson>(START_BODY)
      const name = request.params.name ?? ''
      const { jobId } = await backend.start({ name, keep, mayInit, ...repositoryFields(body) }, request.signal)
      return json({ JobID: jobId }, 202)
    }),
    ruledRoute(
      'DELETE',
      '/shoal/volumes/{name}/backup',
      admin('volume backup-cancel'),
      async ({ params, query, signal }) => {
        await backend.cancel({ name: params.name ?? '', from: query.text('from') }, signal)
        return empty(204)
      },
    ),
    ruledRoute('POST', '/shoal/volumes/{name}/restore', admin('volume restore'), async request => {
      const body = await request.json<RestoreRequestJson>(RESTORE_BODY)
      const { Node: node = '', Backup = '', Source: source = '' } = body
      const { Only: only = false, Force: force = false, DryRun: dryRun = false } = body
      const fields = { name: request.params.name ?? '', node, source, only, force, dryRun, ...repositoryFields(body) }
      const plan = await backend.restore({ ...fields, backupId: Backup === 'latest' ? '' : Backup }, request.signal)
      const answer: RestorePlanJson = {
        JobID: plan.jobId,
        Backup: backupJson(plan.backup ?? make('Backup', {})),
        Node: plan.hostname,
        Volumes: plan.names,
        Replaced: plan.replaced,
        ...(plan.warnings.length > 0 && { Warnings: plan.warnings }),
      }
      return json(answer, dryRun ? 200 : 202)
    }),
  ]
}

function repositoryFields({ From = '', Secret = '', Settings = '' }: RepositorySelectorJson): {
  from: string
  repository: RepositoryRef
} {
  return { from: From, repository: { secret: Secret, settings: Settings } }
}

/** Timeout of RPCs that list a repository. Longer than the leader's own timeout for the node that does the listing. */
const SEARCH_TIMEOUT_MS = 180_000

export function createBackupBackend(swarm: SwarmNode): VolumeBackupsBackend {
  const message = `backups of volumes need ${versionNeeded('sticky-volumes')} on the leader: upgrade all managers`
  const outdated = (): Error => new ShoalError('not-implemented', 'managers-outdated', message)
  const call = managerCaller(swarm, outdated)
  const search = async <Req, Res>(method: RpcMethod<Req, Res>, request: Req, signal: AbortSignal): Promise<Res> => {
    await swarm.untilManagerAnswers()
    return onlyAnswer(swarm.manager(), method, request, { signal, timeoutMs: SEARCH_TIMEOUT_MS }).catch(
      (error: unknown) => {
        throw hasCode(error, 'no-such-method') ? outdated() : error
      },
    )
  }
  return {
    start: (request, signal) => call(BACKUPS_RPC.start, request, signal),
    cancel: (request, signal) => call(BACKUPS_RPC.cancel, request, signal),
    find: (request, signal) => search(BACKUPS_RPC.find, request, signal),
    restore: (request, signal) => search(BACKUPS_RPC.restore, request, signal),
    status: signal => call(BACKUPS_RPC.status, {}, signal),
  }
}

function backupJson({ id, atMs, hostname, clusterId, volumes, services, images, bytes }: Backup): BackupJson {
  return {
    ID: id,
    Time: toIsoTime(atMs),
    Node: hostname,
    Cluster: clusterId,
    Volumes: volumes,
    Services: services,
    Images: images,
    Size: bytes,
  }
}

function backupStatusJson({ volume, progress, problem }: BackupStatus): readonly BackupStatusJson[] {
  if (volume === undefined) return []
  const { move, moveFailure } = volume
  const { job, last, failure, nextAtMs = 0 } = volume.backups ?? {}
  const { secret, schedule } = settingsOf(volume).backup
  return [
    {
      Name: volumeName(volume),
      Node: volume.hostname,
      Secret: secret,
      Schedule: schedule,
      Next: nextAtMs === 0 ? '' : toIsoTime(nextAtMs),
      Problem: problem,
      ...(job && { Running: { JobID: job.id, ...(progress && { Done: progress.bytes, Size: progress.totalBytes }) } }),
      ...(last && {
        Last: {
          JobID: last.jobId,
          ID: last.id,
          Time: toIsoTime(last.atMs),
          Repository: last.repository,
          Size: last.bytes,
          Added: last.addedBytes,
          Warning: last.warning,
          PauseMs: last.pauseMs,
        },
      }),
      ...(failure && { Failure: failureJson(failure) }),
      ...(move?.isRestore === true && { Restoring: { JobID: move.id, Phase: move.phase } }),
      DataJobID: volume.treeId,
      ...(moveFailure && { RestoreFailure: failureJson(moveFailure) }),
    },
  ]
}

function failureJson({ transferId, atMs, message }: VolumeFailure): JobFailureJson {
  return { JobID: transferId, Time: toIsoTime(atMs), Message: message }
}

function toIsoTime(ms: number): string {
  return new Date(ms).toISOString()
}
