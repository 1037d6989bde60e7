import { messageOf } from '../../base/errors.ts'
import { VERSION } from '../../base/version.ts'
import { variable } from '../../client/environment.ts'
import { fetchFile } from '../../system/outgoing-http.ts'
import { sha256Hex } from '../../system/sha256.ts'
import { machineProblem, type MachineDeps } from '../machine-parts.ts'
import { RELEASE_SITE, type ReleaseSite } from './release-site.ts'
import { isSignedBy } from './signature.ts'

const FILE_BYTES_MAX = 256 * 2 ** 20
const MIRROR = 'SHOAL_RELEASE_URL'

/** The published files of this version. Their checksums must be signed by the built-in key, so any mirror will do. */
export class Release {
  readonly #site: ReleaseSite
  readonly #signal: AbortSignal
  #checksums: Promise<ReadonlyMap<string, string>> | undefined

  constructor(site: ReleaseSite, signal: AbortSignal) {
    this.#site = site
    this.#signal = signal
  }

  /**
   * @returns undefined for a build that is no release
   * @throws ShoalError `machine-problems` if such a build is given a mirror
   */
  static own({ environment, signal }: Pick<MachineDeps, 'environment' | 'signal'>): Release | undefined {
    const mirror = variable(environment, MIRROR)?.replace(/\/+$/, '')
    if (RELEASE_SITE !== undefined) return new Release({ ...RELEASE_SITE, url: mirror ?? RELEASE_SITE.url }, signal)
    if (mirror === undefined) return undefined
    throw machineProblem(`${MIRROR} is set, but this build is no release and has no key to check downloads. Unset it`)
  }

  urlOf(name: string): string {
    return `${this.#site.url}/v${VERSION}/${name}`
  }

  /** SHA-256 by file name. @throws ShoalError `machine-problems` */
  async checksums(): Promise<ReadonlyMap<string, string>> {
    return (this.#checksums ??= this.#readChecksums())
  }

  /** @returns undefined if the release has no such file. @throws ShoalError `machine-problems` */
  async download(name: string): Promise<Buffer | undefined> {
    const checksum = (await this.checksums()).get(name)
    if (checksum === undefined) return undefined
    const data = await this.#get(name)
    if (sha256Hex(data) !== checksum) throw untrusted(`${this.urlOf(name)} does not have the release's checksum`)
    return data
  }

  async #readChecksums(): Promise<ReadonlyMap<string, string>> {
    const [list, signature] = [await this.#get('SHA256SUMS'), await this.#get('SHA256SUMS.sig')]
    if (!isSignedBy(this.#site.key, list, signature))
      throw untrusted(`${this.urlOf('SHA256SUMS')} is not signed by the release's key`)
    const lines = list.toString().matchAll(/^([0-9a-f]{64}) {2}(.+)$/gm)
    return new Map([...lines].map(([, checksum = '', name = '']) => [name, checksum]))
  }

  async #get(name: string): Promise<Buffer> {
    const url = this.urlOf(name)
    try {
      return await readFile(await fetchFile(url, this.#signal))
    } catch (error) {
      this.#signal.throwIfAborted()
      throw machineProblem(
        `cannot download ${url}: ${messageOf((error as Error).cause ?? error)}. ` +
          `Name a mirror in ${MIRROR}, or the package itself`,
      )
    }
  }
}

async function readFile({ ok, status, body }: Response): Promise<Buffer> {
  if (!ok) {
    await body?.cancel()
    throw new Error(`HTTP ${status}`)
  }
  const chunks: Uint8Array[] = []
  let bytes = 0
  for await (const chunk of (body ?? []) as AsyncIterable<Uint8Array>) {
    bytes += chunk.length
    if (bytes > FILE_BYTES_MAX) throw new Error(`it has more than ${FILE_BYTES_MAX / 2 ** 20} MiB`)
    chunks.push(chunk)
  }
  return Buffer.concat(chunks)
}

function untrusted(what: string): Error {
  return machineProblem(`${what}: it is damaged or was replaced, and is not used. Try again, or another mirror`)
}
