import type { LabelReport } from '../label-report.ts'
import type { RegexRedirect } from './middlewares.ts'

const SAMPLE_PATHS = ['/', '/a/b?c=d']

/**
 * Classifies regex redirects by trying them on sample URLs of the hosts. Nodes of 0.1.0 support only redirects that
 * lead to HTTPS or change `www.`.
 * @returns whether one of them sends all plain HTTP to HTTPS
 */
export function classifyRedirects(
  redirects: readonly RegexRedirect[],
  hosts: ReadonlySet<string>,
  report: LabelReport,
): boolean {
  let secures = false
  for (const redirect of redirects) {
    const outcomes = [...hosts].map(host =>
      (['http', 'https'] as const).map(scheme => steadyOutcome(redirect, scheme, host.replace('*', 'a'))),
    )
    const found = outcomes.flat().filter(each => each !== undefined)
    if (found.length === 0 || found.includes('elsewhere')) report.newer(redirect.label)
    secures ||= outcomes.some(([plain]) => plain === 'https')
  }
  return secures
}

type Outcome = 'www' | 'https' | 'elsewhere' | undefined

function steadyOutcome(redirect: RegexRedirect, scheme: 'http' | 'https', host: string): Outcome {
  const [first, ...others] = SAMPLE_PATHS.map(path => redirectOutcome(redirect, scheme, host, path))
  return others.every(each => each === first) ? first : 'elsewhere'
}

function redirectOutcome(
  { expression, replacement }: RegexRedirect,
  scheme: 'http' | 'https',
  host: string,
  path: string,
): Outcome {
  const before = `${scheme}://${host}${path}`
  const after = expression.replaceAll(before, replacement) ?? before
  if (after === before) return undefined
  const [, newScheme = '', newHost = '', rest = ''] = /^(https?):\/\/([^/]*)(.*)$/.exec(after) ?? []
  if (rest !== path || (newScheme === 'http' && scheme === 'https')) return 'elsewhere'
  if (newHost === host) return 'https'
  return newHost === `www.${host}` || host === `www.${newHost}` ? 'www' : 'elsewhere'
}
