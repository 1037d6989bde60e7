import type { Value } from './value.ts'

/** A formatting directive: %-10.3f */
export interface Directive {
  readonly verb: string
  /** Any of `#0+- `. */
  readonly flags: string
  readonly width: number | undefined
  readonly precision: number | undefined
}

interface FormatArgument {
  /** Go's error text that precedes the value, for a faulty directive that still prints. */
  readonly before: string
  readonly value: Value
  readonly directive: Directive
}

/** Go ignores larger widths. */
const WIDTH_MAX = 1_000_000
const PARTS =
  /%([#0+\- ]*)(?:\[([^\]]{0,20})\])?(\*|\d+)?(?:(\.)(?:\[([^\]]{0,20})\])?(\*|\d+)?)?(?:\[([^\]]{0,20})\])?([^]|$)/uy

/** Iterates over a format string and its arguments. */
export class FormatReader {
  readonly #format: string
  readonly #values: readonly Value[]
  #at = 0
  #argumentIndex = 0
  #isReordered = false
  constructor(format: string, values: readonly Value[]) {
    this.#format = format
    this.#values = values
  }

  /** Plain text, or an argument with its directive; undefined at the end. */
  next(): string | FormatArgument | undefined {
    if (this.#at >= this.#format.length) return undefined
    const percent = this.#format.indexOf('%', this.#at)
    if (percent !== this.#at) {
      const text = this.#format.slice(this.#at, percent < 0 ? undefined : percent)
      this.#at += text.length
      return text
    }
    PARTS.lastIndex = this.#at
    const found = PARTS.exec(this.#format)
    this.#at = PARTS.lastIndex
    return found === null ? '%!(NOVERB)' : this.#directive(found)
  }

  /** Arguments that the format does not use. */
  unused(): readonly Value[] {
    return this.#isReordered ? [] : this.#values.slice(this.#argumentIndex)
  }

  #directive(found: RegExpExecArray): string | FormatArgument {
    const [, flags = '', widthIndex, width, dot, precisionIndex, precision, index, verb = ''] = found
    let isIndexGood = this.#selectArgument(widthIndex)
    let problems = ''
    let widthValue = this.#size(width)
    if (width !== undefined && (widthValue === undefined || widthValue > WIDTH_MAX || widthValue < -WIDTH_MAX)) {
      problems += '%!(BADWIDTH)'
      widthValue = undefined
    }
    isIndexGood = this.#selectArgument(precisionIndex) && isIndexGood
    let precisionValue = dot === undefined ? undefined : precision === undefined ? 0 : this.#size(precision)
    if (precision !== undefined && (precisionValue === undefined || precisionValue > WIDTH_MAX || precisionValue < 0)) {
      problems += '%!(BADPREC)'
      precisionValue = undefined
    }
    isIndexGood = this.#selectArgument(index) && isIndexGood
    if (verb === '') return `${problems}%!(NOVERB)`
    if (verb === '%') return `${problems}%`
    if (!isIndexGood) return `${problems}%!${verb}(BADINDEX)`
    if (this.#argumentIndex >= this.#values.length) return `${problems}%!${verb}(MISSING)`
    const value = this.#values[this.#argumentIndex++]
    const allFlags = flags + (widthValue !== undefined && widthValue < 0 ? '-' : '')
    return {
      before: problems,
      value,
      directive: {
        verb,
        flags: allFlags.includes('-') ? allFlags.replaceAll('0', '') : allFlags,
        width: widthValue === undefined ? undefined : Math.abs(widthValue),
        precision: precisionValue,
      },
    }
  }

  /** Applies an argument index as in %[2]d, counted from 1. Returns false if the index is invalid. */
  #selectArgument(index: string | undefined): boolean {
    if (index === undefined) return true
    this.#isReordered = true
    const number = /^\d+$/.test(index) ? Number(index) : 0
    if (number < 1 || number > this.#values.length) return false
    this.#argumentIndex = number - 1
    return true
  }

  /** A width or precision; * takes it from the arguments. */
  #size(source: string | undefined): number | undefined {
    if (source !== '*') return source === undefined ? undefined : Number(source)
    const value = this.#values[this.#argumentIndex++]
    return typeof value === 'bigint' ? Number(value) : undefined
  }
}
