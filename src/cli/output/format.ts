import { messageOf, ShoalError } from '../../base/errors.ts'
import { DOCKER_FUNCTIONS } from '../../base/go-template/docker-functions.ts'
import type { TemplateFunctions } from '../../base/go-template/functions.ts'
import { TemplateBudget } from '../../base/go-template/errors-and-limits.ts'
import { GoTemplate } from '../../base/go-template/template.ts'
import { valueOfJson, type Value } from '../../base/go-template/value.ts'

/** The help text of --format. */
export const INSPECT_FORMAT_HELP = 'Output format: json or a Go template'
/** Step and output limits for templates. They can be generous, because the user can interrupt a runaway template. */
const LIMITS = { steps: 20_000_000, characters: 4 * 1024 ** 3 }
/** In the heading of a table, template functions return column names unchanged. */
const HEADING_FUNCTIONS: TemplateFunctions = Object.fromEntries(
  Object.entries(DOCKER_FUNCTIONS)
    .filter(([name]) => name !== 'pad')
    .map(([name, { parameters }]) => [name, { parameters, call: text => text }]),
)

/**
 * A template of `--format`, in Go's syntax with Docker's functions.
 * @throws ShoalError `bad-format`
 */
export class Format {
  readonly #template: GoTemplate
  constructor(text: string) {
    const withTabs = text.replaceAll('\\t', '\t').replaceAll('\\n', '\n')
    this.#template = withFormatErrors(() => new GoTemplate('', withTabs, DOCKER_FUNCTIONS, new TemplateBudget(LIMITS)))
  }

  /** @param hint addition to the message about an unknown field */
  render(data: Value, hint = ''): string {
    return withFormatErrors(() => this.#template.run(data, { budget: new TemplateBudget(LIMITS) }), hint)
  }

  renderHeading(data: Value): string {
    return withFormatErrors(() =>
      this.#template.run(data, { functions: HEADING_FUNCTIONS, budget: new TemplateBudget(LIMITS) }),
    )
  }
}

/** The output of `inspect`: a JSON list, or each object with a template. */
export function renderObjects(objects: readonly unknown[], format: string | undefined): string {
  if (format === undefined || format === '') return JSON.stringify(objects, null, 4)
  if (format === 'json') return JSON.stringify(objects)
  const template = new Format(format)
  return objects.map(object => template.render(valueOfJson(object))).join('\n')
}

/** Like `renderObjects`, for a single object. */
export function renderObject(object: unknown, format: string | undefined): string {
  if (format === undefined || format === '') return JSON.stringify(object, null, 4)
  return format === 'json' ? JSON.stringify(object) : renderObjects([object], format)
}

function withFormatErrors<T>(run: () => T, hint = ''): T {
  try {
    return run()
  } catch (error) {
    const more = error instanceof ShoalError && error.code === 'template-unknown-field' ? hint : ''
    throw new ShoalError('invalid-argument', 'bad-format', `template parsing error: ${messageOf(error)}${more}`)
  }
}
