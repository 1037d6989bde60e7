import { createDecipheriv, createHash } from 'node:crypto'
import { sha256, sha256Hex } from '../../system/sha256.ts'
import { dataKey } from './data-key.ts'
import type { Identities } from './identities.ts'
import {
  leavesOf,
  readDocument,
  SopsFault,
  type SopsDocument,
  type SopsMap,
  type SopsNode,
  type SopsValue,
} from './sops-document.ts'

const ENCRYPTED = /^ENC\[AES256_GCM,data:([^,]*),iv:([^,]+),tag:([^,]+),type:(\w+)\]$/
const TAG_BYTES = 16
const REMEDY = 'restore it, and change it only with "sops edit"'

/**
 * Decrypts sops files in memory. The loader is synchronous but the age library is not, so open() only queues a new
 * file, and run() decrypts the queue and then repeats the work.
 */
export class SopsFiles {
  /** Decrypted values to redact, because a message could quote them. */
  readonly quotable: Set<string>
  readonly #opened = new Map<string, SopsDocument | string>()
  readonly #waiting = new Map<string, Uint8Array>()
  readonly #find: () => Promise<Identities>
  #identities: Promise<Identities> | undefined

  /** @param find called once, and only if a file is encrypted */
  constructor(find: () => Promise<Identities>, quotable = new Set<string>()) {
    this.#find = find
    this.quotable = quotable
  }

  /** Call only inside run(). @returns the decrypted file, or an error message */
  open(bytes: Uint8Array): SopsDocument | string {
    const id = sha256Hex(bytes)
    const opened = this.#opened.get(id)
    if (opened === undefined) this.#waiting.set(id, bytes)
    return opened ?? 'it is not decrypted yet'
  }

  /** @param work must have no side effects, because it may be repeated */
  async run<T>(work: () => T): Promise<T> {
    for (;;) {
      try {
        const result = work()
        if (this.#waiting.size === 0) return result
      } catch (error) {
        if (this.#waiting.size === 0) throw error
      }
      for (const [id, bytes] of this.#waiting) {
        this.#waiting.delete(id)
        this.#opened.set(id, await this.#decrypt(bytes))
      }
    }
  }

  async #decrypt(bytes: Uint8Array): Promise<SopsDocument | string> {
    try {
      const document = readDocument(bytes)
      return decryptDocument(
        document,
        await dataKey(document.metadata, async () => (this.#identities ??= this.#find())),
      )
    } catch (error) {
      if (error instanceof SopsFault) return error.message
      throw error
    }
  }
}

/**
 * Decrypts all values, and checks the MAC over them. Comments are dropped.
 * @throws SopsFault
 */
function decryptDocument(document: SopsDocument, key: Uint8Array): SopsDocument {
  const trees = document.trees.map(tree => decryptMap(tree, [], key))
  const { metadata } = document
  const isPartial = metadata.get('mac_only_encrypted')?.toLowerCase() === 'true'
  const hash = createHash('sha512')
  if (isPartial) hash.update(sha256('sops'))
  for (const [, { bytes, wasEncrypted }] of trees.flatMap(tree => leavesOf(tree)))
    if (wasEncrypted === true || !isPartial) hash.update(bytes)
  const mac = decryptText(metadata.get('mac') ?? '', metadata.get('lastmodified') ?? '', key)
  if (mac?.bytes.toString() !== hash.digest('hex').toUpperCase())
    throw new SopsFault(`its MAC does not match, so it was changed without sops, as by an editor or a merge; ${REMEDY}`)
  return { ...document, trees }
}

function decryptMap({ entries }: SopsMap, path: readonly string[], key: Uint8Array): SopsMap {
  return { entries: entries.map(([name, value]) => [name, decryptNode(value, [...path, name], key)]) }
}

/**
 * Detects encrypted values by their prefix, because the rules in the metadata are not authenticated.
 * @param path the keys above the value, without list indexes; used as the additional authenticated data
 */
function decryptNode(node: SopsNode, path: readonly string[], key: Uint8Array): SopsNode {
  if ('entries' in node) return decryptMap(node, path, key)
  if ('items' in node) {
    const items = node.items.map(item => decryptNode(item, path, key))
    return { items: items.filter(item => !('type' in item && item.type === 'comment')) }
  }
  const text = node.bytes.toString()
  if (!text.startsWith('ENC[AES256_GCM,')) return node
  const value = decryptText(text, `${path.join(':')}:`, key)
  if (value === undefined)
    throw new SopsFault(`the value of ${path.join('.')} is damaged, or was renamed or copied without sops; ${REMEDY}`)
  return value
}

function decryptText(text: string, additionalData: string, key: Uint8Array): SopsValue | undefined {
  const [, data = '', iv = '', tag = '', type] = ENCRYPTED.exec(text) ?? []
  if (type === undefined) return undefined
  try {
    const cipher = createDecipheriv('aes-256-gcm', key, Buffer.from(iv, 'base64'), { authTagLength: TAG_BYTES })
    cipher.setAAD(Buffer.from(additionalData)).setAuthTag(Buffer.from(tag, 'base64'))
    return { type, bytes: Buffer.concat([cipher.update(data, 'base64'), cipher.final()]), wasEncrypted: true }
  } catch {
    return undefined
  }
}
