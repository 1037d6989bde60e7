/** Backups and restores with keys that may not write or delete, at servers that refuse in words of their own. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { after, before, describe, test } from 'node:test'
import { createLinuxKernel } from '../../../../agent/kernel/linux/linux-kernel.ts'
import {
  formatVariables,
  parseBackupSettings,
  type Variables,
} from '../../../../src/api/swarm/volume/backup-settings.ts'
import { Restic } from '../../../../src/daemon/restic/restic.ts'
import { findBackups } from '../../../../src/features/volumes/node/backup/backup-tags.ts'
import { restoreBackup } from '../../../../src/features/volumes/node/backup/repository.ts'
import { saveBackup, type SavedBackup } from '../../../../src/features/volumes/node/backup/save-backup.ts'
import { SystemClock } from '../../../../src/platform/clock/system-clock.ts'
import { NEWER_RESTIC, shell, startSftpServer, unpackNewerRestic } from '../../../support/backup-targets.ts'
import { eventually } from '../../../support/until.ts'

const signal = new AbortController().signal
const kernel = createLinuxKernel()
const top = mkdtempSync(join(tmpdir(), 'limited-keys-'))

/** Just enough of S3 for restic. The key `reader` may not write, and `appender` may delete only locks. */
class Bucket {
  readonly files = new Map<string, Buffer>()
  readonly server = createServer((request, response) => void this.#answer(request, response))
  /** Called with each request that is allowed. */
  onRequest: (key: string, method: string, name: string) => Promise<void> | void = () => undefined

  variables(key: string, folder: string): Variables {
    const { port } = this.server.address() as AddressInfo
    const RESTIC_REPOSITORY = `s3:http://127.0.0.1:${port}/bucket/${folder}`
    return { RESTIC_REPOSITORY, AWS_ACCESS_KEY_ID: key, AWS_SECRET_ACCESS_KEY: 'test-secret' }
  }

  async #answer(request: IncomingMessage, response: ServerResponse): Promise<unknown> {
    const { method = '', headers } = request
    const { pathname, searchParams } = new URL(request.url ?? '', 'http://s3')
    const [name, body] = [pathname.split('/').slice(2).join('/'), await buffer(request)]
    const key = /Credential=(\w+)/.exec(headers.authorization ?? '')?.[1] ?? ''
    const fail = (status: number, code: string, text: string): unknown =>
      response.writeHead(status).end(`<Error><Code>${code}</Code><Message>${text}</Message></Error>`)
    if (key === 'reader' && !['GET', 'HEAD'].includes(method)) return fail(403, 'AccessDenied', 'Not with this one')
    if (key === 'appender' && method === 'DELETE' && !name.includes('/locks/'))
      return fail(403, 'AccessDenied', 'Not with this one')
    await this.onRequest(key, method, name)
    if (searchParams.has('location')) return response.end('<LocationConstraint/>')
    if (name === '') return response.end(this.#list(searchParams.get('prefix') ?? ''))
    if (method === 'PUT') {
      this.files.set(name, headers['x-amz-decoded-content-length'] === undefined ? body : withoutChunkHeaders(body))
      return response.writeHead(200, { etag: '"1"' }).end()
    }
    if (method === 'DELETE') {
      this.files.delete(name)
      return response.writeHead(204).end()
    }
    const [, from, to] = /(\d+)-(\d*)/.exec(headers.range ?? '') ?? []
    const part = this.files.get(name)?.subarray(Number(from ?? 0), to ? Number(to) + 1 : undefined)
    if (part === undefined) return fail(404, 'NoSuchKey', 'The specified key does not exist.')
    const about = { etag: '"1"', 'last-modified': new Date().toUTCString(), 'content-length': part.length }
    return response.writeHead(from === undefined ? 200 : 206, about).end(part)
  }

  #list(prefix: string): string {
    const rows = [...this.files]
      .filter(([name]) => name.startsWith(prefix))
      .map(([name, { length }]) => `<Contents><Key>${name}</Key><Size>${length}</Size></Contents>`)
    return `<ListBucketResult><IsTruncated>false</IsTruncated>${rows.join('')}</ListBucketResult>`
  }
}

function withoutChunkHeaders(body: Buffer): Buffer {
  const size = parseInt(body.toString('latin1', 0, 9), 16)
  if (!(size > 0)) return Buffer.alloc(0)
  const start = body.indexOf('\n') + 1
  return Buffer.concat([body.subarray(start, start + size), withoutChunkHeaders(body.subarray(start + size + 2))])
}

