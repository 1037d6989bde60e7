import { readFile, stat } from 'node:fs/promises'
import { posix } from 'node:path'
import { decodeCommented } from '../../../src/base/text/decode-text.ts'
import { badDockerfile } from '../../dockerfile/dockerfile-error.ts'
import { resolveInRoot } from '../../engine/runtime/path-in-root.ts'

/** Limit for a Dockerfile, and for a .dockerignore. */
export const DEFINITION_BYTES_MAX = 1024 * 1024

/**
 * Reads a Dockerfile or a .dockerignore of a context on this host. Symlinks are resolved within `root`.
 * @throws `bad-dockerfile`
 */
export async function readDefinitionFile(root: string, name: string): Promise<Buffer | undefined> {
  const path = await resolveInRoot(root, name)
  const found = await stat(path).catch(() => undefined)
  if (found === undefined || !found.isFile()) return undefined
  checkDefinitionSize(name, found.size)
  return readFile(path)
}

/** @throws `bad-dockerfile` */
export function checkDefinitionSize(name: string, bytes: number): void {
  if (bytes > DEFINITION_BYTES_MAX)
    throw badDockerfile(`${name} has ${bytes} bytes; ${DEFINITION_BYTES_MAX} are allowed`)
}

/** @throws `bad-dockerfile` */
export function definitionText(name: string, bytes: Uint8Array): string {
  const text = decodeCommented(bytes)
  if (typeof text !== 'string') throw badDockerfile(`${name}:${text.line}:${text.column}: ${text.message}`)
  return text
}

/** The patterns of a .dockerignore as clients match them: cleaned paths, from the context's root. */
export function ignorePatterns(text: string): readonly string[] {
  return text.split('\n').flatMap(line => {
    if (line.startsWith('#') || line.trim() === '') return []
    const [, not = '', pattern = ''] = /^(!?)\s*(.*)$/s.exec(line.trim()) ?? []
    // Pass a lone "!" on unchanged: the client rejects it.
    if (pattern === '') return [not]
    const clean = posix
      .normalize(pattern)
      .replace(/(?<=.)\/$/, '')
      .replace(/^\/(?=.)/, '')
    return [`${not}${clean}`]
  })
}
