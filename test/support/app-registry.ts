import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { gzipSync } from 'node:zlib'
import { sha256Digest } from '../../src/system/sha256.ts'
import { DebianRegistry } from './debian-registry.ts'
import { run, type Lab } from './lab.ts'
import { tarOf } from './tar-of.ts'

const PORT = 5000
const MEDIA = 'application/vnd.oci.image'

/** Debian's registry on a host of the lab, with versions of an application: busybox, and a layer of random bytes. */
export class AppRegistry implements AsyncDisposable {
  readonly #lab: Lab
  readonly #host: number
  readonly #base: Buffer
  readonly #isPrivate: boolean
  readonly #sizes = new Map<string, number>()
  #server: DebianRegistry
  #isUp = true

  private constructor(lab: Lab, host: number, base: Buffer, server: DebianRegistry, isPrivate: boolean) {
    this.#isPrivate = isPrivate
    this.#lab = lab
    this.#host = host
    this.#base = base
    this.#server = server
  }

  /** The flags of daemons that pull from the registry on that host. */
  static flags(host: number): readonly string[] {
    return ['--insecure-registry', `10.99.0.${host}:${PORT}`]
  }

  /** @param isPrivate only for user "user" with password "secret" */
  static async start(lab: Lab, host: number, { isPrivate = false } = {}): Promise<AppRegistry> {
    const tar = join(lab.folder, 'app-base.tar')
    assert.equal((await run('bash', ['deploy/examples/image.sh', tar])).status, 0)
    return new AppRegistry(lab, host, readFileSync(tar), await serve(lab, host, isPrivate), isPrivate)
  }

  /** Writes a version straight into the registry's folder, which is much faster than a push. @returns its name */
  async publish(tag: string, bytes: number, { isCompressed = false } = {}): Promise<string> {
    const own = await tarOf([
      ['data', randomBytes(bytes)],
      ['www/index.html', `${tag}\n`],
    ])
    const layers = [
      this.#store(this.#base, 'layer.v1.tar'),
      isCompressed ? this.#store(gzipSync(own, { level: 1 }), 'layer.v1.tar+gzip') : this.#store(own, 'layer.v1.tar'),
    ]
    const rootfs = { type: 'layers', diff_ids: [this.#base, own].map(tar => sha256Digest(tar)) }
    const architecture = process.arch === 'x64' ? 'amd64' : process.arch
    const file = { architecture, os: 'linux', config: { Cmd: ['sleep', '3600'] }, rootfs }
    const config = this.#store(Buffer.from(JSON.stringify(file)), 'config.v1+json')
    const manifest = { schemaVersion: 2, mediaType: `${MEDIA}.manifest.v1+json`, config, layers }
    const { digest } = this.#store(Buffer.from(JSON.stringify(manifest)), 'manifest.v1+json')
    this.#sizes.set(
      tag,
      layers.reduce((sum, { size }) => sum + size, config.size),
    )
    this.#link(`_manifests/revisions/${digest.replace(':', '/')}`, digest)
    this.#link(`_manifests/tags/${tag}/current`, digest)
    return `10.99.0.${this.#host}:${PORT}/app:${tag}`
  }

  /** The bytes of a version's layers and configuration. */
  sizeOf(tag: string): number {
    return this.#sizes.get(tag) ?? 0
  }

  /** What the registry has delivered so far. */
  sent(): { readonly manifests: number; readonly blobBytes: number } {
    const log = readFileSync(join(this.#server.folder, 'access.log'), 'utf8')
    const gets = [...log.matchAll(/"GET \S+\/(manifests|blobs)\/\S+ HTTP\S+" 20\d (\d+)/g)]
    const blobs = gets.filter(([, kind]) => kind === 'blobs')
    return {
      manifests: gets.length - blobs.length,
      blobBytes: blobs.reduce((sum, [, , bytes]) => sum + Number(bytes), 0),
    }
  }

  async stop(): Promise<void> {
    if (this.#isUp) await this.#server[Symbol.asyncDispose]()
    this.#isUp = false
  }

  async resume(): Promise<void> {
    if (!this.#isUp) this.#server = await serve(this.#lab, this.#host, this.#isPrivate)
    this.#isUp = true
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop()
  }

  #store(bytes: Buffer, type: string): { readonly mediaType: string; readonly digest: string; readonly size: number } {
    const digest = sha256Digest(bytes)
    writeNew(this.#server.blobPath(digest), bytes)
    this.#link(`_layers/${digest.replace(':', '/')}`, digest)
    return { mediaType: `${MEDIA}.${type}`, digest, size: bytes.length }
  }

  #link(path: string, digest: string): void {
    writeNew(join(this.#server.folder, 'data/docker/registry/v2/repositories/app', path, 'link'), digest)
  }
}

function serve(lab: Lab, host: number, auth: boolean): Promise<DebianRegistry> {
  return DebianRegistry.start(lab, host, { address: `10.99.0.${host}`, port: PORT, auth })
}

/** A file that is there may be being served. */
function writeNew(path: string, content: Buffer | string): void {
  if (mkdirSync(dirname(path), { recursive: true }) !== undefined) writeFileSync(path, content)
}
