/** Hides a task's secrets in text that the task has printed. */
import { plainOutput } from '../../base/text/printable.ts'

/** Shorter values are usually numbers or flags, and masking them in ordinary text would reveal them. */
const SECRET_LENGTH_MIN = 4
const SECRET_NAME = /pass|pwd|secret|token|key|cred|auth|dsn|salt|private/i
const URL_PASSWORD = /(:\/\/[^\s/:@]{0,200}:)[^\s/]{1,200}@/g
const MASK = '***'

/** The values to mask, the longest first, since one may contain another. @param files contents of the task's secrets */
export function secretValues(files: readonly (Uint8Array | undefined)[], env: readonly string[]): readonly string[] {
  const assignedSecretsIn = (line: string): readonly string[] => {
    const [, name = '', value = ''] = /^([^=:]*)[=:](.*)$/s.exec(line) ?? []
    return SECRET_NAME.test(name) ? value.replace(/^\s*["']|["'],?$/g, '').split('\n') : []
  }
  const lines = files.flatMap(file => new TextDecoder().decode(file).split('\n')).map(line => line.trim())
  return [...lines, ...[...lines, ...env].flatMap(assignedSecretsIn)]
    .map(plainOutput)
    .filter(value => value.length >= SECRET_LENGTH_MIN)
    .sort((a, b) => b.length - a.length)
}

/** Masks these values, and passwords in URLs. Cut a text only afterwards, or the start of a secret may remain. */
export function maskSecrets(text: string, secrets: readonly string[]): string {
  return secrets.reduce((rest, secret) => rest.replaceAll(secret, MASK), text).replace(URL_PASSWORD, `$1${MASK}@`)
}

/** Masks the values of secret variables, given as NAME=value. */
export function maskVariables(text: string, secretEnv: readonly string[]): string {
  const values = secretEnv.map(entry => new TextEncoder().encode(entry.slice(entry.indexOf('=') + 1)))
  return values.length === 0 ? text : maskSecrets(text, secretValues(values, []))
}
