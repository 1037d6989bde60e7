import { ShoalError } from '../../../../base/errors.ts'
import { keyText, placeText } from '../../../../compose/convert/scope.ts'
import type { KeyPath, StackModel } from '../../../../compose/model.ts'
import type { PreviewDomains } from './preview-hosts.ts'

const FAULTS_SHOWN = 20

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
  readonly ownHosts?: readonly string[]
}

/** Shared by all parts of the conversion. It collects what the user is told. */
export class PreviewScope {
  readonly model: StackModel
  readonly plan: PreviewPlan
  readonly #faults = new Set<string>()
  readonly #changes = new Map<string, Set<string>>()

  constructor(model: StackModel, plan: PreviewPlan) {
    this.model = model
    this.plan = plan
  }

  get stack(): string {
    return `${this.plan.of}-${this.plan.slug}`
  }

  /** Whether the file for previews sets this value, which then stays as it is. */
  isNamed(path: KeyPath): boolean {
    const place = this.model.placeOf(path)
    // A value without a place of its own, as from `label_file`, has that of its parent.
    return place?.file === this.plan.file && place !== this.model.placeOf(path.slice(0, -1))
  }

  refuse(path: KeyPath, message: string): void {
    this.#faults.add(`${placeText(this.model, path)}${keyText(path)}: ${message}`)
  }

  /** Notes a difference from production, which is told once with all its subjects. */
  tell(change: string, subject: string): void {
    this.#changes.set(change, (this.#changes.get(change) ?? new Set()).add(subject))
  }

  get notes(): readonly string[] {
    return [...this.#changes].map(([change, subjects]) => `Preview: ${change}: ${[...subjects].join(', ')}`)
  }

  /** @throws ShoalError `bad-stack-file` with the refusals, one per line */
  throwAny(): void {
    const faults = [...this.#faults]
    if (faults.length === 0) return
    const rest = faults.length > FAULTS_SHOWN ? [`and ${faults.length - FAULTS_SHOWN} more`] : []
    const lines = ['the files cannot be deployed as a preview:', ...faults.slice(0, FAULTS_SHOWN), ...rest]
    throw new ShoalError('invalid-argument', 'bad-stack-file', lines.join('\n'))
  }
}

/** The object without the keys that `isDropped` selects. */
export function without<T extends object>(object: T, isDropped: (key: keyof T & string) => boolean): T {
  return Object.fromEntries(Object.entries(object).filter(([key]) => !isDropped(key as keyof T & string))) as T
}

export function mapValues<T, U>(
  named: Readonly<Record<string, T>>,
  change: (value: T, key: string) => U,
): Readonly<Record<string, U>> {
  return Object.fromEntries(Object.entries(named).map(([key, value]) => [key, change(value, key)]))
}
