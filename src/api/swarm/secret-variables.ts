/**
 * A secret variable is a reference to a secret whose target is a variable. The target is written as a file named
 * `env:NAME` that belongs to the user `variable`, and not as a new field: Docker's clients and older managers keep it
 * so, and older nodes refuse the task, since a file's owner must be a number.
 */
import { ShoalError } from '../../base/errors.ts'
import { literalAddress, secretAddress } from '../engine/secret-address.ts'
import type { ContainerSpec as ContainerJson, SecretReference as ReferenceJson } from '../engine/swarm-json.ts'
import type { ContainerSpec, SecretReference } from '../generated/specs.ts'

const OWNER = 'variable'
const TARGET_PREFIX = 'env:'
/** Linux starts no program with a variable of more than 128 KiB, including its name. */
export const VARIABLE_BYTES_MAX = 100 * 1024

export function missingSecretText(variable: string, name: string): string {
  return (
    `secret not found: ${name}, for the variable ${variable}. Create it: shoal secret create ${name} FILE. ` +
    `For the text itself, write ${literalAddress(name)}`
  )
}

export function variableTarget(variable: string): NonNullable<ReferenceJson['File']> {
  return { Name: TARGET_PREFIX + variable, UID: OWNER, GID: '0', Mode: 0 }
}

/** The variable that a reference sets; undefined for a file. */
export function variableOf({ file }: SecretReference): string | undefined {
  return file?.uid === OWNER && file.name.startsWith(TARGET_PREFIX) ? file.name.slice(TARGET_PREFIX.length) : undefined
}

export function variableOfJson({ File }: ReferenceJson): string | undefined {
  return File?.UID === OWNER && File.Name?.startsWith(TARGET_PREFIX) ? File.Name.slice(TARGET_PREFIX.length) : undefined
}

export interface SecretVariable extends SecretReference {
  readonly variable: string
}

export function secretVariablesOf(container: ContainerSpec | undefined): readonly SecretVariable[] {
  return (container?.secrets ?? []).flatMap(reference => {
    const variable = variableOf(reference)
    return variable === undefined ? [] : { ...reference, variable }
  })
}

/**
 * A spec as users write it, for display: secret variables are in `Env`, and `Secrets` has only files.
 * @param rename gives the name to show for a secret
 */
export function asWritten(container: ContainerJson | null = {}, rename = (name: string) => name): ContainerJson {
  const { Env, Secrets } = container ?? {}
  const entries = (Secrets ?? []).flatMap(reference => {
    const variable = variableOfJson(reference)
    return variable === undefined ? [] : `${variable}=${secretAddress(rename(reference.SecretName ?? ''))}`
  })
  if (entries.length === 0) return container ?? {}
  return { ...container, Env: [...(Env ?? []), ...entries], Secrets: Secrets?.filter(each => !variableOfJson(each)) }
}

/**
 * A secret's data as the value of a variable: without a byte order mark and one final line end, which editors and
 * `echo` add.
 * @throws ShoalError `bad-secret-variable` (invalid-argument), which quotes nothing of the data
 */
export function variableValue({ variable, secretName }: SecretVariable, data: Uint8Array): string {
  const refusal = (reason: string): ShoalError =>
    new ShoalError(
      'invalid-argument',
      'bad-secret-variable',
      `the secret ${secretName} cannot be the variable ${variable}: ${reason}`,
    )
  const remedy = 'encode it, or mount the secret as a file'
  if (data.length > VARIABLE_BYTES_MAX)
    throw refusal(`it is larger than ${VARIABLE_BYTES_MAX / 1024} KiB; mount the secret as a file`)
  if (data.includes(0)) throw refusal(`it contains a NUL byte; ${remedy}`)
  let text: string
  try {
    text = new TextDecoder('utf-8', { fatal: true }).decode(data)
  } catch {
    throw refusal(`it is not UTF-8; ${remedy}`)
  }
  const value = text.replace(/\r?\n$/, '')
  if (value === '') throw refusal('it is an empty line')
  return value
}
