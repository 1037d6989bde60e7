export interface HtpasswdUser {
  readonly name: string
  readonly hash: string
}

/** The text of a file in UTF-8, or in UTF-16 as PowerShell saves it. */
export function decodeTextFile(data: Uint8Array = new Uint8Array()): string {
  return new TextDecoder(data[0] === 0xff && data[1] === 0xfe ? 'utf-16le' : 'utf-8').decode(data)
}

export function htpasswdLines(text: string): readonly string[] {
  return text.split(/\r\n?|\n/)
}

/** Leading whitespace and a byte order mark are ignored. */
export function isBlankOrComment(line: string): boolean {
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
  return lines.flatMap((line, at) => (isBlankOrComment(line) || userOf(line) !== undefined ? [] : [at + 1]))
}

/** RFC 7617 allows no control characters in a name. */
function userOf(line: string): HtpasswdUser | undefined {
  const [name = '', hash = ''] = line.trim().split(':', 2)
  if (isBlankOrComment(line) || name === '' || /[\u0000-\u001f\u007f]/.test(name) || !isCheckable(hash))
    return undefined
  return { name, hash }
}

/** One check must not take longer than HAProxy's watchdog allows a thread: a second. */
export const BCRYPT_COST_MAX = 12
const SHA_ROUNDS_MAX = 500_000
const SHA_ROUNDS_DEFAULT = 5_000

/** Whether the ingress supports this htpasswd or crypt(3) hash, and can verify it quickly enough. */
export function isCheckable(hash: string): boolean {
  const cost = /^\$2[abxy]\$(\d\d)\$/.exec(hash)?.[1]
  const rounds = /^\$[56]\$rounds=(\d+)\$/.exec(hash)?.[1]
  return (
    /^(?:\$(?:2[abxy]|apr1|[156])\$|\{SHA\})[\x21-\x7e]+$/.test(hash) &&
    Number(cost ?? 0) <= BCRYPT_COST_MAX &&
    Number(rounds ?? 0) <= SHA_ROUNDS_MAX
  )
}

/** Relative time to compute a hash: 1 at the highest allowed cost. */
export function relativeHashCost(hash: string): number {
  const cost = /^\$2[abxy]\$(\d\d)\$/.exec(hash)?.[1]
  if (cost !== undefined) return 2 ** (Number(cost) - BCRYPT_COST_MAX)
  const sha = /^\$[56]\$(?:rounds=(\d+)\$)?/.exec(hash)
  return sha === null ? 0 : Number(sha[1] ?? SHA_ROUNDS_DEFAULT) / SHA_ROUNDS_MAX
}
