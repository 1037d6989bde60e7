import { withoutPassword } from '../../../src/base/text/parse-values.ts'
import type { BuildRequest } from '../../../src/api/engine/build-request.ts'
import { sha256Hex } from '../../../src/system/sha256.ts'
import type { BuildSession } from '../build-session.ts'
import { secretLine } from '../git-authorization.ts'
import { sourceFailed, type Copy } from './copy-failed.ts'
import { TAKES_ALL } from './copy-filter.ts'
import type { CopySource } from './copy-source.ts'
import { percentDecoded } from './download.ts'
import type { DownloadedFile } from './kept-downloads.ts'
import { safeName, UNNAMED } from './local-sources.ts'

export interface DownloadAddress {
  /** The URL as written in the Dockerfile, which determines the file's name. */
  readonly written: string
  readonly url: string
  /** "sha256:…" */
  readonly checksum: string | undefined
}

/** The file of a URL. It has mode 600, and the server's Last-Modified as its time. */
export async function downloadSource(
  { written, url, checksum }: DownloadAddress,
  copy: Copy,
  { downloads, request, signal, parts: { registry: web } }: BuildSession,
  hold: (held: AsyncDisposable) => void,
): Promise<CopySource> {
  const { downloadsAnew } = copy.dialect
  const wanted = checksum?.replace(/^sha256:/, '')
  const fetch = async (): Promise<DownloadedFile> => {
    const authorization = (): Promise<string | undefined> => authorizationFor(url, request.readSecret)
    const file = await downloads.get({ url, digest: wanted, authorization, usesCache: !downloadsAnew, web, signal })
    hold(file)
    if (wanted === undefined || wanted === file.digest) return file
    const shown = withoutPassword(url)
    throw sourceFailed(copy, `digest mismatch for ${shown}: sha256:${file.digest} (expected: sha256:${wanted})`)
  }
  const eagerDownload = wanted === undefined || downloadsAnew ? await fetch() : undefined
  const path = percentDecoded(/^[^/]*\/\/[^/?#]*([^?#]*)/.exec(written)?.[1] ?? '')
  const usesServerName = downloadsAnew && (path === '' || path.endsWith('/'))
  const name = safeName(usesServerName ? (eagerDownload?.suggestedName ?? '') : path)
  const unpacks = copy.unpack === true
  if (usesServerName && name === UNNAMED && copy.destination.endsWith('/') && !unpacks)
    throw sourceFailed(copy, `cannot determine filename for source ${withoutPassword(written)}`)
  return {
    checksum: sha256Hex(JSON.stringify(['download', name, eagerDownload?.digest ?? wanted])),
    count: 1,
    isDirectory: false,
    fitsTar: true,
    async *items() {
      yield { path: (eagerDownload ?? (await fetch())).path, name, isDirectory: false, unpacks, filter: TAKES_ALL }
    },
  }
}

/**
 * The Authorization header for a download, from the client's secret `HTTP_AUTH_TOKEN_<hostname>`, or else
 * `HTTP_AUTH_HEADER_<hostname>`.
 */
async function authorizationFor(url: string, readSecret: BuildRequest['readSecret']): Promise<string | undefined> {
  const host = new URL(url).hostname.replace(/^\[|\]$/g, '')
  const token = secretLine(await readSecret?.(`HTTP_AUTH_TOKEN_${host}`))
  return token === '' ? secretLine(await readSecret?.(`HTTP_AUTH_HEADER_${host}`)) || undefined : `Bearer ${token}`
}
