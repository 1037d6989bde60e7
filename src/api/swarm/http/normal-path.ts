const UNRESERVED = /[\w.~-]/

/** Normalizes a path as the proxy does for requests: `/x/..//%61` becomes `/a`. */
export function normalPath(path: string): string {
  const decoded = path.replaceAll(/%[0-9A-Fa-f]{2}/g, code => {
    const character = String.fromCharCode(parseInt(code.slice(1), 16))
    return UNRESERVED.test(character) ? character : code.toUpperCase()
  })
  const parts: string[] = []
  const [, ...segments] = decoded.replaceAll(/\/{2,}/g, '/').split('/')
  for (const [at, segment] of segments.entries()) {
    const isLast = at === segments.length - 1
    if (segment === '..') parts.pop()
    if (segment !== '..' && segment !== '.') parts.push(segment)
    else if (isLast) parts.push('')
  }
  return `/${parts.join('/')}`
}
