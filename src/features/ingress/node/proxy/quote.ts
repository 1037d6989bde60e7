import { ShoalError } from '../../../../base/errors.ts'

/**
 * Quotes a string as one argument in HAProxy's configuration. Single quotes keep everything literal except the quote
 * itself and line breaks, which no argument can contain.
 * @throws `http-text-refused` (invalid-argument)
 */
export function quoted(text: string): string {
  if (/[\u0000-\u001f\u007f]/.test(text))
    throw new ShoalError(
      'invalid-argument',
      'http-text-refused',
      `a value of the HTTP ingress has a line break or control character: ${JSON.stringify(text.slice(0, 100))}`,
    )
  return `'${text.replaceAll("'", `'"'"'`)}'`
}

/** Like `quoted`, for arguments in which HAProxy expands `%` log-format expressions. */
export function quoteLogFormat(text: string): string {
  return quoted(escapeLogFormat(text))
}

/** Escapes literal text for use in an HAProxy log-format string. */
export function escapeLogFormat(text: string): string {
  return text.replaceAll('%', '%%')
}

/** A regular expression that matches this text. */
export function escapeRegex(text: string): string {
  return text.replaceAll(/[\\^$.*+?()[\]{}|/]/g, '\\$&')
}

/** Rule that removes a request header in its dash and underscore spellings: many programs read `X_User` as `X-User`. */
export function removeRequestHeaderRule(name: string): string {
  const pattern = escapeRegex(name.toLowerCase()).replaceAll(/[-_]/g, '[-_]')
  return `http-request del-header ${quoted(`^${pattern}$`)} -m reg`
}
