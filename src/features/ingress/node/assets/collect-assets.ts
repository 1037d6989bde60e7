import type { Socket } from 'node:net'
import { connect as connectTls } from 'node:tls'
import type { HttpRoute } from '../../../../api/swarm/http/http-route.ts'
import { poll } from '../../../../base/async/poll.ts'
import type { Clock } from '../../../../base/clock.ts'
import { ShoalError } from '../../../../base/errors.ts'
import { AssetClient, type Answer } from './asset-client.ts'
import { guessWebRoots, isScriptOrStyle, urlOf, type WebRoot } from './asset-names.ts'
import {
  FILE_BYTES_MAX,
  VERSION_BYTES_MAX,
  VERSION_FILES_MAX,
  type AssetFile,
  type AssetStore,
  type AssetVersion,
} from './asset-store.ts'
import type { FoundFolder } from './find-assets.ts'

/** Each wrong guess of a URL is a 404 in the application's log. */
const WRONG_GUESSES_MAX = 24
const GUESSES_PER_FOLDER_MAX = 8
/** The response headers that are served with a kept file. Others describe one connection, visitor or moment. */
const KEPT_HEADER = new RegExp(
  '^(?:cache-control|vary|content-type|content-security-policy|access-control-.*|cross-origin-.*|' +
    'x-content-type-options|timing-allow-origin|service-worker-allowed)$',
)
const HEADER_BYTES_MAX = 8_192
/** Statuses with which a task says "not now". */
const BUSY = [429, 502, 503, 504]
/** A task that limits its rate of requests is asked again for this long, for each file. */
const BUSY_PATIENCE = { intervalMs: 400, timeoutMs: 4_000 }
/** From RFC 5737. An application may let private addresses in without a login. */
const STRANGER_IP = '192.0.2.1'

type Download = (path: string, bytes: number) => Promise<Buffer | undefined>

/** A port of a task, and the route as whose visitor it is asked. */
export interface AssetSource extends Pick<HttpRoute, 'host' | 'path' | 'port' | 'protocol'> {
  readonly connect: () => Socket
}

/**
 * Requests the found files from their task, as a visitor without a login, and stores those that it hands out. So a
 * file's URL, its headers and its being public are all the task's own word.
 * @param isNamed the label names the folders, so they need no script or style to count
 * @throws if the task does not answer
 */
export async function collectAssets(
  found: readonly FoundFolder[],
  { sources, isNamed }: { readonly sources: readonly AssetSource[]; readonly isNamed: boolean },
  { store, clock }: { readonly store: Pick<AssetStore, 'putFile'>; readonly clock: Clock },
  signal: AbortSignal,
): Promise<{ readonly version: AssetVersion; readonly isComplete: boolean }> {
  const files: AssetFile[] = []
  const room = { files: VERSION_FILES_MAX, bytes: VERSION_BYTES_MAX, isEnough: true }
  for (const source of sources) {
    using client = clientOf(source, signal)
    const download: Download = (path, bytes) => fetchFile(client, path, bytes, clock)
    const located = await locate(found, download, source.path, isNamed)
    // Scripts and styles first, since a page still works without an image.
    const wanted = located.toSorted((a, b) => Number(isScriptOrStyle(b.path)) - Number(isScriptOrStyle(a.path)))
    const fitting = wanted.filter(({ bytes }) => {
      if (bytes > FILE_BYTES_MAX || bytes > room.bytes || room.files === 0) return (room.isEnough = false)
      room.files -= 1
      room.bytes -= bytes
      return true
    })
    await client.forEach(fitting, async ({ path, bytes }) => {
      const content = await download(path, bytes)
      if (content !== undefined) files.push({ port: source.port, path, ...store.putFile(content) })
    })
  }
  const served = new Set(files.map(({ path }) => path.slice(path.lastIndexOf('/') + 1)))
  const names = new Set(found.flatMap(folder => folder.files.map(({ name }) => name)))
  const withheld = [...names].filter(name => !served.has(name)).slice(0, VERSION_FILES_MAX)
  // Sorted, so that the replicas of one version get the same id.
  files.sort((a, b) => a.port - b.port || (a.path < b.path ? -1 : 1))
  return { version: { files, withheld }, isComplete: room.isEnough }
}

