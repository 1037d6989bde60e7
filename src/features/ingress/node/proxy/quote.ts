import { ShoalError } from '../../../../base/errors.ts'

/**
 * A word of HAProxy's configuration that holds exactly this text. Strong quotes take everything literally but the quote
 * itself and the end of the line, which no word can hold.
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

/** The same where HAProxy expands log formats, which begin with a percent sign. */
export function quotedFormat(text: string): string {
  return quoted(escapedFormat(text))
}

/** A text as a part of a log format. */
export function escapedFormat(text: string): string {
  return text.replaceAll('%', '%%')
}

/** A regular expression that matches this text. */
export function escapedPattern(text: string): string {
  return text.replaceAll(/[\\^$.*+?()[\]{}|/]/g, '\\$&')
}

/** Many programs take `X_User` for `X-User`, so a client must not send either. */
export function removeHeader(name: string): string {
  const pattern = escapedPattern(name.toLowerCase()).replaceAll(/[-_]/g, '[-_]')
  return `http-request del-header ${quoted(`^${pattern}$`)} -m reg`
}
