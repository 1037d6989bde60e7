import { quoted } from './quote.ts'

const PAGE = '<!doctype html><meta charset=utf-8><meta name=viewport content=width=device-width><title>'

/** Set for clients that want a page: browsers. */
export const DETECT_BROWSER = 'http-request set-var(txn.html) bool(true) if { req.hdr(accept) -m sub text/html }'

/** Answers from the proxy itself, as a page for browsers and as a line for programs. */
export function answer(status: number, text: string, condition: string, headers = ''): readonly string[] {
  const rule = (type: string, body: string, also: string): string =>
    `http-request return status ${status} content-type ${type} string ${body}${headers} if ${also}${condition}`
  return [
    rule(
      quoted('text/html; charset=utf-8'),
      quoted(`${PAGE}${status}</title><p>${text}`),
      '{ var(txn.html) -m found } ',
    ),
    rule('text/plain', `${quoted(text)}"\\n"`, '!{ var(txn.html) -m found } '),
  ]
}

/** Says when to try again. */
export const RETRY_LATER = ' hdr Retry-After 5 hdr Cache-Control no-store'

const NO_TASK = 'The service is starting, or has no running task. Try again in a few seconds.'
/** Marks the answers whose type is still to be set. */
const MARK = 'x-shoal-answer'

/** What a client gets when no task takes the request: the proxy has one such answer for all its backends. */
export const NO_TASK_ANSWER =
  `http-error status 503 content-type text/plain lf-string ` +
  `'%[var(txn.html),bool,iif(${PAGE}503</title><p>,)]${NO_TASK}'"\\n"${RETRY_LATER} hdr ${MARK} 1`

export const TYPE_OF_ANSWER: readonly string[] = [
  `http-after-response set-header Content-Type 'text/html; charset=utf-8' ` +
    `if { var(txn.html) -m found } { res.hdr(${MARK}) -m found }`,
  `http-after-response del-header ${MARK}`,
]
