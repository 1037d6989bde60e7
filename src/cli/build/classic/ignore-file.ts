import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import ignore from '@balena/dockerignore'
import { decodeCommented } from '../../../base/text/decode-text.ts'
import { ShoalError } from '../../../base/errors.ts'

/** The rules of a .dockerignore file. Paths are relative to the context, with slashes. */
export interface IgnoreFile {
  isIgnored(path: string): boolean
  /** No rule re-includes a file below an ignored directory, so these directories need not be read. */
  readonly prunes: boolean
}

/**
 * Reads `<Dockerfile>.dockerignore`, else `.dockerignore`. The Dockerfile and the ignore file itself are always sent.
 * @param dockerfile path relative to the context; undefined when it is not in it
 * @throws ShoalError `bad-context` for a file that is not text
 */
export async function readIgnoreFile(root: string, dockerfile: string | undefined): Promise<IgnoreFile> {
  const own = dockerfile === undefined ? undefined : await textOf(join(root, `${dockerfile}.dockerignore`))
  const text = own ?? (await textOf(join(root, '.dockerignore')))
  if (text === undefined) return { isIgnored: () => false, prunes: true }
  const rules = ignore.default({ ignorecase: false }).add(text)
  const needed = new Set(['.dockerignore', ...(dockerfile === undefined ? [] : [dockerfile])])
  // The daemon removes these two from the context again, if the rules exclude them.
  const neededBelow = [...needed].flatMap(path =>
    path
      .split('/')
      .slice(0, -1)
      .map((_part, at, parts) => parts.slice(0, at + 1).join('/')),
  )
  return {
    isIgnored: path => !needed.has(path) && !neededBelow.includes(path) && rules.ignores(path),
    prunes: !/^\s*!/m.test(text),
  }
}

async function textOf(path: string): Promise<string | undefined> {
  const bytes = await readFile(path).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return undefined
    throw error
  })
  const text = bytes === undefined ? undefined : decodeCommented(bytes)
  if (typeof text !== 'object') return text
  // With a guessed encoding, files could be sent that the rules exclude.
  const message = `${path}:${text.line}:${text.column}: ${text.message}`
  throw new ShoalError('invalid-argument', 'bad-context', message)
}
