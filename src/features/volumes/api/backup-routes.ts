import { make } from '../../../api/codec/codec.ts'
import type { FindBackupsJson, RepositoryJson, RestoreJson, RestorePlanJson, StartBackupJson } from '../model.ts'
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
} from '../../../api/generated/backups.ts'
import { admin, ADMIN, ruledRoute, type RuledRoute } from '../../../http/access/route-rules.ts'
import { backupJson, backupStatusJson } from './backups.ts'
import { object } from '../../../http/json/shape.ts'
import { empty, json } from '../../../http/server/reply.ts'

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

/** Shoal extension: backups of volumes, which the leader directs. */
export interface VolumeBackupsBackend {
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
    // A POST, because the settings hold a passphrase.
    ruledRoute('POST', '/shoal/backups/search', ADMIN, async request => {
      const { Volume: name = '', Node: node = '', ...body } = await request.json<FindBackupsJson>(FIND)
      const { backups } = await backend.find({ name, node, ...common(body) }, request.signal)
      return json(backups.map(backupJson))
    }),
    ruledRoute('POST', '/shoal/volumes/{name}/backup', admin('volume backup'), async request => {
      const { Keep: keep = '', Init: mayInit = false, ...body } = await request.json<StartBackupJson>(START)
      const name = request.params.name ?? ''
      const { jobId } = await backend.start({ name, keep, mayInit, ...common(body) }, request.signal)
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
