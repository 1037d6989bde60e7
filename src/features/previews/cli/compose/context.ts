import { ShoalError } from '../../../../base/errors.ts'
import { keyText, placeText } from '../../../../compose/convert/scope.ts'
import type { KeyPath, StackModel } from '../../../../compose/model.ts'
import type { PreviewDomains } from './hosts.ts'

const ERRORS_SHOWN_MAX = 20

/** The parameters for rewriting a stack into a preview. */
export interface PreviewRewriteOptions {
  /** The name of the production stack that the preview copies. */
  readonly of: string
  readonly slug: string
  /** The preview's id; absent until the preview is reserved in the cluster. */
  readonly id?: string | undefined
  /** Path of the override file (compose.preview.yaml), as it appears in the model's source locations. */
  readonly file: string
  readonly domains: PreviewDomains
  /** Host names that came from the SHOAL_PREVIEW_* variables, and must not be rewritten a second time. */
  readonly previewHosts?: readonly string[]
}

/** State shared by all steps that rewrite a stack into a preview. Collects errors and notes for the user. */
export class PreviewRewriteContext {
  readonly model: StackModel
  readonly plan: PreviewRewriteOptions
  readonly #errors = new Set<string>()
  readonly #changes = new Map<string, Set<string>>()

  constructor(model: StackModel, plan: PreviewRewriteOptions) {
    this.model = model
    this.plan = plan
  }

  get stack(): string {
    return `${this.plan.of}-${this.plan.slug}`
  }

  /** Whether the override file (compose.preview.yaml) sets this value, which is then not rewritten. */
  isOverridden(path: KeyPath): boolean {
    const place = this.model.placeOf(path)
    // A value without its own source location, such as one from `label_file`, reports its parent's location.
    return place?.file === this.plan.file && place !== this.model.placeOf(path.slice(0, -1))
  }

  addError(path: KeyPath, message: string): void {
    this.#errors.add(`${placeText(this.model, path)}${keyText(path)}: ${message}`)
  }

  /** Records a difference from production. Each difference is printed once, with all affected objects. */
  noteChange(change: string, subject: string): void {
    this.#changes.set(change, (this.#changes.get(change) ?? new Set()).add(subject))
  }

  get notes(): readonly string[] {
    return [...this.#changes].map(([change, subjects]) => `Preview: ${change}: ${[...subjects].join(', ')}`)
  }

  /** @throws ShoalError `bad-stack-file` with the collected errors, one per line */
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
