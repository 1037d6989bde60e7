import { goMode } from '../../agent/build/buildkit/session/go-file-mode.ts'
import { comparePaths, isBelow } from '../../agent/build/contexts/listed-file.ts'
import { encode, type Draft } from '../../src/api/codec/codec.ts'
import type { ClientFile, FolderSender } from '../../src/api/engine/client-folders.ts'

/** A file of a client. Its listed size is that of the text, unless it has one. */
export type FakeFile = Draft<ClientFile> & { readonly text?: string }
export type FakeFolder = Readonly<Record<string, FakeFile>>

export const DIRECTORY: FakeFile = { mode: goMode('directory', 0o755) }
export const symlinkTo = (linkName: string): FakeFile => ({ mode: goMode('symlink', 0o777), linkName })

/**
 * A client without a connection. Patterns are plain paths, and `paths` are not looked at.
 * @param options.sent gets the paths whose contents are asked for
 * @param options.isSorted false to list the files as they are given
 */
export function senderOf(
  folder: FakeFolder,
  { sent = [], isSorted = true }: { readonly sent?: string[]; readonly isSorted?: boolean } = {},
): FolderSender {
  const isIn = (path: string, above: string): boolean => path === above || isBelow(path, above)
  return ({ includes, excludes }, onListed) => {
    const files = Object.entries(folder)
      .filter(([path]) => includes.length === 0 || includes.some(each => isIn(path, each) || isBelow(each, path)))
      .filter(([path]) => !excludes.some(each => isIn(path, each)))
    if (isSorted) files.sort(([a], [b]) => comparePaths(a, b))
    for (const [path, file] of files)
      onListed(encode('FilePacket', { stat: { path, mode: 0o644, size: file.text?.length ?? 0, ...file } }))
    return {
      listed: Promise.resolve(),
      requestContents: (id, bytesMax) => {
        const [path = '', { text = '' } = {}] = files[id] ?? []
        sent.push(path)
        const bytes = Buffer.from(text).subarray(0, bytesMax)
        const pieces = bytes.length === 0 ? [] : [[bytes]]
        return { whole: async () => bytes, next: async () => pieces.pop() }
      },
      [Symbol.dispose]: () => undefined,
    }
  }
}
