import { ShoalError } from '../../base/errors.ts'
import { badValue, splitFields, splitPair } from '../container/values.ts'
import { readNamedFile } from '../files.ts'

/** Size limit of all secrets of a build, encoded: they travel in a header. */
export const SECRETS_BYTES_MAX = 8 * 1024

/**
 * The header with the secrets of flags such as "id=x,src=file" or "id=x,env=NAME".
 * @throws `bad-usage`, `secrets-too-large`
 */
export async function secretsHeader(
  secrets: readonly string[],
  environment: Readonly<Record<string, string | undefined>>,
): Promise<string> {
  const found: Record<string, string> = {}
  for (const text of secrets) {
    const fields = new Map(splitFields('secret', text).map(splitPair))
    const source = fields.get('src') ?? fields.get('source')
    const id = fields.get('id') ?? source
    const name = fields.get('env') ?? (source === undefined && fields.get('type') !== 'file' ? id : undefined)
    if (id === undefined || id === '') throw badValue('secret', text, 'id is missing, as in id=token,src=./token')
    const value = source !== undefined ? readNamedFile(source) : environment[name ?? '']
    if (value === undefined)
      throw badValue('secret', text, `the environment has no ${name ?? ''}; use src=FILE or env=NAME`)
    found[id] = Buffer.from(value).toString('base64')
  }
  const header = Buffer.from(JSON.stringify(found)).toString('base64')
  if (header.length > SECRETS_BYTES_MAX)
    throw new ShoalError(
      'invalid-argument',
      'secrets-too-large',
      `the secrets of a build may have ${SECRETS_BYTES_MAX} bytes in all, encoded; these have ${header.length}`,
    )
  return header
}
