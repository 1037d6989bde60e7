import { parseDurationNs } from '../../../base/duration.ts'
import { NS_PER_MS } from '../defaults.ts'
import { badLabelText, badValue, listOf, shown, unknownName, type Label } from './http-values.ts'

/** Takes a warning about a label that is accepted without effect. */
export type Warn = (text: string) => void

/** Options that are known, and are not read. */
export interface Unread {
  /** Accepted with a warning. */
  readonly ignored?: readonly string[]
  /** Not to be left out quietly: what to do instead. */
  readonly refused?: Readonly<Record<string, string>>
}

/** Options of one router, service or middleware, by name in lower case such as `tls.certresolver`. */
export class TraefikOptions {
  /** Any of the labels, to name it in a message. */
  readonly first: Label
  readonly #labels: ReadonlyMap<string, Label>
  readonly #read = new Set<string>()
  /** @param labels one or more */
  constructor(labels: ReadonlyMap<string, Label>) {
    this.#labels = labels
    this.first = labels.values().next().value ?? { name: '', value: '' }
  }

  get labels(): readonly Label[] {
    return [...this.#labels.values()]
  }

  /** The options by the first part of their names, without it. */
  groups(): readonly (readonly [part: string, options: TraefikOptions])[] {
    const groups = new Map<string, Map<string, Label>>()
    for (const [option, label] of this.#labels) {
      const [part = ''] = option.split('.', 1)
      groups.set(part, (groups.get(part) ?? new Map<string, Label>()).set(option.slice(part.length + 1), label))
    }
    return [...groups].map(([part, labels]) => [part, new TraefikOptions(labels)])
  }

  label(option: string): Label | undefined {
    this.#read.add(option)
    return this.#labels.get(option)
  }

  text(option: string): string {
    return this.label(option)?.value.trim() ?? ''
  }

  list(option: string): readonly string[] {
    return listOf(this.text(option))
  }

  /** Go's strconv.ParseBool. */
  flag(option: string): boolean {
    const label = this.label(option)
    if (label === undefined || /^(?:0|f|false)$/i.test(label.value.trim())) return false
    if (/^(?:1|t|true)$/i.test(label.value.trim())) return true
    throw badValue(label, 'true or false')
  }

  count(option: string): number | undefined {
    const label = this.label(option)
    if (label === undefined) return undefined
    const text = label.value.trim()
    if (!/^\d{1,15}$/.test(text)) throw badValue(label, 'a whole number')
    return Number(text)
  }

  /** Go's format, or plain seconds. */
  durationMs(option: string): number | undefined {
    const label = this.label(option)
    if (label === undefined) return undefined
    const text = label.value.trim()
    const ns = text.length > 50 ? undefined : parseDurationNs(/^\d+$/.test(text) ? `${text}s` : text)
    if (ns === undefined || ns < 0) throw badValue(label, 'a duration such as 10s or 1m')
    return Math.ceil(ns / NS_PER_MS)
  }

  /** Labels whose option begins with `prefix`, with the rest of their names as they were written. */
  under(prefix: string): readonly (readonly [rest: string, label: Label])[] {
    return [...this.#labels].flatMap(([option, label]) => {
      if (!option.startsWith(`${prefix}.`)) return []
      this.#read.add(option)
      return [[label.name.slice(label.name.length - option.length + prefix.length + 1), label] as const]
    })
  }

  has(option: string): boolean {
    return this.#labels.has(option) || [...this.#labels.keys()].some(name => name.startsWith(`${option}.`))
  }

  /**
   * Deals with the options that nobody has read.
   * @throws ShoalError `invalid-spec` for one that is refused or unknown
   */
  finish({ ignored = [], refused = {} }: Unread, warn: Warn): void {
    for (const [option, label] of this.#labels) {
      if (this.#read.has(option)) continue
      const matches = (known: string): boolean =>
        option === known || option.startsWith(`${known}.`) || option.startsWith(`${known}[`)
      const refusal = Object.entries(refused).find(([known]) => matches(known))?.[1]
      if (refusal !== undefined) throw badLabelText(label, refusal)
      if (ignored.some(matches)) warn(`label ${shown(label.name)}: accepted without effect`)
      else throw unknownName(label, option, [...this.#read, ...ignored, ...Object.keys(refused)])
    }
  }
}
