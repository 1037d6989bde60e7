import { existsSync } from 'node:fs'
import { ShoalError } from '../../base/errors.ts'
import type { Environment } from '../../client/environment.ts'
import { badValue, pairsOf } from '../container/values.ts'
import { readNamedFile } from '../files.ts'
import type { BuildFlags } from './build-flags.ts'

/** Size limit of all secrets of a classic build, encoded: they travel in a header. */
const SECRETS_HEADER_BYTES_MAX = 8 * 1024
/** BuildKit's size limit for one secret. */
export const SECRET_BYTES_MAX = 500 * 1024
/** `secretData` is not a flag: it has secret values that a stack's loader has already read, by id. */
type SecretFlags = Pick<BuildFlags, 'secret' | 'secretData'>
const KEYS: readonly string[] = ['id', 'type', 'src', 'source', 'env']

/**
 * Reads the secrets of flags such as "id=x,src=file" or "id=x,env=NAME". A bare id names a variable, or else a file.
 * @param onUnset called for an unset variable; unless it throws, the secret is empty
 * @throws `bad-usage`, `secrets-too-large`
 */
export function readSecrets(
  { secret: texts, secretData = new Map() }: SecretFlags,
  environment: Environment,
  onUnset: (text: string, name: string) => void,
): ReadonlyMap<string, Buffer> {
  const found = new Map<string, Buffer>([...secretData].map(([id, data]) => [id, Buffer.from(data)]))
  for (const text of texts.filter(text => text !== '')) {
    const { id, file, variable = '' } = parseSecretFlag(text, environment)
    if (secretData.has(id)) continue
    if (file === undefined && environment[variable] === undefined) onUnset(text, variable)
    const value = file === undefined ? Buffer.from(environment[variable] ?? '') : readNamedFile(file)
    if (value.length > SECRET_BYTES_MAX) throw tooLarge(`the secret ${id} has more than ${SECRET_BYTES_MAX} bytes`)
    found.set(id, value)
  }
  return found
}

function parseSecretFlag(
  text: string,
  environment: Environment,
): { readonly id: string; readonly file?: string; readonly variable?: string } {
  const fields = new Map(pairsOf('secret', text))
  const [type, source] = [fields.get('type'), fields.get('src') ?? fields.get('source')]
  const id = fields.get('id') ?? source ?? ''
  if (id === '') throw badValue('secret', text, 'id is missing, as in id=token,src=./token')
  if ([...fields.keys()].some(key => !KEYS.includes(key)) || ![undefined, 'file', 'env'].includes(type))
    throw badValue('secret', text, 'it is id=NAME,src=FILE or id=NAME,env=NAME')
  if (fields.has('env') || type === 'env') return { id, variable: fields.get('env') ?? source ?? id }
  if (source !== undefined || type === 'file') return { id, file: source ?? id }
  if (environment[id] !== undefined) return { id, variable: id }
  if (!existsSync(id)) throw unsetVariableError(text, id)
  return { id, file: id }
}

/** The secrets as a header of the classic API. @throws `bad-usage`, `secrets-too-large` */
export function secretsHeader(flags: SecretFlags, environment: Environment): string {
  const secrets = readSecrets(flags, environment, (text, name) => {
    throw unsetVariableError(text, name)
  })
  const found = Object.fromEntries([...secrets].map(([id, value]) => [id, value.toString('base64')]))
  const header = Buffer.from(JSON.stringify(found)).toString('base64')
  if (header.length > SECRETS_HEADER_BYTES_MAX)
    throw tooLarge(
      `the secrets of a classic build may have ${SECRETS_HEADER_BYTES_MAX} bytes in all, encoded; ` +
        `these have ${header.length}`,
    )
  return header
}

function unsetVariableError(text: string, name: string): Error {
  return badValue('secret', text, `the environment has no ${name}; use src=FILE or env=NAME`)
}

function tooLarge(message: string): ShoalError {
  return new ShoalError('invalid-argument', 'secrets-too-large', message)
}
