import { parseDurationNs } from '../../../../base/duration.ts'
import { NS_PER_MS } from '../../defaults.ts'
import { badLabelText, badValue, listOf, unknownName, type Label } from '../http-values.ts'
import type { LabelReport } from '../label-report.ts'
import { readCount, readFlag } from '../step-values.ts'

/** How to treat known options that no parser reads. A key also matches its sub-options, and `*` matches all. */
export interface UnreadOptions {
  /** Options without effect, each with the reason. */
  readonly noted?: Readonly<Record<string, string>>
  /** Options that the ingress does not support but 0.1.0 accepted, each with what to do instead. */
  readonly unsupported?: Readonly<Record<string, string>>
  /** Options that make the labels invalid, each with what to do instead. */
  readonly refused?: Readonly<Record<string, string>>
}

/** Options of one router, service or middleware, by name in lower case such as `tls.certresolver`. */
export class TraefikOptions {
  /** Any of the labels, to name it in a message. */
  readonly first: Label
  readonly report: LabelReport
  readonly #labels: ReadonlyMap<string, Label>
  readonly #read = new Set<string>()
  readonly #lenient = new Set<string>()
  /** @param labels one or more */
  constructor(labels: ReadonlyMap<string, Label>, report: LabelReport) {
    this.#labels = labels
    this.report = report
    this.first = labels.values().next().value ?? { name: '', value: '' }
  }

  get labels(): readonly Label[] {
    return [...this.#labels.values()]
  }

  /** Groups the options by the first segment of their names, which is removed. */
  groups(): readonly (readonly [part: string, options: TraefikOptions])[] {
    const groups = new Map<string, Map<string, Label>>()
    for (const [option, label] of this.#labels) {
      const [part = ''] = option.split('.', 1)
      groups.set(part, (groups.get(part) ?? new Map<string, Label>()).set(option.slice(part.length + 1), label))
    }
    return [...groups].map(([part, labels]) => [part, new TraefikOptions(labels, this.report)])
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

  /** @throws ShoalError `invalid-spec` if it is absent */
  required(option: string): Label {
    const label = this.label(option)
    if (label !== undefined) return label
    throw badLabelText(this.first, `the middleware also needs the option ${option}`)
  }

  flag(option: string): boolean {
    const label = this.label(option)
    return label !== undefined && readFlag(label)
  }

  count(option: string): number | undefined {
    const label = this.label(option)
    return label === undefined ? undefined : readCount(label)
  }

  /** Reads an option that 0.1.0 refused, and reports that it needs newer nodes. */
  readForNewerNodes<T>(option: string, reader: (label: Label) => T): T | undefined {
    const label = this.label(option)
    if (label === undefined) return undefined
    this.report.needsNewerNodes(label)
    return reader(label)
  }

  /**
   * Like readForNewerNodes(), for an option that Shoal 0.1.0 ignored. An invalid value does not throw: it is reported
   * as unsupported, and treated as absent.
   */
  readLenient<T>(option: string, reader: (label: Label) => T): T | undefined {
    this.#lenient.add(option)
    return this.readForNewerNodes(option, label => this.report.attempt(label, reader))
  }

  /** Marks an option as read if its value asks for what the ingress does anyway. */
  accept(option: string, acceptedValues: RegExp): void {
    if (acceptedValues.test(this.#labels.get(option)?.value.trim() ?? '')) this.#read.add(option)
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
   * Reports each option that no parser has read, as a warning or as unsupported.
   * @throws ShoalError `invalid-spec` for one that is refused or unknown
   */
  finish({ noted = {}, unsupported = {}, refused = {} }: UnreadOptions): void {
    for (const [option, label] of this.#labels) {
      if (this.#read.has(option)) continue
      const matches = (known: string): boolean =>
        known === '*' || option === known || option.startsWith(`${known}.`) || option.startsWith(`${known}[`)
      const [refusal, note, unsupportedAdvice] = [refused, noted, unsupported].map(
        texts => Object.entries(texts).find(([known]) => matches(known))?.[1],
      )
      const parent = [...this.#lenient].find(matches)
      if (refusal !== undefined) throw badLabelText(label, refusal)
      if (note !== undefined) this.report.note(label, note)
      else if (unsupportedAdvice !== undefined) this.report.unsupported(label, unsupportedAdvice)
      else if (parent !== undefined) this.report.unsupported(label, `write the whole value into the option ${parent}`)
      else throw unknownName(label, option, [...this.#read, ...[noted, unsupported, refused].flatMap(Object.keys)])
    }
  }
}
