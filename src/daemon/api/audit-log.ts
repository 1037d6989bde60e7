import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import { auditKindOf, type AuditEntry, type AuditKind } from '../../api/dashboard/access.ts'
import type { EventMessage } from '../../api/engine/engine-json.ts'
import { channelUntil, type Channel } from '../../base/async/channel.ts'
import type { Clock } from '../../base/clock.ts'
import type { Logger } from '../../base/logger.ts'
import type { AuditBackend } from '../../http/routes/audit.ts'
import type { EventsBackend } from '../../http/routes/events.ts'
import { AuditFile, ENTRIES_MAX } from './audit-file.ts'

const TEXT_LENGTH_MAX = 128

type Files = Readonly<Record<AuditKind, AuditFile>>

export interface AuditLogDeps {
  readonly folder: string
  readonly hostname: string
  readonly clock: Clock
  readonly logger: Logger
}

/**
 * Records who asked this daemon for which change. There are three files: for admins, for operators and deployers, and
 * for viewers and refused requests. So a flood of requests cannot push out the entries of a higher role.
 */
export class AuditLog implements AuditBackend, AsyncDisposable {
  readonly #deps: AuditLogDeps
  readonly #files: Files
  readonly #readers = new Set<Channel<EventMessage>>()

  private constructor(deps: AuditLogDeps, files: Files) {
    this.#deps = deps
    this.#files = files
  }

  static async open(deps: AuditLogDeps): Promise<AuditLog> {
    const { folder, logger } = deps
    await mkdir(folder, { recursive: true, mode: 0o700 }).catch((err: unknown) => {
      logger.error('the audit log cannot be written', { path: folder, err })
    })
    const file = (name: string): Promise<AuditFile> => AuditFile.open(join(folder, `${name}.jsonl`), deps)
    const files = { admin: await file('admin'), operator: await file('operator'), other: await file('other') }
    return new AuditLog(deps, files)
  }

  readonly record = ({ Who, Role, Via, Action, Object, Status }: Omit<AuditEntry, 'Time'>): void => {
    const { clock, hostname } = this.#deps
    const Time = new Date(clock.nowMs()).toISOString()
    const entry = {
      Time,
      Who: printable(Who),
      Role,
      Via,
      Action,
      Object: printable(Object).replaceAll(' ', '?'),
      Status,
      Node: hostname,
    }
    this.#files[auditKindOf(entry)].append(entry)
    for (const reader of this.#readers) reader.push(eventOf(entry))
  }

  newest(): readonly AuditEntry[] {
    const all = Object.values(this.#files).flatMap(({ entries }) => entries.toReversed())
    return all.sort((a, b) => Date.parse(b.Time) - Date.parse(a.Time))
  }

  readonly events: EventsBackend = {
    recent: () => this.newest().map(eventOf).reverse(),
    subscribe: signal => {
      const reader = channelUntil<EventMessage>(signal, ENTRIES_MAX, ended => this.#readers.delete(ended))
      this.#readers.add(reader)
      return reader
    },
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const file of Object.values(this.#files)) await file[Symbol.asyncDispose]()
  }
}

/**
 * Truncates text from an API client, and replaces control characters. `docker events` prints the text, so line breaks
 * or escapes could fake an entry.
 */
function printable(text: string): string {
  // A copy, because a slice would keep the whole request in memory.
  return Buffer.from(text.slice(0, TEXT_LENGTH_MAX).replace(/[\p{C}\p{Zl}\p{Zp}]/gu, '?')).toString()
}

function eventOf({ Time, Who, Role, Via, Action, Object, Status }: AuditEntry): EventMessage {
  const atMs = Date.parse(Time)
  return {
    Type: 'audit',
    Action,
    Actor: { ID: Object, Attributes: { who: Who, role: Role, via: Via, status: String(Status) } },
    scope: 'local',
    time: Math.floor(atMs / 1000),
    timeNano: atMs * 1_000_000,
  }
}
