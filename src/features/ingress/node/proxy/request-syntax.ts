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
