import { chmod, writeFile } from 'node:fs/promises'
import { join, posix } from 'node:path'
import { sha256Hex } from '../../../src/system/sha256.ts'
import type { CopyInstruction } from '../../dockerfile/instruction.ts'
import type { BuildSession } from '../build-session.ts'
import type { Copy } from './copy-failed.ts'
import { TAKES_ALL } from './copy-filter.ts'
import type { CopySource, SourceSummary } from './copy-source.ts'
import { findItems } from './find-items.ts'
import type { SourceTree } from './source-tree.ts'

/** A path in the context, a stage or an image. @throws `copy-failed` */
export async function pathSource(source: string, tree: SourceTree, copy: Copy): Promise<CopySource> {
  const memoKey = ['copy', source, copy.parents, copy.exclude, copy.dialect.checksCopySources, copy.from === undefined]
  const text = await tree.remember(memoKey, async root => {
    const checksum = await tree.newChecksum()
    let count = 0
    let isDirectory = false
    for await (const item of findItems(source, root, copy)) {
      await checksum.add(item.path, item.isDirectory ? '' : item.name, item.filter)
      isDirectory = item.isDirectory
      count++
    }
    const summary: SourceSummary = { checksum: checksum.digest(), count, isDirectory, fitsTar: checksum.fitsTar }
    return JSON.stringify(summary)
  })
  return {
    ...(JSON.parse(text) as SourceSummary),
    async *items() {
      yield* findItems(source, await tree.root(), copy)
    },
  }
}

/** A here-document: a file that is named after its delimiter. */
export function heredocSource(
  { name, content }: CopyInstruction['heredocs'][number],
  session: BuildSession,
): CopySource {
  return {
    checksum: sha256Hex(JSON.stringify(['document', name, content])),
    count: 1,
    isDirectory: false,
    fitsTar: true,
    async *items() {
      const path = join(session.scratch, `document-${session.next()}`)
      await writeFile(path, content)
      await chmod(path, 0o644)
      yield { path, name: safeName(name), isDirectory: false, unpacks: false, filter: TAKES_ALL }
    },
  }
}

/** A path's base name, or UNNAMED if that is empty, "." or "..", or contains a NUL. */
export function safeName(path: string): string {
  const name = posix.basename(path)
  return /^\.{0,2}$|\0/.test(name) ? UNNAMED : name
}

/** The file name for a source whose path gives no usable one. */
export const UNNAMED = '__unnamed__'
