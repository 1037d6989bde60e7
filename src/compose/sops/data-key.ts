import type { Identities } from './identities.ts'
import { SopsFault } from './sops-document.ts'

type Metadata = ReadonlyMap<string, string>
/** The file's key, or a share of it, encrypted for one reader. */
interface WrappedKey {
  readonly group: string
  /** `age`, `pgp`, `kms` and so on. */
  readonly type: string
  readonly recipient: string
  readonly text: string
}

/** Shamir's secret sharing over GF(256) allows at most 255 shares, one per key group. */
const GROUPS_MAX = 255
const RECIPIENTS_SHOWN = 4
const REMEDY = 'add one with "sops updatekeys", or let sops decrypt it, as by "x-command: sops decrypt FILE"'

/**
 * Decrypts the sops data key, which encrypts the file's values. With several key groups, it is rebuilt from the Shamir
 * shares of enough groups.
 * @throws SopsFault
 */
export async function dataKey(metadata: Metadata, identities: () => Promise<Identities>): Promise<Uint8Array> {
  const wrapped = wrappedKeys(metadata)
  const usable = wrapped.filter(({ type, recipient }) => type === 'age' && /^age1(pq1)?[^1]+$/.test(recipient))
  if (usable.length === 0) throw new SopsFault(unsupportedKeysMessage(wrapped))
  const groups = [...new Set(wrapped.map(({ group }) => group))]
  if (groups.length > GROUPS_MAX) throw new SopsFault(`it has more than ${GROUPS_MAX} key groups`)
  const found = await identities()
  const own = await byRecipient(found.keys)
  const opened = groups.flatMap(name => usable.find(each => each.group === name && own.has(each.recipient)) ?? [])
  const needed = groups.length === 1 ? 1 : Number(metadata.get('shamir_threshold')) || groups.length
  if (opened.length === 0) throw new SopsFault(noIdentityMessage(usable, [...own.keys()], found))
  if (opened.length < needed)
    throw new SopsFault(`it needs keys of ${needed} key groups, and your age keys belong to ${opened.length}`)
  const shares = await Promise.all(opened.map(async key => unwrap(key, own.get(key.recipient) ?? '')))
  return groups.length === 1 ? (shares[0] ?? new Uint8Array()) : combine(shares)
}

function wrappedKeys(metadata: Metadata): readonly WrappedKey[] {
  return [...metadata].flatMap(([path, text]) => {
    const [, entry, group = '', type = ''] = /^((?:key_groups\/(\d+)\/)?(\w+)\/\d+\/)enc$/.exec(path) ?? []
    return entry === undefined ? [] : { group, type, text, recipient: metadata.get(`${entry}recipient`)?.trim() ?? '' }
  })
}

async function byRecipient(keys: readonly string[]): Promise<ReadonlyMap<string, string>> {
  const { identityToRecipient } = await import('age-encryption')
  const pairs = keys.map(async key => {
    // The library's error would quote the key.
    const recipient = await identityToRecipient(key).catch(() => 'a damaged key')
    return [recipient, key] as const
  })
  return new Map(await Promise.all(pairs))
}

async function unwrap({ recipient, text }: WrappedKey, identity: string): Promise<Uint8Array> {
  const { armor, Decrypter } = await import('age-encryption')
  try {
    const decrypter = new Decrypter()
    decrypter.addIdentity(identity)
    return await decrypter.decrypt(armor.decode(text))
  } catch {
    throw new SopsFault(`its entry for ${shown([recipient])} is damaged`)
  }
}

function unsupportedKeysMessage(wrapped: readonly WrappedKey[]): string {
  const kindOf = ({ type, recipient }: WrappedKey): string =>
    type !== 'age' ? type : recipient.startsWith('ssh-') ? 'an SSH key' : 'a plugin of age'
  if (wrapped.length === 0) return 'its section "sops" has no key'
  const kinds = [...new Set(wrapped.map(kindOf))].join(', ')
  return `it is encrypted for ${kinds}, and only age keys are supported; ${REMEDY}`
}

function noIdentityMessage(
  usable: readonly WrappedKey[],
  own: readonly string[],
  { places, notes }: Identities,
): string {
  const where = places.join(', ')
  const state =
    own.length === 0
      ? `there is no age key in ${where}`
      : `not for ${shown(own)} (from ${where}); add that to .sops.yaml, and run "sops updatekeys"`
  return [`it is encrypted for ${shown(usable.map(({ recipient }) => recipient))}, and ${state}`, ...notes].join('; ')
}

/** Abbreviates recipients for a message, because a post-quantum one has about 2,000 characters. */
function shown(recipients: readonly string[]): string {
  const first = recipients.slice(0, RECIPIENTS_SHOWN).map(each => (each.length > 70 ? `${each.slice(0, 62)}…` : each))
  return first.join(', ') + (recipients.length > first.length ? ` and ${recipients.length - first.length} more` : '')
}

/** Shamir's secret sharing: each byte is a polynomial over GF(256) at 0, and a share ends with its x. */
function combine(shares: readonly Uint8Array[]): Uint8Array {
  const xs = shares.map(share => share.at(-1) ?? 0)
  const weights = xs.map((own, at) =>
    xs.reduce((weight, x, other) => (other === at ? weight : gfMultiply(weight, gfMultiply(x, inverse(x ^ own)))), 1),
  )
  return (shares[0] ?? new Uint8Array())
    .subarray(0, -1)
    .map((_, index) => shares.reduce((sum, share, at) => sum ^ gfMultiply(share[index] ?? 0, weights[at] ?? 0), 0))
}

function gfMultiply(a: number, b: number): number {
  let product = 0
  for (let bit = 7; bit >= 0; bit--) product = (product << 1) ^ (-(product >> 7) & 0x11b) ^ (-((b >> bit) & 1) & a)
  return product
}

/** The multiplicative inverse in GF(256), computed as a^254. */
function inverse(a: number): number {
  let result = 1
  for (let [bit, square] = [1, gfMultiply(a, a)]; bit < 8; bit++, square = gfMultiply(square, square))
    result = gfMultiply(result, square)
  return result
}
