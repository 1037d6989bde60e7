import { copyFailed } from './copy-failed.ts'

/** A parsed --chmod value. */
export interface FileMode {
  /** Computes new permissions from the present ones. */
  readonly apply: (mode: number, isFolder: boolean) => number
  /**
   * The mode if it was given in octal. Undefined for a symbolic mode, which does not apply to destination directories
   * that COPY creates.
   */
  readonly octal: number | undefined
}

const STICKY = 0o1000
/** The bits of each class, with its set-id bit. */
const CLASSES: Readonly<Record<string, number>> = { u: 0o4700, g: 0o2070, o: 0o7, a: 0o6777 }
const BITS: Readonly<Record<string, number>> = { r: 0o444, w: 0o222, x: 0o111, s: 0o6000 }
const SHIFTS: Readonly<Record<string, number>> = { u: 6, g: 3, o: 0 }

interface Change {
  /** The mode bits that this change may affect. */
  readonly mask: number
  readonly action: string
  readonly permissions: string
}

/** Reads --chmod: octal ("0755"), or symbolic as in BSD's chmod(1) ("u=rwX,go=rX"). @throws `copy-failed` */
export function parseFileMode(text: string): FileMode {
  if (/^0*[0-7]{1,4}$/.test(text)) {
    const octal = Number.parseInt(text, 8)
    return { apply: () => octal, octal }
  }
  const changes = text.split(',').flatMap(clause => {
    const [, names = '', actions] = /^([ugoa]*)((?:[-+=](?:[rwxXst]*|[ugo]))+)$/.exec(clause) ?? []
    if (actions === undefined)
      throw copyFailed(
        `invalid chmod parameter: '${text}'. it should be octal string and between 0 and 07777, or symbolic as in ` +
          'u=rwX,go=rX',
      )
    const mask = [...(names || 'a')].reduce((sum, name) => sum | (CLASSES[name] ?? 0), 0)
    return [...actions.matchAll(/([-+=])([rwxXstugo]*)/g)].map(([, action = '', permissions = '']): Change => ({
      mask,
      action,
      permissions,
    }))
  })
  return {
    apply: (mode, isFolder) =>
      changes.reduce((now, change) => applyChange(now, change, isFolder || (mode & 0o111) !== 0), mode),
    octal: undefined,
  }
}

/** @param isExecutable whether "X" applies, judged by the file's mode before any change */
function applyChange(mode: number, { mask, action, permissions }: Change, isExecutable: boolean): number {
  const shift = SHIFTS[permissions]
  if (shift !== undefined) return withBits(mode, action, mask & 0o777, ((mode >> shift) & 7) * 0o111)
  const letters = permissions.replaceAll('X', isExecutable || action === '-' ? 'x' : '')
  // "o+t" does nothing.
  const sticky = letters.includes('t') && mask > 0o7 ? STICKY : 0
  const bits = [...letters].reduce((sum, letter) => sum | (BITS[letter] ?? 0), sticky)
  return withBits(mode, action, mask | sticky, bits)
}

function withBits(mode: number, action: string, mask: number, bits: number): number {
  if (action === '-') return mode & ~(bits & mask)
  return (action === '=' ? mode & ~mask : mode) | (bits & mask)
}