const bucket = new Bucket()
before(async () => {
  await unpackNewerRestic()
  mkdirSync(join(top, 'volume'))
  writeFileSync(join(top, 'volume/file'), 'orders')
  await once(bucket.server.listen(0, '127.0.0.1'), 'listening')
})
after(() => {
  bucket.server.close().closeAllConnections()
  rmSync(top, { recursive: true })
})

async function save(restic: Restic, keep = ''): Promise<SavedBackup> {
  const labels = { hostname: 'a', clusterId: 'c', series: 's', volumeIds: [], services: [], images: [], hostnames: [] }
  const volumes = new Map([['data', join(top, 'volume')]])
  const takeSource = async () => ({ volumes, atMs: Date.now(), [Symbol.asyncDispose]: async () => undefined })
  return saveBackup(restic, { labels, keep, expectsRepository: false, onProgress: () => undefined, takeSource }, signal)
}

async function restore(restic: Restic): Promise<string> {
  const [backup] = (await findBackups(restic, { volume: '', backupId: '' }, signal)).backups
  assert(backup !== undefined)
  const target = mkdtempSync(join(top, 'restored-'))
  await restoreBackup(restic, kernel, backup, new Map([['data', target]]), signal)
  return readFileSync(join(target, 'file'), 'utf8')
}

for (const [name, program] of Object.entries({ host: 'restic', newer: NEWER_RESTIC }))
  describe(`with the ${name} restic`, { timeout: 300_000 }, () => {
    function resticFor(variables: Variables): Restic {
      const folder = mkdtempSync(join(top, 'restic-'))
      const folders = { stage: join(folder, 'stage'), cache: join(folder, 'cache') }
      const limits = { retryMs: 500, stallMs: 60_000, lockMs: 120_000, restoreMs: 600_000 }
      return new Restic(
        { processes: kernel.processes, clock: new SystemClock(), folders, program, limits },
        parseBackupSettings(formatVariables({ RESTIC_PASSWORD: 'secret', ...variables })),
      )
    }
    const withKey = (key: string): Restic => resticFor(bucket.variables(key, name))
    before(() => save(withKey('writer')))

    test('a key that may only read restores', async () => {
      assert.equal(await restore(withKey('reader')), 'orders')
    })

    test('a key that may not delete saves a backup, and says that retention has failed', async () => {
      const { id, warning } = await save(withKey('appender'), 'last=1')
      assert.match(warning, /old backups were not removed/)
      assert.equal((await findBackups(withKey('reader'), { volume: 'data', backupId: id }, signal)).backups.length, 1)
    })

    test('a restore waits for a running prune, also with a key that could not take a lock', async t => {
      const [prune, seen] = [new AbortController(), { isPruning: false, lockReads: 0, isEarly: false }]
      t.after(() => prune.abort())
      bucket.onRequest = async (key, method, file) => {
        // The prune keeps its lock until the restore has met it twice.
        if (key === 'writer' && method === 'DELETE' && file.includes('/locks/') && !prune.signal.aborted) {
          seen.isPruning = true
          await once(prune.signal, 'abort')
        }
        if (key !== 'reader' || method !== 'GET' || prune.signal.aborted) return
        seen.isEarly ||= file.includes('/data/')
        if (file.includes('/locks/') && ++seen.lockReads === 4) prune.abort()
      }
      const pruned = withKey('writer').run(['prune', '-q'], signal)
      await eventually('the prune holds its lock', 60_000, async () => seen.isPruning || undefined)
      assert.equal(await restore(withKey('reader')), 'orders')
      assert.deepEqual([seen.isEarly, prune.signal.aborted], [false, true])
      await pruned
    })

    test('a read-only file system behind SFTP restores', async t => {
      const [home, root] = [mkdtempSync(join(top, 'ssh-')), mkdtempSync(join(top, 'root-'))]
      await using server = await startSftpServer(home, root)
      await save(resticFor({ RESTIC_REPOSITORY: join(root, 'shop') }))
      await shell('mount --bind -o ro "$1" "$1"', root)
      t.after(() => shell('umount -l "$1"', root))
      assert.equal(await restore(resticFor(server.variables('shop'))), 'orders')
    })
  })
