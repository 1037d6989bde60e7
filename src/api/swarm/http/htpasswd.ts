import { isCheckable } from './password-hash.ts'

/** Name and hashed password. */
export interface HtpasswdUser {
  readonly name: string
  readonly hash: string
}

/** The text of a file in UTF-8, or in UTF-16 as PowerShell saves it. */
export function savedText(data: Uint8Array = new Uint8Array()): string {
  return new TextDecoder(data[0] === 0xff && data[1] === 0xfe ? 'utf-16le' : 'utf-8').decode(data)
}

export function htpasswdLines(text: string): readonly string[] {
  return text.split(/\r\n?|\n/)
}

/** Whether a line is blank or a comment. Leading whitespace and a byte order mark are ignored. */
export function isComment(line: string): boolean {
  return /^\s*(?:#|$)/.test(line)
}

/** The users with a supported password hash. For a duplicate name the first entry wins, as in Apache. */
export function readHtpasswd(lines: readonly string[]): readonly HtpasswdUser[] {
  const users = new Map<string, HtpasswdUser>()
  for (const user of lines.map(userOf)) if (user !== undefined && !users.has(user.name)) users.set(user.name, user)
  return [...users.values()]
}

/** Numbers of the lines, from 1, that are neither comments nor users who can log in. */
export function unusableLines(lines: readonly string[]): readonly number[] {
  return lines.flatMap((line, at) => (isComment(line) || userOf(line) !== undefined ? [] : [at + 1]))
}

/** RFC 7617 allows no control characters in a name. */
function userOf(line: string): HtpasswdUser | undefined {
  const [name = '', hash = ''] = line.trim().split(':', 2)
  if (isComment(line) || name === '' || /[\u0000-\u001f\u007f]/.test(name) || !isCheckable(hash)) return undefined
  return { name, hash }
}
