import type { Readable } from 'node:stream'
import type { Answers } from '../../api/engine/answers.ts'
import type { SurveyResponse } from '../../api/generated/recovery.ts'
import type { StateSummary } from '../../api/swarm/state-summary.ts'
import { ShoalError } from '../../base/errors.ts'
import type { ApiRequest } from '../server/api-request.ts'
import { json } from '../server/reply.ts'
import { route, type Handler, type Route } from '../server/route.ts'

/** Base64, because headers allow only ASCII. */
const PASSPHRASE_HEADER = 'x-shoal-passphrase'

/** A backup to restore the cluster from, and this host's addresses as in SwarmInit. */
export interface RestoreRequest {
  readonly backup: Readable
  readonly passphrase: string
  readonly listenAddress: string
  readonly advertiseAddress: string
  readonly dataPathAddress: string
  /** How long to wait for workers before their tasks are replaced. */
  readonly workerGraceMs: number
  readonly isTrial?: boolean | undefined
}

/** This host's new address ('' if unchanged), and possible addresses of managers. */
export interface AnnounceRequest {
  readonly advertiseAddress: string
  readonly remoteAddresses: readonly string[]
}

/** Shoal extension: backup and disaster recovery of a cluster. Created in src/daemon. */
export interface RecoveryBackend {
  /** Streams the encrypted state. Rejects if it cannot start. A truncated file cannot be opened. */
  backup(passphrase: string, signal: AbortSignal): Promise<Readable>
  /** The end of each manager's log, collected by this host's manager. */
  survey(signal: AbortSignal): Promise<SurveyResponse>
  /** @returns the manager at each remote address, or the reason why none was found */
  announce(
    request: AnnounceRequest,
  ): Promise<readonly { readonly addr: string; readonly nodeId: string; readonly error: string }[]>
  restore(request: RestoreRequest): Promise<{ readonly nodeId: string; readonly summary: StateSummary }>
}

/** Limit for addresses in one call, the largest number of managers. */
const REMOTES_MAX = 16
const WORKER_GRACE_MS = 10 * 60_000

export function swarmRecoveryRoutes(backend: RecoveryBackend): readonly Route[] {
  return [
    route('POST', '/shoal/swarm/backup', async request => ({
      kind: 'stream',
      contentType: 'application/octet-stream',
      stream: await backend.backup(passphraseOf(request), request.signal),
    })),
    route('GET', '/shoal/swarm/managers', async ({ signal }) => json(await backend.survey(signal))),
    route('POST', '/shoal/swarm/announce', async ({ query }) => {
      const answers = await backend.announce({
        advertiseAddress: query.text('advertiseAddr'),
        remoteAddresses: query
          .text('remoteAddrs')
          .split(',')
          .filter(addr => addr !== '')
          .slice(0, REMOTES_MAX),
      })
      return json(answers.map(({ addr, nodeId, error }) => ({ Addr: addr, NodeID: nodeId, Error: error })))
    }),
    route('POST', '/shoal/swarm/restore', restoreHandler(backend, false)),
    // A route of its own, since an older daemon would ignore a parameter and restore for real.
    route('POST', '/shoal/swarm/trial-restore', restoreHandler(backend, true)),
  ]
}

function restoreHandler(backend: RecoveryBackend, isTrial: boolean): Handler<Answers['POST /shoal/swarm/restore']> {
  return async request => {
    const { query } = request
    const { nodeId, summary } = await backend.restore({
      backup: request.body,
      passphrase: passphraseOf(request),
      listenAddress: query.text('listenAddr'),
      advertiseAddress: query.text('advertiseAddr'),
      dataPathAddress: query.text('dataPathAddr'),
      workerGraceMs: graceOf(query.text('workerGraceSeconds')),
      isTrial,
    })
    return json({ NodeID: nodeId, Summary: summary })
  }
}

function passphraseOf(request: ApiRequest): string {
  return Buffer.from(request.header(PASSPHRASE_HEADER) ?? '', 'base64').toString()
}

function graceOf(text: string): number {
  if (text === '') return WORKER_GRACE_MS
  if (!/^\d{1,7}$/.test(text))
    throw new ShoalError(
      'invalid-argument',
      'bad-parameter',
      `invalid workerGraceSeconds: ${text.slice(0, 100)}; give whole seconds`,
    )
  return Number(text) * 1000
}
