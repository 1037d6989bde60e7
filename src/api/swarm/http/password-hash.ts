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
