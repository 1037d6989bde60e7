import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { messageOf, ShoalError } from '../base/errors.ts'

/** A named endpoint of a daemon, as the docker CLI stores it. */
export interface StoredContext {
  readonly Name: string
  readonly Metadata: Readonly<Record<string, unknown>> & { readonly Description?: string }
  readonly Endpoints: Readonly<Record<string, DockerEndpoint>>
}
export interface DockerEndpoint {
  readonly Host?: string
  readonly SkipTLSVerify: boolean
}
/** File contents by name: ca.pem, cert.pem, key.pem. */
export type TlsFiles = Readonly<Record<string, Buffer>>

/** The built-in context, which is not stored: -H, the environment or the default socket selects the daemon. */
export const DEFAULT_CONTEXT = 'default'
const NAME = /^[a-zA-Z0-9][a-zA-Z0-9_.+-]+$/

/**
 * The user's contexts, in the docker CLI's format: `contexts/meta/ID/meta.json`, and certificates in
 * `contexts/tls/ID/docker/`. Both CLIs share them.
 */
export class ContextStore {
  readonly #meta: string
  readonly #tls: string

  /** @param folder the directory of config.json */
  constructor(folder: string) {
    this.#meta = join(folder, 'contexts/meta')
    this.#tls = join(folder, 'contexts/tls')
  }

  /** Sorted by name. @throws ShoalError `bad-cli-config` */
  list(): readonly StoredContext[] {
    if (!existsSync(this.#meta)) return []
    return readdirSync(this.#meta)
      .flatMap(id => readMeta(join(this.#meta, id, 'meta.json')) ?? [])
      .sort((one, other) => (one.Name < other.Name ? -1 : 1))
  }

  async find(name: string): Promise<StoredContext | undefined> {
    return readMeta(join((await this.pathsOf(name)).MetadataPath, 'meta.json'))
  }

  /** @throws ShoalError `no-such-context` */
  async get(name: string): Promise<StoredContext> {
    const found = await this.find(name)
    if (found !== undefined) return found
    throw new ShoalError(
      'not-found',
      'no-such-context',
      `context "${name}" not found in ${this.#meta}; 'context ls' lists those that are there`,
    )
  }

  /** The TLS files of a context; empty for most. */
  async tlsOf(name: string): Promise<TlsFiles> {
    const folder = join((await this.pathsOf(name)).TLSPath, 'docker')
    if (!existsSync(folder)) return {}
    return Object.fromEntries(readdirSync(folder).map(file => [file, readFileSync(join(folder, file))]))
  }

  /** Directories are named by the hash of the context's name. */
  async pathsOf(name: string): Promise<{ readonly MetadataPath: string; readonly TLSPath: string }> {
    const { sha256Hex } = await import('../system/sha256.ts')
    const id = sha256Hex(name)
    return { MetadataPath: join(this.#meta, id), TLSPath: join(this.#tls, id) }
  }

  /** Replaces a context of the same name. @throws ShoalError `bad-context-name` */
  async save(context: StoredContext, tls: TlsFiles): Promise<void> {
    checkContextName(context.Name)
    const { MetadataPath, TLSPath } = await this.pathsOf(context.Name)
    rmSync(TLSPath, { recursive: true, force: true })
    if (Object.keys(tls).length > 0) {
      mkdirSync(join(TLSPath, 'docker'), { recursive: true, mode: 0o700 })
      for (const [file, data] of Object.entries(tls))
        writeFileSync(join(TLSPath, 'docker', file), data, { mode: 0o600 })
    }
    mkdirSync(MetadataPath, { recursive: true })
    writeFileSync(join(MetadataPath, 'meta.json'), JSON.stringify(context), { mode: 0o644 })
  }

  async remove(name: string): Promise<void> {
    for (const place of Object.values(await this.pathsOf(name))) rmSync(place, { recursive: true, force: true })
  }
}

function readMeta(file: string): StoredContext | undefined {
  if (!existsSync(file)) return undefined
  try {
    const stored = JSON.parse(readFileSync(file, 'utf8')) as StoredContext
    // Other tools may write a context without metadata.
    return { ...stored, Metadata: { ...stored.Metadata } }
  } catch (cause) {
    const message = `${file} is damaged: ${messageOf(cause)}; remove its folder and make the context anew`
    throw new ShoalError('failed-precondition', 'bad-cli-config', message, { cause })
  }
}

/** @throws ShoalError `bad-context-name` */
export function checkContextName(name: string): void {
  if (name === DEFAULT_CONTEXT)
    throw new ShoalError('invalid-argument', 'bad-context-name', '"default" is a reserved context name; take another')
  if (!NAME.test(name))
    throw new ShoalError(
      'invalid-argument',
      'bad-context-name',
      `context name "${name}" is invalid: use two or more letters, digits and _ . + -, with a letter or digit first`,
    )
}
