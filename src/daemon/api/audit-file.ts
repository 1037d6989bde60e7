import { open, readFile, rename, type FileHandle } from 'node:fs/promises'
import type { AuditEntry } from '../../api/dashboard/access.ts'
import type { Clock } from '../../base/clock.ts'
import type { Logger } from '../../base/logger.ts'

/** Maximum number of entries kept in memory, and of entries queued for a slow disk. */
export const ENTRIES_MAX = 1000
/** A file of this size becomes FILE.1, and replaces the earlier one. */
export const FILE_BYTES_MAX = 2 * 2 ** 20
/** Entries within this interval are written together, because a write costs more than a short request. */
const BATCH_MS = 100

interface AuditFileDeps {
  readonly clock: Clock
  readonly logger: Logger
}

/** Audit entries as JSON lines. Requests never wait for the disk. */
export class AuditFile implements AsyncDisposable {
  readonly #path: string
  readonly #deps: AuditFileDeps
  readonly #closing = new AbortController()
  readonly #entries: AuditEntry[]
  #pending: AuditEntry[] = []
  #writing: Promise<void> | undefined
  #file: { readonly handle: FileHandle; bytes: number } | undefined
  #hasFailed = false

  private constructor(path: string, deps: AuditFileDeps, entries: AuditEntry[]) {
    this.#path = path
    this.#deps = deps
    this.#entries = entries
  }

  static async open(path: string, deps: AuditFileDeps): Promise<AuditFile> {
    const newer = await readEntries(path)
    const older = newer.length < ENTRIES_MAX ? await readEntries(`${path}.1`) : []
    return new AuditFile(path, deps, [...older, ...newer].slice(-ENTRIES_MAX))
  }

  /** Oldest first. */
  get entries(): readonly AuditEntry[] {
    return this.#entries
  }

  append(entry: AuditEntry): void {
    if (this.#entries.push(entry) > ENTRIES_MAX) this.#entries.shift()
    if (this.#pending.push(entry) > ENTRIES_MAX) this.#pending.shift()
    this.#writing ??= this.#writePending()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#closing.abort()
    await this.#writing
    await this.#close()
  }

  /** Never rejects: a full disk must not stop the API, which is needed to make room. */
  async #writePending(): Promise<void> {
    while (this.#pending.length > 0) {
      await this.#deps.clock.sleep(BATCH_MS, this.#closing.signal).catch(() => undefined)
      const text = this.#pending.map(entry => `${JSON.stringify(entry)}\n`).join('')
      this.#pending = []
      try {
        await this.#write(text)
        this.#hasFailed = false
      } catch (err) {
        if (!this.#hasFailed) this.#deps.logger.error('the audit log cannot be written', { path: this.#path, err })
        this.#hasFailed = true
        await this.#close()
      }
    }
    this.#writing = undefined
  }

  async #write(text: string): Promise<void> {
    const file = (this.#file ??= await openAtNewLine(this.#path))
    await file.handle.appendFile(text)
    file.bytes += Buffer.byteLength(text)
    if (file.bytes < FILE_BYTES_MAX) return
    await this.#close()
    await rename(this.#path, `${this.#path}.1`)
  }

  async #close(): Promise<void> {
    const file = this.#file
    this.#file = undefined
    await file?.handle.close().catch(() => undefined)
  }
}

/** Opens the file for appending, and terminates a last line that a power failure or a full disk cut short. */
async function openAtNewLine(path: string): Promise<{ readonly handle: FileHandle; bytes: number }> {
  const handle = await open(path, 'a+', 0o600)
  try {
    const { size } = await handle.stat()
    const { buffer } = await handle.read(Buffer.from('\n'), 0, 1, Math.max(0, size - 1))
    if (buffer.toString() !== '\n') await handle.appendFile('\n')
    return { handle, bytes: size }
  } catch (error) {
    await handle.close()
    throw error
  }
}

/** The last entries of a file. A missing file has none, and damaged lines are skipped. */
async function readEntries(path: string): Promise<readonly AuditEntry[]> {
  const text = await readFile(path, 'utf8').catch(() => '')
  return text
    .split('\n')
    .slice(-ENTRIES_MAX - 1)
    .flatMap(line => {
      try {
        const entry = JSON.parse(line) as AuditEntry
        return typeof entry.Time === 'string' ? [entry] : []
      } catch {
        return []
      }
    })
}
