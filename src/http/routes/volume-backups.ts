import { make } from '../../api/codec/codec.ts'
import type {
  FindBackupsJson,
  RepositoryJson,
  RestoreJson,
  RestorePlanJson,
  StartBackupJson,
} from '../../api/engine/backup-json.ts'
import type {
  BackupStatusResponse,
  CancelBackupRequest,
  FindBackupsRequest,
  FindBackupsResponse,
  RepositoryRef,
  RestoreRequest,
  RestoreResponse,
  StartBackupRequest,
  StartBackupResponse,
} from '../../api/swarm/backups.ts'
import { backupJson, backupStatusJson } from '../convert/backups.ts'
import { object } from '../json/shape.ts'
import { empty, json } from '../server/reply.ts'
import { route, type Route } from '../server/route.ts'

const REPOSITORY = { Secret: 'string', Settings: 'string', From: 'string' } as const
const START = object({ ...REPOSITORY, Keep: 'string', Init: 'boolean' })
const FIND = object({ ...REPOSITORY, Volume: 'string', Node: 'string' })
const RESTORE = object({
  ...REPOSITORY,
  Node: 'string',
  Backup: 'string',
  Source: 'string',
  Only: 'boolean',
  Force: 'boolean',
  DryRun: 'boolean',
})

/** Shoal extension: backups of volumes, which the leader directs. Created in src/daemon. */
export interface VolumeBackupsBackend {
  start(request: StartBackupRequest, signal: AbortSignal): Promise<StartBackupResponse>
  cancel(request: CancelBackupRequest, signal: AbortSignal): Promise<unknown>
  find(request: FindBackupsRequest, signal: AbortSignal): Promise<FindBackupsResponse>
  restore(request: RestoreRequest, signal: AbortSignal): Promise<RestoreResponse>
  status(signal: AbortSignal): Promise<BackupStatusResponse>
}

export function volumeBackupRoutes(backend: VolumeBackupsBackend): readonly Route[] {
  return [
    route('GET', '/shoal/backups', async ({ signal }) =>
      json((await backend.status(signal)).volumes.flatMap(backupStatusJson)),
    ),
    // A POST, because the settings hold a passphrase.
    route('POST', '/shoal/backups/search', async request => {
      const { Volume: name = '', Node: node = '', ...body } = await request.json<FindBackupsJson>(FIND)
      const { backups } = await backend.find({ name, node, ...common(body) }, request.signal)
      return json(backups.map(backupJson))
    }),
    route('POST', '/shoal/volumes/{name}/backup', async request => {
      const { Keep: keep = '', Init: mayInit = false, ...body } = await request.json<StartBackupJson>(START)
      const name = request.params.name ?? ''
      const { jobId } = await backend.start({ name, keep, mayInit, ...common(body) }, request.signal)
      return json({ JobID: jobId }, 202)
    }),
    route('DELETE', '/shoal/volumes/{name}/backup', async ({ params, query, signal }) => {
      await backend.cancel({ name: params.name ?? '', from: query.text('from') }, signal)
      return empty(204)
    }),
    route('POST', '/shoal/volumes/{name}/restore', async request => {
      const body = await request.json<RestoreJson>(RESTORE)
      const { Node: node = '', Backup = '', Source: source = '' } = body
      const { Only: only = false, Force: force = false, DryRun: dryRun = false } = body
      const asked = { name: request.params.name ?? '', node, source, only, force, dryRun, ...common(body) }
      const plan = await backend.restore({ ...asked, backupId: Backup === 'latest' ? '' : Backup }, request.signal)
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

function common({ From = '', Secret = '', Settings = '' }: RepositoryJson): {
  from: string
  repository: RepositoryRef
} {
  return { from: From, repository: { secret: Secret, settings: Settings } }
}
