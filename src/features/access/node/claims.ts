import { badSetting } from '../api/validation.ts'

export type Claims = Readonly<Record<string, unknown>>
type ClaimPatterns = Readonly<Record<string, string>>

/**
 * Public issuers, with the claims that identify a project's owner. Anyone can get a token from these issuers, so a
 * trust must constrain one of the claims.
 */
const PUBLIC_ISSUER_OWNER_CLAIMS: Readonly<Record<string, readonly string[]>> = {
  'https://token.actions.githubusercontent.com': [
    ...['repository', 'repository_id', 'repository_owner', 'repository_owner_id'],
    ...['sub', 'workflow_ref'],
  ],
  'https://gitlab.com': ['project_path', 'project_id', 'namespace_path', 'namespace_id', 'sub'],
}

/** Rejects claim patterns that would match other people's CI jobs. @throws ShoalError `bad-access-setting` */
export function validateClaimPatterns(issuer: string, patterns: ClaimPatterns): void {
  const entries = Object.entries(patterns)
  const empty = entries.find(([name, pattern]) => name === '' || pattern === '')
  if (empty !== undefined) throw badSetting(`the claim "${empty[0]}" needs a name and a value; is its variable set?`)
  if (!entries.some(([, pattern]) => /[^*]/.test(pattern)))
    throw badSetting('give at least one claim, such as repository=acme/shop: otherwise every job of the issuer deploys')
  const owners = PUBLIC_ISSUER_OWNER_CLAIMS[issuer]
  // `acme*` would match the projects of `acme-evil`.
  const namesOwner = ([name, pattern]: readonly [string, string]): boolean =>
    owners?.includes(name) === true && /^[^*]+$|^[^*]+\//.test(pattern)
  if (owners !== undefined && !entries.some(namesOwner))
    throw badSetting(`anybody can run jobs at ${issuer}; name the owner in one of these claims: ${owners.join(', ')}`)
}

export function matchesAll(patterns: ClaimPatterns, claims: Claims): boolean {
  return Object.entries(patterns).every(([name, pattern]) =>
    claimValues(claims, name).some(each => matchesWildcard(pattern, each)),
  )
}

/** Returns a claim's values as a list. A dotted name can be a nested path, such as Keycloak's `realm_access.roles`. */
export function claimValues(claims: Claims, name: string): readonly string[] {
  const member = (object: unknown, key: string): unknown =>
    typeof object === 'object' && object !== null && Object.hasOwn(object, key) ? (object as Claims)[key] : undefined
  const value = member(claims, name) ?? name.split('.').reduce(member, claims)
  return [value].flat().flatMap(each => (['string', 'number', 'boolean'].includes(typeof each) ? String(each) : []))
}

/** Matches a pattern with `*` wildcards. Avoids regular expressions, which many wildcards could make slow. */
function matchesWildcard(pattern: string, text: string): boolean {
  const [head = '', ...parts] = pattern.split('*')
  const tail = parts.pop()
  if (tail === undefined) return text === pattern
  let at = text.startsWith(head) ? head.length : Infinity
  for (const part of parts) at = text.includes(part, at) ? text.indexOf(part, at) + part.length : Infinity
  return at <= text.length - tail.length && text.endsWith(tail)
}
