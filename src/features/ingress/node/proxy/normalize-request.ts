/** Other paths have one spelling and one reading. */
const NEEDS_NORMALIZING = String.raw`{ path -m reg '//|/\.|[^\w.~!$&()*+,=:@/-]' }`
/** `OPTIONS *` has none. */
const HAS_PATH = '{ var(txn.sent) -m found }'
const HAS_DOT_SEGMENT = String.raw`{ var(txn.sent) -m reg -i '/(\.|%2e){1,2}(/|$)' }`
/** Escapes UTF-8 and the other characters that labels have only as escapes. */
const ESCAPE = "url_enc,regsub('%(?=[89A-F]|22|3[CE]|5[BDE]|60|7[BCD])',%25,g),url_dec"
/** Decodes the characters that labels may have as they are, and the backslash. */
const DECODE = "regsub('%(?!2[146-9A-CF]|3[ABD]|40|5C)',%25,g),url_dec"

/** HAProxy refuses unescaped UTF-8 in a URL, which curl and small devices send, unless it is told to check less. */
export const ACCEPT_UTF8: readonly string[] = [
  '.if version_atleast(3.1)',
  'option accept-unsafe-violations-in-http-request',
  '.else',
  'option accept-invalid-http-request',
  '.endif',
]

/** A NUL byte, or a name that is no token. */
const BAD_HEADER = String.raw`\x00|(?m)^[\w!#$%&\x27*+.^\x60|~-]*+[^:\r]`
const IS_HTTP1 = '{ fc_http_major eq 1 }'
const IS_ABSOLUTE = '{ var(txn.authority) -m found }'

/** The other checks that this option turns off. Without them, proxy and task could read one request differently. */
export const REFUSE_MALFORMED: readonly string[] = [
  `http-request deny status 400 if ${IS_HTTP1} { req.hdrs -m reg '${BAD_HEADER}' }`,
  `http-request deny status 400 if { url -m sub '#' } || ${IS_HTTP1} !{ req.ver 1.1 1.0 }`,
  `http-request set-var(txn.authority) url,field(3,/),field(1,?),lower if ${IS_HTTP1} !{ url -m beg / * }`,
  `http-request deny status 400 if ${IS_ABSOLUTE} !{ req.fhdr(host),lower,strcmp(txn.authority) eq 0 }`,
  `http-request set-uri %[pathq] if ${IS_ABSOLUTE} { path -m found }`,
]

/** Rules that set a variable to the backend for the path in another. */
type BackendLookup = (to: string, path: string, condition?: string) => readonly string[]

/**
 * Sets `txn.to` to the backend of the normalized path, `txn.path`, or `/%61dmin` would miss the route of `/admin` and
 * what protects it. `normalPath` does the same for paths of labels.
 */
export function routeByPath(lookUp: BackendLookup): readonly string[] {
  return [
    'http-request set-var(txn.path) path',
    ...lookUp('txn.to', 'txn.path'),
    // The rest of the frontend is for odd paths and for the proxy's own answers, whose targets have no colon.
    `http-request allow if { var(txn.to) -m sub : } !${NEEDS_NORMALIZING}`,
    ...NORMALIZE,
    'http-request unset-var(txn.to)',
    ...lookUp('txn.to', 'txn.path'),
    ...rejectAmbiguousPath(lookUp),
    ...restoreOriginalPath(lookUp),
  ]
}

const NORMALIZE: readonly string[] = [
  'http-request set-var(txn.sent) path',
  `http-request set-var(txn.query) "pathq,regsub('^[^?]*',)"`,
  // The first two change the query too.
  ...[
    'percent-decode-unreserved',
    'percent-to-uppercase',
    'path-merge-slashes',
    'path-strip-dot',
    'path-strip-dotdot full',
  ].map(normalizer => `http-request normalize-uri ${normalizer}`),
  `http-request set-var(txn.path) "path,${ESCAPE}"`,
]

/**
 * Some programs decode a path before they split it, take backslashes for slashes and drop parameters: `/x%2Fy` can be
 * one name or two. A path that has another route when it is read like that is refused.
 */
function rejectAmbiguousPath(lookUp: BackendLookup): readonly string[] {
  const isOdd = '{ var(txn.other) -m found }'
  return [
    String.raw`http-request set-var(txn.other) "var(txn.path),${DECODE},"` +
      String.raw`'regsub(\\\\,/,g),regsub(;[^/]*,,g),regsub(//+,/,g)' if { var(txn.path) -m reg '[%;\\]' }`,
    String.raw`http-request deny status 400 if { var(txn.other) -m reg '(^|/)\.\.?(/|$)' }`,
    ...lookUp('txn.also', 'txn.other', isOdd),
    `http-request deny status 400 if ${isOdd} { var(txn.also) -m found } !{ var(txn.also),strcmp(txn.to) eq 0 }`,
    `http-request deny status 400 if ${isOdd} !{ var(txn.also) -m found } { var(txn.to) -m found }`,
  ]
}

/**
 * Signatures cover the path and query as they were sent, so tasks get those. They get the normalized path only where
 * one that takes it literally would serve what belongs to another route.
 */
function restoreOriginalPath(lookUp: BackendLookup): readonly string[] {
  return [
    ...lookUp('txn.literal', 'txn.sent'),
    `http-request set-var(txn.sent) var(txn.path) if ${HAS_DOT_SEGMENT}`,
    `http-request set-var(txn.sent) var(txn.path) if !{ var(txn.literal),strcmp(txn.to) eq 0 }`,
    `http-request set-uri %[var(txn.sent)]%[var(txn.query)] if ${HAS_PATH}`,
  ]
}
