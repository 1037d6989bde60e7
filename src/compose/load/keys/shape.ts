import type { KeyPath, Place } from '../../model.ts'
import type { Budget } from '../budget.ts'
import type { Tree } from '../yaml/tree.ts'
import type { Places } from './places.ts'

/** Context for reading a file, and the receiver of its errors. */
export interface Reader {
  readonly dialect: 'stack' | 'compose'
  /** Base of relative paths. */
  readonly folder: string
  /** Replaces "~" at the start of a path. */
  readonly home: string | undefined
  readonly places: Places
  readonly budget: Budget
  /** Whether `!reset` and `!override` take effect. False for a single version 3 file. */
  readonly honorsMergeTags: boolean
  fault(place: Place, path: KeyPath, message: string): void
  /**
   * Reports a value that `docker stack deploy` accepts, but the managers refuse or ignore: a warning in the `stack`
   * dialect, an error in the `compose` dialect.
   */
  warnOrFault(place: Place, path: KeyPath, message: string): void
  warn(place: Place, path: KeyPath, message: string): void
  /** Called for content that `docker stack deploy` refuses. The file is then read by the Compose specification. */
  readonly markComposeOnly: () => void
}

/** Defines how a kind of value is read, merged with that of an earlier file, and written. */
export interface Shape<T> {
  /** Undefined when the value is invalid, which was reported, or empty. */
  read(tree: Tree, path: KeyPath, reader: Reader): T | undefined
  /** Default: the later value replaces the earlier one. */
  merge?(earlier: T, later: T, places: Places): T
  /** Default: the value is written unchanged. */
  write?(value: T): unknown
  readonly isComposeOnly?: boolean
  readonly isNullable?: boolean
}

/** Marks a key that `docker stack deploy` refuses. */
export function composeOnly<T>(shape: Shape<T>): Shape<T> {
  return { ...shape, isComposeOnly: true }
}
/** Marks a key that may have no value. */
export function nullable<T>(shape: Shape<T>): Shape<T> {
  return { ...shape, isNullable: true }
}

/** Describes a value for messages. */
export function described(tree: Tree): string {
  if (tree.kind === 'map') return 'a mapping'
  if (tree.kind === 'list') return 'a list'
  if (tree.value === null) return 'nothing'
  return typeof tree.value === 'string' ? `the text "${shortened(tree.value)}"` : shortened(tree.source)
}
function shortened(text: string): string {
  return text.length > 60 ? `${text.slice(0, 60)}…` : text
}
/** Reports an invalid value, unless an error in it was reported already. */
export function refuse(tree: Tree, path: KeyPath, reader: Reader, wanted: string): undefined {
  if (tree.kind !== 'scalar' || tree.isBroken !== true)
    reader.fault(tree.place, path, `${wanted} must stand here, not ${described(tree)}`)
  return undefined
}
