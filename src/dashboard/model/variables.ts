import { secretAddress } from '../../api/engine/secret-address.ts'
import type { ServiceSpec } from '../../api/engine/swarm-json.ts'
import { asWritten } from '../../api/swarm/secret-variables.ts'

export interface Variable {
  readonly name: string
  readonly value: string
  /** `value` names a secret, whose own value no answer of the API has. */
  readonly isSecret: boolean
}

/** The plain variables in their order, and then the secret ones. */
export function variablesOf(spec: ServiceSpec): readonly Variable[] {
  const container = spec.TaskTemplate?.ContainerSpec
  return (asWritten(container).Env ?? []).map((entry, at) => {
    const [name = '', ...parts] = entry.split('=')
    return { name, value: parts.join('='), isSecret: at >= (container?.Env?.length ?? 0) }
  })
}

interface VariableChange {
  readonly name: string
  /** The value that the person has seen; undefined for a new variable. */
  readonly from: string | undefined
  readonly to: string
}

/** The spec with one variable set. @throws Error for a bad name, or if that would overwrite an unseen value */
export function withVariable(spec: ServiceSpec, { name, from, to }: VariableChange): ServiceSpec {
  if (from === undefined && !/^[^=\s]+$/.test(name)) throw new Error('A variable needs a name without spaces or "=".')
  // Here the address would become the variable's text, and so perhaps a password that everyone can guess.
  if (to.trim().startsWith(secretAddress('')))
    throw new Error(`To use a secret, run: shoal service update --env-add ${name}=${to.trim()} ${spec.Name}`)
  const variables = variablesOf(spec)
  // Of several entries with one name, the last one counts.
  const at = variables.findLastIndex(each => each.name === name)
  if (variables[at]?.value !== from)
    throw new Error(from === undefined ? `The variable ${name} exists already.` : `${name} has changed meanwhile.`)
  const container = spec.TaskTemplate?.ContainerSpec
  const entries = container?.Env ?? []
  const Env = at < 0 ? [...entries, `${name}=${to}`] : entries.with(at, `${name}=${to}`)
  return { ...spec, TaskTemplate: { ...spec.TaskTemplate, ContainerSpec: { ...container, Env } } }
}
