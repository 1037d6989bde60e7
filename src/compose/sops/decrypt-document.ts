import { createDecipheriv, createHash } from 'node:crypto'
import { sha256 } from '../../system/sha256.ts'
import { leavesOf, SopsFault, type SopsDocument, type SopsMap, type SopsNode, type SopsValue } from './sops-document.ts'

const ENCRYPTED = /^ENC\[AES256_GCM,data:([^,]*),iv:([^,]+),tag:([^,]+),type:(\w+)\]$/
const TAG_BYTES = 16
const REMEDY = 'restore it, and change it only with "sops edit"'

/**
 * Decrypts all values, and checks the MAC over them. Comments are dropped.
 * @throws SopsFault
 */
export function decryptDocument(document: SopsDocument, key: Uint8Array): SopsDocument {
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
