import { createPublicKey, verify } from 'node:crypto'
import { messageOf } from '../../base/errors.ts'
import type { Family } from '../../base/host-needs.ts'
import { VERSION } from '../../base/version.ts'
import { variable } from '../../client/environment.ts'
import { fetchFile } from '../../system/outgoing-http.ts'
import { sha256Hex } from '../../system/sha256.ts'
import { machineProblem, type MachineDeps } from '../machine-deps.ts'
import { RELEASE_SITE, type ReleaseKey, type ReleaseSite } from './release-site.ts'

const FILE_BYTES_MAX = 256 * 2 ** 20
const MIRROR_VARIABLE = 'SHOAL_RELEASE_URL'

const RPM_CPUS: Readonly<Record<string, string>> = { amd64: 'x86_64', arm64: 'aarch64' }

/**
 * The first byte of an OpenPGP signature packet, in the old and the new packet format. A two-byte length field is
 * expected after it.
 */
const PACKET_TAGS = [0x89, 0xc2]
const HEAD_BYTES = 3
/** The expected start of a signature: version 4, binary document, RSA, SHA-256. */
const SIGNATURE_KIND = Buffer.from([4, 0, 1, 8])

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
  static forThisBuild({ environment, signal }: Pick<MachineDeps, 'environment' | 'signal'>): Release | undefined {
    const mirror = variable(environment, MIRROR_VARIABLE)?.replace(/\/+$/, '')
    if (RELEASE_SITE !== undefined) return new Release({ ...RELEASE_SITE, url: mirror ?? RELEASE_SITE.url }, signal)
    if (mirror === undefined) return undefined
    throw machineProblem(
      `${MIRROR_VARIABLE} is set, but this build is no release and has no key to check downloads. Unset it`,
    )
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
      return await readBody(await fetchFile(url, this.#signal))
    } catch (error) {
      this.#signal.throwIfAborted()
      throw machineProblem(
        `cannot download ${url}: ${messageOf((error as Error).cause ?? error)}. ` +
          `Name a mirror in ${MIRROR_VARIABLE}, or the package itself`,
      )
    }
  }
}

async function readBody({ ok, status, body }: Response): Promise<Buffer> {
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

/** The file name of this version's package, as `npm run package` and releases name it. */
export function packageName(family: Family, architecture: string): string {
  return family === 'apt'
    ? `shoal_${VERSION}_${architecture}.deb`
    : `shoal-${VERSION}-1.${RPM_CPUS[architecture] ?? architecture}.rpm`
}

/** Whether a package fits, by its file name. A name without an architecture matches every architecture. */
export function isPackageFor(name: string, family: Family, architecture: string): boolean {
  const named = /[_.](amd64|arm64|x86_64|aarch64)\b/.exec(name)?.[1] ?? architecture
  return name.endsWith('.rpm') === (family === 'dnf') && [architecture, RPM_CPUS[architecture]].includes(named)
}

/**
 * Whether `packet` is this key's detached OpenPGP signature of `data` (RFC 4880, 5.2.3). It reads only the form that
 * a release has, so that neither gpg nor a whole OpenPGP library is needed.
 */
export function isSignedBy(key: ReleaseKey, data: Buffer, packet: Buffer): boolean {
  const body = packet.subarray(HEAD_BYTES)
  if (!PACKET_TAGS.includes(packet[0] ?? 0) || !body.subarray(0, SIGNATURE_KIND.length).equals(SIGNATURE_KIND))
    return false
  const afterField = (at: number): number => (at + 2 > body.length ? body.length : at + 2 + body.readUInt16BE(at))
  const hashed = body.subarray(0, afterField(SIGNATURE_KIND.length))
  const trailer = Buffer.from([4, 0xff, 0, 0, 0, 0])
  trailer.writeUInt32BE(hashed.length, 2)
  // The RSA signature value follows the unhashed subpackets, two bytes of the hash, and its own two-byte length in
  // bits.
  const number = body.subarray(afterField(hashed.length) + 4)
  // OpenPGP drops the leading zeros of a signature, and gpg prints one before the modulus.
  const modulus = Buffer.from(key.n.replace(/^(00)+/, ''), 'hex')
  const signature = Buffer.concat([Buffer.alloc(Math.max(0, modulus.length - number.length)), number])
  const jwk = { kty: 'RSA', n: modulus.toString('base64url'), e: Buffer.from(key.e, 'hex').toString('base64url') }
  const publicKey = createPublicKey({ key: jwk, format: 'jwk' })
  return verify('sha256', Buffer.concat([data, hashed, trailer]), publicKey, signature)
}
