import type { PathRedirect, StepOf } from '../../../../api/swarm/http/http-step.ts'
import { rewriteRules } from './pattern-rules.ts'
import { escapedFormat, quoted } from './quote.ts'
import { isSet, QUERY, type StepContext } from './step-rules.ts'

const ORIGIN = '%[var(txn.scheme)]://%[req.hdr(host)]'

/** As in Traefik: other methods get the codes that make clients keep them. @param location a log format */
export function redirect(location: string, permanent: boolean, condition: string): readonly string[] {
  const rule = (code: number): string =>
    `http-request redirect code ${code} location ${quoted(location)} if ${condition}`
  return [`${rule(permanent ? 301 : 302)} { method GET }`, rule(permanent ? 308 : 307)]
}

export function toHttps(permanent: boolean, condition: string): readonly string[] {
  return redirect('https://%[var(txn.host)]%[pathq]', permanent, condition)
}

export function wwwRules({ change }: StepOf<'www'>): readonly string[] {
  const host = change === 'add' ? 'www.%[var(txn.host)]' : String.raw`%[var(txn.host),regsub(^www\.,)]`
  return [`http-request redirect code 308 location '%[var(txn.scheme)]://${host}%[pathq]'`]
}

export function regexRedirectRules(
  { rewrite, permanent }: StepOf<'redirectRegex'>,
  { path, bufferBytes }: StepContext,
): readonly string[] {
  const isChanged = `${isSet('txn.result')} !{ var(txn.result),strcmp(txn.subject) eq 0 }`
  return [
    `http-request set-var-fmt(txn.subject) ${quoted(`${ORIGIN}%[${path}]${QUERY}`)}`,
    ...rewriteRules(rewrite, bufferBytes),
    ...redirect('%[var(txn.result)]', permanent, isChanged),
  ]
}

export function pathRedirectRules({ redirects }: StepOf<'redirectPaths'>, { path }: StepContext): readonly string[] {
  return redirects.flatMap(each =>
    redirect(
      locationOf(each, path),
      each.permanent,
      `{ ${path} -m ${each.isPrefix ? 'beg' : 'str'} ${quoted(each.from)} }`,
    ),
  )
}

/** With the host, or the rest of a path could make `//another.host` of it. */
function locationOf({ from, to, keepsRest }: PathRedirect, path: string): string {
  const rest = keepsRest ? `%[${path},bytes(${from.length})]` : ''
  return `${to.startsWith('/') ? ORIGIN : ''}${escapedFormat(to)}${rest}${/[?#]/.test(to) ? '' : QUERY}`
}
