import type { TarMember } from '../../../engine/files/tar-header.ts'

/** The file type bits of Go's os.FileMode, which clients use on the wire. */
const TYPES: readonly (readonly [bits: number, type: TarMember['type']])[] = [
  [0x80000000, 'directory'],
  [0x08000000, 'symlink'],
  [0x02000000, 'fifo'],
  [0x04200000, 'character'],
  [0x04000000, 'block'],
]
const SPECIAL: readonly (readonly [goBit: number, unixBit: number])[] = [
  [1 << 23, 0o4000],
  [1 << 22, 0o2000],
  [1 << 20, 0o1000],
]
const TYPE_BITS = 0x8f280000

export type FileType = Exclude<TarMember['type'], 'link' | 'extended'>

export function isRegularMode(mode: number): boolean {
  return (mode & TYPE_BITS) === 0
}

/** Undefined for sockets and the like. */
export function typeOfMode(mode: number): FileType | undefined {
  if (isRegularMode(mode)) return 'file'
  return TYPES.find(([bits]) => (mode & bits) >>> 0 === bits)?.[1] as FileType | undefined
}

/** Permissions, with set-user-id, set-group-id and sticky. */
export function permissionsOfMode(mode: number): number {
  return SPECIAL.reduce((sum, [goBit, unixBit]) => sum | ((mode & goBit) === 0 ? 0 : unixBit), mode & 0o777)
}

export function goMode(type: FileType, permissions: number): number {
  const [typeBits = 0] = TYPES.find(([, name]) => name === type) ?? []
  const special = SPECIAL.reduce((sum, [goBit, unixBit]) => sum | ((permissions & unixBit) === 0 ? 0 : goBit), 0)
  return (typeBits | special | (permissions & 0o777)) >>> 0
}
