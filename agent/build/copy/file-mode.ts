import { ShoalError } from '../../../src/base/errors.ts'

/** Computes new permissions from the present ones. */
export type FileMode = (mode: number, isFolder: boolean) => number

const SET_UID = 0o4000
const SET_GID = 0o2000
const STICKY = 0o1000
/** Bit offset of each class. */
const SHIFT = { u: 6, g: 3, o: 0 } as const
type Class = keyof typeof SHIFT
const BITS: Readonly<Record<string, number>> = { r: 4, w: 2, x: 1 }

interface Change {
  readonly classes: readonly Class[]
  readonly action: string
  readonly permissions: string
}

/** Reads --chmod: octal ("0755"), or symbolic as in chmod(1) ("u=rwX,go=rX"). @throws `copy-failed` */
export function parseFileMode(text: string): FileMode {
  if (/^[0-7]{1,4}$/.test(text)) return () => Number.parseInt(text, 8)
  const changes = text.split(',').flatMap(clause => {
    const [, names = '', actions] = /^([ugoa]*)((?:[-+=](?:[rwxXst]*|[ugo]))+)$/.exec(clause) ?? []
    if (actions === undefined)
      throw new ShoalError(
        'invalid-argument',
        'copy-failed',
        `invalid chmod parameter: '${text}'. it should be octal between 0 and 07777, or symbolic as in u=rwX,go=rX`,
      )
    const classes = (['u', 'g', 'o'] as const).filter(
      each => names === '' || names.includes('a') || names.includes(each),
    )
    return [...actions.matchAll(/([-+=])([rwxXstugo]*)/g)].map(([, action = '', permissions = '']): Change => ({
      classes,
      action,
      permissions,
    }))
  })
  return (mode, isFolder) => changes.reduce((now, change) => applyChange(now, change, isFolder), mode)
}

function applyChange(mode: number, { classes, action, permissions }: Change, isFolder: boolean): number {
  const given = bitsOf(mode, permissions, isFolder)
  let bits = classes.reduce((sum, each) => sum | (given << SHIFT[each]), 0)
  if (permissions.includes('s')) bits |= (classes.includes('u') ? SET_UID : 0) | (classes.includes('g') ? SET_GID : 0)
  if (permissions.includes('t') && classes.includes('o')) bits |= STICKY
  if (action === '+') return mode | bits
  if (action === '-') return mode & ~bits
  const own = classes.reduce((sum, each) => sum | (7 << SHIFT[each]), 0)
  // As chmod(1): "=" leaves the set-id bits of a folder.
  const special = isFolder ? 0 : (classes.includes('u') ? SET_UID : 0) | (classes.includes('g') ? SET_GID : 0)
  return (mode & ~(own | special | (classes.includes('o') ? STICKY : 0))) | bits
}

/** Permission bits for letters such as "rwX", or copied from another class. */
function bitsOf(mode: number, permissions: string, isFolder: boolean): number {
  if (/^[ugo]$/.test(permissions)) return (mode >> SHIFT[permissions as Class]) & 7
  const searchable = permissions.includes('X') && (isFolder || (mode & 0o111) !== 0) ? 1 : 0
  return [...permissions].reduce((sum, each) => sum | (BITS[each] ?? 0), searchable)
}