function clientOf({ host: pattern, protocol, connect }: AssetSource, signal: AbortSignal): AssetClient {
  const host = pattern.replace('*', 'www')
  const headers = {
    ...{ host, origin: `https://${host}`, 'user-agent': 'shoal-assets', 'accept-encoding': 'identity' },
    ...{ 'x-forwarded-host': host, 'x-forwarded-proto': 'https', 'x-forwarded-port': '443' },
    ...{ 'x-forwarded-for': STRANGER_IP, 'x-real-ip': STRANGER_IP },
  }
  // The task runs on this host, so nobody can stand between.
  const secure = (): Socket => connectTls({ socket: connect(), rejectUnauthorized: false })
  return new AssetClient(protocol === 'https' ? secure : connect, headers, signal)
}

/** Finds each folder's URL by asking for one of its files. Fonts and images follow the scripts that they belong to. */
async function locate(
  found: readonly FoundFolder[],
  download: Download,
  basePath: string,
  isNamed: boolean,
): Promise<readonly { readonly path: string; readonly bytes: number }[]> {
  const hasScripts = ({ files }: FoundFolder): number => Number(files.some(({ name }) => isScriptOrStyle(name)))
  const roots: WebRoot[] = []
  const located = []
  let wrongGuesses = 0
  for (const folder of found.toSorted((a, b) => hasScripts(b) - hasScripts(a))) {
    const sample = folder.files.find(({ name }) => isScriptOrStyle(name)) ?? folder.files[0]
    const mayGuess = folder.root === undefined && (isNamed || hasScripts(folder) === 1)
    const known = [folder.root ?? [], roots].flat()
    const guessed = mayGuess ? guessWebRoots(folder.path, basePath).slice(0, GUESSES_PER_FOLDER_MAX) : []
    const tried = new Set<string>()
    for (const root of [...known, ...guessed]) {
      const url = urlOf(folder.path, root)
      if (sample === undefined || url === undefined || tried.has(url)) continue
      if (!known.includes(root) && wrongGuesses >= WRONG_GUESSES_MAX) break
      tried.add(url)
      if ((await download(`${url}/${sample.name}`, sample.bytes)) === undefined) {
        wrongGuesses += 1
        continue
      }
      if (!roots.includes(root)) roots.push(root)
      located.push(...folder.files.map(({ name, bytes }) => ({ path: `${url}/${name}`, bytes })))
      break
    }
  }
  return located
}

/** A file as it is stored: its headers, an empty line and its content. Undefined if the task does not hand it out. */
async function fetchFile(client: AssetClient, path: string, bytes: number, clock: Clock): Promise<Buffer | undefined> {
  const url = encodeURI(path).replaceAll(/[?#]/g, encodeURIComponent)
  const ask = async (): Promise<Answer | undefined> => {
    const answer = await client.get(url, Math.min(bytes, FILE_BYTES_MAX))
    return BUSY.includes(answer.status) ? undefined : answer
  }
  const answer = await poll(ask, { clock, ...BUSY_PATIENCE })
  if (answer === undefined) throw new ShoalError('unavailable', 'http-proxy-failed', `the task is too busy for ${path}`)
  const { status, body } = answer
  // The size tells the file from a login page, or from the index that a single-page application sends for any path.
  if (status !== 200 || body?.length !== bytes || !isPublic(answer)) return undefined
  const lines = Object.entries(forAnyOrigin(answer.headers)).flatMap(([name, value]) =>
    KEPT_HEADER.test(name) ? `${name}: ${String(value)}\n` : [],
  )
  const head = Buffer.from(`${lines.sort().join('')}\n`, 'latin1')
  return head.length > HEADER_BYTES_MAX ? undefined : Buffer.concat([head, body])
}

/** A copy cannot choose among origins as its task does. The file is public, so every site may load it. */
function forAnyOrigin(headers: Answer['headers']): Answer['headers'] {
  if (!/\borigin\b/i.test(headers.vary ?? '')) return headers
  const { 'access-control-allow-credentials': _, ...others } = headers
  return { ...others, 'access-control-allow-origin': '*' }
}

function isPublic({ headers }: Answer): boolean {
  const isPage = /^text\/html/i.test(headers['content-type'] ?? '')
  return !isPage && !/\b(?:private|no-store)\b/i.test(headers['cache-control'] ?? '')
}
