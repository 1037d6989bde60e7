import { ShoalError } from '../../base/errors.ts'
import type { KeyPath, Place, UnsetVariable } from '../model.ts'
import { pathText } from './yaml/tree.ts'

const REPORTED_MAX = 20
/** Further errors and warnings are only counted. */
const KEPT_MAX = 1_000
/** Long keys are truncated, because a key is repeated in the message for every value below it. */
const KEY_SHOWN_MAX = 200

/** Redacts decrypted values from an error's key path and message. */
type Conceal = (path: KeyPath, message: string) => readonly [path: KeyPath, message: string]

/** Collects the errors of all files, so that they are reported together before anything is changed. */
export class Faults {
  /** Error lines, deduplicated by position and message, because a YAML alias repeats its error at each use. */
  readonly #faults = new Map<string, string>()
  readonly #warnings = new Map<string, string>()
  readonly #unsetVariables: UnsetVariable[] = []
  readonly #dropped = { faults: 0, warnings: 0 }
  readonly #conceal: Conceal

  constructor(conceal: Conceal = (path, message) => [path, message]) {
    this.#conceal = conceal
  }

  add(place: Place | undefined, path: KeyPath, message: string): void {
    if (this.#faults.size < KEPT_MAX) addOnce(this.#faults, place, ...this.#conceal(path, message))
    else this.#dropped.faults++
  }
  /** An error whose message has its position already. */
  addLine(line: string): void {
    this.add(undefined, [], line)
  }
  warn(place: Place | undefined, path: KeyPath, message: string): void {
    if (this.#warnings.size < KEPT_MAX) addOnce(this.#warnings, place, ...this.#conceal(path, message))
    else this.#dropped.warnings++
  }
  /** Warns of a variable that is not set and has no default. */
  warnUnset(place: Place | undefined, path: KeyPath, message: string, usedIn: UnsetVariable['usedIn']): void {
    const before = this.#warnings.size
    this.warn(place, path, message)
    if (this.#warnings.size > before)
      this.#unsetVariables.push({ warning: lineOf(place, ...this.#conceal(path, message)), usedIn })
  }
  get unsetVariables(): readonly UnsetVariable[] {
    return this.#unsetVariables
  }
  get count(): number {
    return this.#faults.size + this.#dropped.faults
  }
  get warnings(): readonly string[] {
    const { warnings: rest } = this.#dropped
    return [...this.#warnings.values(), ...(rest > 0 ? [`and ${rest} more warnings`] : [])]
  }
  /** @throws ShoalError `bad-stack-file` with the first errors, one per line */
  throwAny(): void {
    const [first, ...others] = this.#faults.values()
    if (first === undefined) return
    const rest = this.count - REPORTED_MAX
    const message =
      others.length === 0
        ? first
        : [
            `${this.count} faults in the stack files:`,
            ...[...this.#faults.values()].slice(0, REPORTED_MAX),
            ...(rest > 0 ? [`and ${rest} more`] : []),
          ].join('\n')
    throw new ShoalError('invalid-argument', 'bad-stack-file', message)
  }
}

function addOnce(lines: Map<string, string>, place: Place | undefined, path: KeyPath, message: string): void {
  const line = lineOf(place, path, message)
  // Deduplicate by the last key of the path too, because keys missing from the file share their parent's position.
  const key = place === undefined ? line : lineOf(place, path.slice(-1), message)
  if (!lines.has(key)) lines.set(key, line)
}

/** "stack.yaml:4:7: services.web.ports[0]: …" */
function lineOf(place: Place | undefined, path: KeyPath, message: string): string {
  const at = place === undefined ? '' : `${place.file}:${place.line}:${place.column}: `
  const shown = path.map(key => (typeof key === 'string' ? key.slice(0, KEY_SHOWN_MAX) : key))
  return `${at}${path.length === 0 ? '' : `${pathText(shown)}: `}${message}`
}
