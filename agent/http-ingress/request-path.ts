/**
 * One spelling for each path, or `/%61dmin` would not meet the route of `/admin` and what protects it. Tasks get the
 * path as it was judged here. `normalPath` does the same for paths of labels.
 */
export const NORMALIZE_PATH: readonly string[] = [
  'percent-decode-unreserved',
  'percent-to-uppercase',
  'path-merge-slashes',
  'path-strip-dot',
  'path-strip-dotdot full',
].map(normalizer => `http-request normalize-uri ${normalizer}`)

/**
 * Sets `txn.other` to the path as a program reads it that decodes everything, takes backslashes for slashes and drops
 * parameters: `/x%2Fy` can be one name or two. Without such characters there is one reading.
 */
export const OTHER_READING: readonly string[] = [
  String.raw`http-request set-var(txn.other) 'path,url_dec,regsub(\\\\,/,g),regsub(;[^/]*,,g),regsub(//+,/,g)' ` +
    String.raw`if { path -m reg '[%;\\]' }`,
  String.raw`http-request deny status 400 if { var(txn.other) -m reg '(^|/)\.\.?(/|$)' }`,
]
