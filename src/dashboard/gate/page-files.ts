import { existsSync } from 'node:fs'
import { readFile, stat } from 'node:fs/promises'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { join, resolve } from 'node:path'
import { promisify } from 'node:util'
import { gzip } from 'node:zlib'
import { ShoalError } from '../../base/errors.ts'
import { sha256 } from '../../system/sha256.ts'
import { TERMINAL_HEADERS } from './security-headers.ts'

const HTML = 'text/html; charset=utf-8'
const SCRIPT = 'text/javascript; charset=utf-8'
const STYLE = 'text/css; charset=utf-8'
/** Content types of all files that are served. No part of a request's path reaches the file system. */
const FILES: ReadonlyMap<string, string> = new Map([
  ['index.html', HTML],
  ['app.js', SCRIPT],
  ['app.css', STYLE],
  ['terminal.html', HTML],
  ['terminal.js', SCRIPT],
  ['terminal.css', STYLE],
  ['icon.svg', 'image/svg+xml'],
])

interface CachedFile {
  /** Size and modification time. */
  readonly stamp: string
  readonly etag: string
  readonly plain: Buffer
  readonly compressed: Buffer
}

/**
 * Finds the directory of the dashboard's static files, in a checkout or an installed package.
 * @param program path of the running script
 */
export function findPageFolder(program: string): string {
  const root = resolve(program).replace(/[\\/](deploy[\\/]bin|(dist|bundle)[\\/]src[\\/](cli|daemon))[\\/][^\\/]+$/, '')
  const built = join(root, 'dist/dashboard/page')
  return existsSync(built) ? built : join(root, 'bundle/dashboard/page')
}

export function pageFileNames(): readonly string[] {
  return [...FILES.keys()]
}

/** The name of the page's file at a URL path, if there is one. */
export function pageFileAt(path: string): string | undefined {
  const name = path === '/' ? 'index.html' : path.slice(1)
  return FILES.has(name) ? name : undefined
}

/** Serves the page's static files. They hold no cluster data, so they need no authentication. */
export class PageFiles {
  readonly #folder: string
  readonly #loaded = new Map<string, CachedFile>()

  constructor(folder: string) {
    this.#folder = folder
  }

  /** @param name from pageFileAt() @throws ShoalError `dashboard-not-built` (not-found) */
  async send(name: string, { headers }: IncomingMessage, response: ServerResponse): Promise<void> {
    const { etag, plain, compressed } = await this.#load(name)
    const common = {
      ...(name === 'terminal.html' ? TERMINAL_HEADERS : {}),
      ETag: etag,
      'Cache-Control': 'no-cache',
      Vary: 'Accept-Encoding',
    }
    if (headers['if-none-match']?.includes(etag) === true) return void response.writeHead(304, common).end()
    const isCompressed = /\bgzip\b(?!\s*;\s*q=0(\.0*)?\s*(,|$))/i.test(String(headers['accept-encoding'] ?? ''))
    const body = isCompressed ? compressed : plain
    response.writeHead(200, {
      ...common,
      'Content-Type': FILES.get(name),
      'Content-Length': body.length,
      ...(isCompressed ? { 'Content-Encoding': 'gzip' } : {}),
    })
    response.end(body)
  }

  async #load(name: string): Promise<CachedFile> {
    const path = join(this.#folder, name)
    const { size, mtimeMs } = await stat(path).catch((cause: unknown) => {
      const message = `the dashboard's file ${name} is missing: install Shoal again, or run 'npm run build'`
      throw new ShoalError('not-found', 'dashboard-not-built', message, { cause })
    })
    const stamp = `${size} ${mtimeMs}`
    const known = this.#loaded.get(name)
    if (known?.stamp === stamp) return known
    const plain = await readFile(path)
    // Weak, because both encodings share it.
    const etag = `W/"${sha256(plain).toString('base64url').slice(0, 22)}"`
    const loaded = { stamp, etag, plain, compressed: await promisify(gzip)(plain) }
    this.#loaded.set(name, loaded)
    return loaded
  }
}
