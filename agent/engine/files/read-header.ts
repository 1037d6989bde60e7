import type { TarHeader } from '../../../src/system/tar.ts'

/** A header as tar-stream returns it. Its types omit that `linkname` is null for a link with an empty target. */
export type ReadHeader = Omit<TarHeader, 'linkname'> & { readonly linkname: string | null }
