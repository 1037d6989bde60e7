import type { Maintenance, PathRedirect } from './http-step.ts'
import { badLabelText, badValue, listOf, readAddresses, readPath, switchOf, type Label } from './http-values.ts'
import { normalPath } from './normal-path.ts'
import type { OwnLabelSet } from './own-names.ts'

/** The page must fit into the proxy's smallest buffer. */
const PAGE_BYTES_MAX = 15_000
const REDIRECTS_MAX = 50
const DEFAULT_TEXT = 'This service is down for maintenance. Try again later.'
/** A redirect target. A URL must include a path, or else an appended request path could extend its host name. */
const REDIRECT_TARGET = /^(?:https?:\/\/[\w.:[\]-]{1,260})?\/[\x21-\x7e]{0,2000}$/

export function readMaintenance(set: OwnLabelSet): Maintenance | undefined {
  // The addresses may stay while the page is off.
  const except = set.read('maintenance-allow', readAddresses) ?? []
  const text = set.read('maintenance', readPage)
  return text === undefined ? undefined : { text, except }
}

function readPage(label: Label): string | undefined {
  const text = label.value.trim()
  if (text === '' || switchOf(label) === false) return undefined
  if (new TextEncoder().encode(text).length > PAGE_BYTES_MAX || /[^\P{Cc}\t\r\n]/u.test(text))
    throw badValue(label, `true, false, or a text or HTML page of at most ${PAGE_BYTES_MAX} bytes`)
  return switchOf(label) === true ? DEFAULT_TEXT : text
}

/** `FROM TO`, or `FROM TO permanent`, separated by commas. */
export function readPathRedirects(label: Label): readonly PathRedirect[] {
  const entries = listOf(label.value)
  if (entries.length === 0 || entries.length > REDIRECTS_MAX)
    throw badValue(label, `1 to ${REDIRECTS_MAX} redirects such as "/old /new"`)
  return entries.map(entry => {
    const [source = '', target = '', ...rest] = entry.split(/\s+/)
    const permanent = rest.join(' ') === 'permanent'
    if (!REDIRECT_TARGET.test(target) || (rest.length > 0 && !permanent))
      throw badValue(label, 'a redirect such as "/old /new" or "/docs/* https://docs.example.com/* permanent"', entry)
    const [isPrefix, keepsRest] = [source.endsWith('*'), target.endsWith('*')]
    const from = normalPath(readPath(label, source.replace(/\*$/, '')))
    const to = target.replace(/\*$/, '')
    if (keepsRest && !isPrefix) throw badValue(label, 'a redirect with * at the end of both paths', entry)
    const [path = ''] = to.split(/[?#]/, 1)
    if (isPrefix ? path.startsWith(from) : path === from) throw badLabelText(label, `${from} is redirected to itself`)
    return { from, isPrefix, to, keepsRest, permanent }
  })
}
