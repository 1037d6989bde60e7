import { badLabelText } from './http-values.ts'
import type { RegexRedirect } from './traefik-middlewares.ts'

/** What a `redirectregex` does to the requests for a host. */
export interface HostRedirect {
  readonly www?: 'add' | 'drop'
  /** Redirects plain HTTP to HTTPS. */
  readonly secures: boolean
}

const PATHS = ['/', '/a/b?c=d']

/**
 * Finds out what the expression is for by trying it on addresses of the host.
 * @returns undefined when it leaves them alone, as one for certain paths does, or only leads from `/` to a start page
 * @throws ShoalError `invalid-spec` for a redirect to elsewhere
 */
export function judgeRedirect(redirect: RegexRedirect, host: string): HostRedirect | undefined {
  const name = host.replace('*', 'a')
  const [plain, ...plainOthers] = PATHS.map(path => outcome(redirect, 'http', name, path))
  const [secure, ...secureOthers] = PATHS.map(path => outcome(redirect, 'https', name, path))
  const isSteady = plainOthers.every(each => each === plain) && secureOthers.every(each => each === secure)
  if (!isSteady || [plain, secure].includes('elsewhere'))
    throw badLabelText(redirect.label, 'a redirect may only add or remove "www.", or lead to HTTPS; leave out others')
  const www = [secure, plain].find(each => each === 'add' || each === 'drop')
  if (www === undefined && plain !== 'https') return undefined
  return { secures: plain === 'https', ...(www === undefined ? {} : { www }) }
}

function outcome(
  { expression, replacement }: RegexRedirect,
  scheme: 'http' | 'https',
  host: string,
  path: string,
): 'add' | 'drop' | 'https' | 'elsewhere' | undefined {
  const before = `${scheme}://${host}${path}`
  const after = expression.replaceAll(before, replacement) ?? before
  if (after === before) return undefined
  const [, newScheme = '', newHost = '', rest = ''] = /^(https?):\/\/([^/]*)(.*)$/.exec(after) ?? []
  const isStartPage = path === '/' && newHost === host && rest !== path
  if (isStartPage) return undefined
  if (rest !== path || (newScheme === 'http' && scheme === 'https')) return 'elsewhere'
  if (newHost === host) return 'https'
  if (newHost === `www.${host}`) return 'add'
  return host === `www.${newHost}` ? 'drop' : 'elsewhere'
}
