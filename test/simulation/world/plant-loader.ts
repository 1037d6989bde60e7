/** Hooks of Node's module loader that put a planted bug into the compiled product. */
import type { InitializeHook, LoadHook } from 'node:module'
import type { Edit } from './feature.ts'

let edits: readonly Edit[] = []

export const initialize: InitializeHook<readonly Edit[]> = data => {
  edits = data
}

export const load: LoadHook = async (url, context, nextLoad) => {
  const loaded = await nextLoad(url, context)
  const own = edits.filter(({ file }) => url.endsWith(`/dist/${file.replace(/\.ts$/, '.js')}`))
  if (own.length === 0) return loaded
  const source = own.reduce(
    (text, { file, from, to }) => {
      const parts = text.split(from)
      if (parts.length !== 2)
        throw new Error(`${file} has "${from}" ${parts.length - 1} times, and a plant needs it once`)
      return parts.join(to)
    },
    Buffer.from(loaded.source as Uint8Array).toString(),
  )
  return { ...loaded, source }
}
