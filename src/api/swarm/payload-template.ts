import { messageOf, ShoalError } from '../../base/errors.ts'
import { bytesOfText, textOfBytes } from '../../base/go-template/byte-text.ts'
import { CallFailure } from '../../base/go-template/errors-and-limits.ts'
import type { TemplateFunction, TemplateFunctions } from '../../base/go-template/functions.ts'
import type { ConfigSpec, SecretSpec } from '../generated/specs.ts'
import { expandTemplate, sampleContext, type TemplateContext } from './template.ts'

/** What payload templates may use besides the task's fields: the task's secrets and configs, by file name. */
export interface Granted {
  readonly secrets: ReadonlyMap<string, Uint8Array>
  readonly configs: ReadonlyMap<string, Uint8Array>
  /** NAME=value */
  readonly variables: readonly string[]
  /** Values by name. Unlike those of `variables`, they are no templates. */
  readonly secretVariables?: ReadonlyMap<string, string>
}

type Spec = Pick<SecretSpec | ConfigSpec, 'data' | 'templating'>

/**
 * The file content of a secret or config: its data, or its expanded template.
 * @param what name for messages
 * @throws ShoalError as expandTemplate() does, and `template-failed` for a template driver other than golang
 */
export function expandPayload(
  what: string,
  spec: Spec | undefined,
  granted: Granted,
  context: TemplateContext,
): Uint8Array {
  if (spec === undefined) return new Uint8Array()
  const driver = spec.templating?.name ?? ''
  if (driver === '') return spec.data
  if (driver !== 'golang')
    throw new ShoalError('invalid-argument', 'template-failed', `${what}: unrecognized template type`)
  try {
    return bytesOfText(expandTemplate(textOfBytes(spec.data), context, functionsOf(granted, context)))
  } catch (error) {
    if (!(error instanceof ShoalError)) throw error
    throw new ShoalError(error.kind, error.code, `failed to expand templated ${what}: ${messageOf(error)}`)
  }
}

/**
 * Refuses templates that fail for every task. The service is not known yet, so errors that depend on labels or values
 * are left to the task.
 * @throws ShoalError `template-malformed`, `template-unknown-field`, `template-too-costly`
 */
export function checkPayload(spec: Spec): void {
  const sample: TemplateFunction = { parameters: ['string'], call: () => 'sample' }
  try {
    expandTemplate(
      textOfBytes(spec.data),
      { ...sampleContext({}), isMissingKeyFailure: false },
      {
        secret: sample,
        config: sample,
        env: sample,
      },
    )
  } catch (error) {
    if (!(error instanceof ShoalError) || error.code !== 'template-failed') throw error
  }
}

function functionsOf(granted: Granted, context: TemplateContext): TemplateFunctions {
  const file =
    (kind: string, files: ReadonlyMap<string, Uint8Array>): TemplateFunction['call'] =>
    target => {
      const data = files.get(target as string)
      if (data === undefined) throw new CallFailure(`${kind} target ${target as string} not found`)
      return textOfBytes(data)
    }
  return {
    secret: { parameters: ['string'], call: file('secret', granted.secrets) },
    config: { parameters: ['string'], call: file('config', granted.configs) },
    env: {
      parameters: ['string'],
      call: name =>
        granted.secretVariables?.get(name as string) ?? variable(name as string, granted.variables, context),
    },
  }
}

/** The variable's value in the container; empty if it is not set. */
function variable(name: string, variables: readonly string[], context: TemplateContext): string {
  const entry = variables.findLast(text => text.startsWith(`${name}=`))
  return entry === undefined ? '' : expandTemplate(entry.slice(name.length + 1), context)
}
