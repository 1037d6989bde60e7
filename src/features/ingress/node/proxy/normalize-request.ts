/** Condition for paths that may need normalization. All other paths are unambiguous. */
const NEEDS_NORMALIZING = String.raw`{ path -m reg '//|/\.|[^\w.~!$&()*+,=:@/-]' }`
/** Condition that the request has a path, which `OPTIONS *` does not. */
const HAS_PATH = '{ var(txn.sent) -m found }'
const HAS_DOT_SEGMENT = String.raw`{ var(txn.sent) -m reg -i '/(\.|%2e){1,2}(/|$)' }`
/** Converter that percent-encodes UTF-8 and the other characters that are always encoded in route paths. */
const PERCENT_ENCODE_CONVERTER = "url_enc,regsub('%(?=[89A-F]|22|3[CE]|5[BDE]|60|7[BCD])',%25,g),url_dec"
/** Converter that decodes the backslash, and the characters that route paths may contain literally. */
const PERCENT_DECODE_CONVERTER = "regsub('%(?!2[146-9A-CF]|3[ABD]|40|5C)',%25,g),url_dec"

/** Relaxes HAProxy's request parsing to allow unescaped UTF-8 in URLs, which curl and small devices send. */
export const RELAXED_PARSING_OPTIONS: readonly string[] = [
  '.if version_atleast(3.1)',
  'option accept-unsafe-violations-in-http-request',
  '.else',
  'option accept-invalid-http-request',
  '.endif',
]

/** Matches headers with a NUL byte, or with a name that is not a valid HTTP token. */
const BAD_HEADER = String.raw`\x00|(?m)^[\w!#$%&\x27*+.^\x60|~-]*+[^:\r]`
const IS_HTTP1 = '{ fc_http_major eq 1 }'
const IS_ABSOLUTE = '{ var(txn.authority) -m found }'

/**
 * Restores the other checks that RELAXED_PARSING_OPTIONS disable, so that proxy and task cannot parse a request
 * differently.
 */
export const REFUSE_MALFORMED: readonly string[] = [
  `http-request deny status 400 if ${IS_HTTP1} { req.hdrs -m reg '${BAD_HEADER}' }`,
  `http-request deny status 400 if { url -m sub '#' } || ${IS_HTTP1} !{ req.ver 1.1 1.0 }`,
  `http-request set-var(txn.authority) url,field(3,/),field(1,?),lower if ${IS_HTTP1} !{ url -m beg / * }`,
  `http-request deny status 400 if ${IS_ABSOLUTE} !{ req.fhdr(host),lower,strcmp(txn.authority) eq 0 }`,
  `http-request set-uri %[pathq] if ${IS_ABSOLUTE} { path -m found }`,
]

/** Returns rules that look up the path in variable `path`, and store its backend in variable `to`. */
type RenderBackendLookup = (to: string, path: string, condition?: string) => readonly string[]

/**
 * Rules that set `txn.to` to the backend for the normalized path, `txn.path`. Without normalization, `/%61dmin` would
 * bypass the route `/admin` and its access control. `normalPath` normalizes the paths in labels the same way.
 */
export function routeByPath(lookUp: RenderBackendLookup): readonly string[] {
  return [
    'http-request set-var(txn.path) path',
    ...lookUp('txn.to', 'txn.path'),
    // Fast path. The remaining rules handle unusual paths, and HAProxy's own responses, whose targets have no colon.
    `http-request allow if { var(txn.to) -m sub : } !${NEEDS_NORMALIZING}`,
    ...NORMALIZE_PATH_RULES,
    'http-request unset-var(txn.to)',
    ...lookUp('txn.to', 'txn.path'),
    ...rejectAmbiguousPath(lookUp),
    ...restoreOriginalPath(lookUp),
  ]
}

const NORMALIZE_PATH_RULES: readonly string[] = [
  'http-request set-var(txn.sent) path',
  `http-request set-var(txn.query) "pathq,regsub('^[^?]*',)"`,
  // The first two normalizers also change the query string.
  ...[
    'percent-decode-unreserved',
    'percent-to-uppercase',
    'path-merge-slashes',
    'path-strip-dot',
    'path-strip-dotdot full',
  ].map(normalizer => `http-request normalize-uri ${normalizer}`),
  `http-request set-var(txn.path) "path,${PERCENT_ENCODE_CONVERTER}"`,
]

/**
 * Rules that reject a path which an application could read as belonging to another route. Some programs decode before
 * splitting, treat backslashes as slashes, or drop parameters: `/x%2Fy` can be one segment or two.
 */
function rejectAmbiguousPath(lookUp: RenderBackendLookup): readonly string[] {
  const isOdd = '{ var(txn.other) -m found }'
  return [
    String.raw`http-request set-var(txn.other) "var(txn.path),${PERCENT_DECODE_CONVERTER},"` +
      String.raw`'regsub(\\\\,/,g),regsub(;[^/]*,,g),regsub(//+,/,g)' if { var(txn.path) -m reg '[%;\\]' }`,
    String.raw`http-request deny status 400 if { var(txn.other) -m reg '(^|/)\.\.?(/|$)' }`,
    ...lookUp('txn.also', 'txn.other', isOdd),
    `http-request deny status 400 if ${isOdd} { var(txn.also) -m found } !{ var(txn.also),strcmp(txn.to) eq 0 }`,
    `http-request deny status 400 if ${isOdd} !{ var(txn.also) -m found } { var(txn.to) -m found }`,
  ]
}

/**
 * Rules that restore the original path and query, which request signatures cover. The path stays normalized only if a
 * task that reads the original literally would serve content of another route.
 */
function restoreOriginalPath(lookUp: RenderBackendLookup): readonly string[] {
  return [
    ...lookUp('txn.literal', 'txn.sent'),
    `http-request set-var(txn.sent) var(txn.path) if ${HAS_DOT_SEGMENT}`,
    `http-request set-var(txn.sent) var(txn.path) if !{ var(txn.literal),strcmp(txn.to) eq 0 }`,
    `http-request set-uri %[var(txn.sent)]%[var(txn.query)] if ${HAS_PATH}`,
  ]
}
