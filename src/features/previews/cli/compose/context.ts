import { ShoalError } from '../../../../base/errors.ts'
import { keyText, placeText } from '../../../../compose/convert/scope.ts'
import type { KeyPath, StackModel } from '../../../../compose/model.ts'
import type { PreviewDomains } from './hosts.ts'

const ERRORS_SHOWN_MAX = 20

/** What a preview is made for. */
export interface PreviewPlan {
  /** The stack that it is a preview of. */
  readonly of: string
  readonly slug: string
  /** Absent: the cluster has no record of it yet. */
  readonly id?: string | undefined
  /** The file with the settings for previews, as the places of the model name it. */
  readonly file: string
  readonly domains: PreviewDomains
  /** Host names that the file has from the preview's variables. */
  readonly previewHosts?: readonly string[]
}

/** Shared by all parts of the conversion. It collects what the user is told. */
export class PreviewContext {
  readonly model: StackModel
  readonly plan: PreviewPlan
  readonly #errors = new Set<string>()
  readonly #changes = new Map<string, Set<string>>()

  constructor(model: StackModel, plan: PreviewPlan) {
    this.model = model
    this.plan = plan
  }

  get stack(): string {
    return `${this.plan.of}-${this.plan.slug}`
  }

  /** Whether the file for previews sets this value, which then stays as it is. */
  isOverridden(path: KeyPath): boolean {
    const place = this.model.placeOf(path)
    // A value without a place of its own, as from `label_file`, has that of its parent.
    return place?.file === this.plan.file && place !== this.model.placeOf(path.slice(0, -1))
  }

  addError(path: KeyPath, message: string): void {
    this.#errors.add(`${placeText(this.model, path)}${keyText(path)}: ${message}`)
  }

  /** Notes a difference from production, which is told once with all its subjects. */
  noteChange(change: string, subject: string): void {
    this.#changes.set(change, (this.#changes.get(change) ?? new Set()).add(subject))
  }

  get notes(): readonly string[] {
    return [...this.#changes].map(([change, subjects]) => `Preview: ${change}: ${[...subjects].join(', ')}`)
  }

  /** @throws ShoalError `bad-stack-file` with the refusals, one per line */
  throwIfErrors(): void {
    const errors = [...this.#errors]
    if (errors.length === 0) return
    const rest = errors.length > ERRORS_SHOWN_MAX ? [`and ${errors.length - ERRORS_SHOWN_MAX} more`] : []
    const lines = ['the files cannot be deployed as a preview:', ...errors.slice(0, ERRORS_SHOWN_MAX), ...rest]
    throw new ShoalError('invalid-argument', 'bad-stack-file', lines.join('\n'))
  }
}

/** The object without the keys that `isDropped` selects. */
export function omit<T extends object>(object: T, isDropped: (key: keyof T & string) => boolean): T {
  return Object.fromEntries(Object.entries(object).filter(([key]) => !isDropped(key as keyof T & string))) as T
}

export function mapValues<T, U>(
  named: Readonly<Record<string, T>>,
  change: (value: T, key: string) => U,
): Readonly<Record<string, U>> {
  return Object.fromEntries(Object.entries(named).map(([key, value]) => [key, change(value, key)]))
}
