import type { ProxyControl } from './proxy-control.ts'

/** How much of HAProxy's list of streams is read: that of about 3,500 requests and WebSockets. */
const LIST_BYTES_MAX = 1024 * 1024
/** A line of `show sess` for a route. Only backends of routes have a colon in their names. */
const STREAM = /^(\S+ \S+ \S+) .* be=(\S+):\S+ .* age=(\S+) .* rq\[f=(\w+)h.* rp\[[^\]]*an=(\w+)h/gm
/** HAProxy's CF_AUTO_CLOSE, which it sets once the whole request has arrived. */
const REQUEST_IS_COMPLETE = 0x8000
/** HAProxy's AN_RES_WAIT_HTTP. */
const AWAITS_RESPONSE = 0x40_0000

export interface WaitingRequest {
  /** HAProxy's name for the request, which a later request of the same connection may get again. */
  readonly id: string
  readonly service: string
  /** Whether it is ten seconds old. The age includes the time for which its connection was idle before. */
  readonly isOld: boolean
}

/**
 * The requests that wait for a response to begin, which uploads, downloads, event streams and WebSockets do not. The
 * access log has a request only once it ends, and that takes an hour if the visitor never gives up.
 * @throws `connect-failed` if HAProxy is not running
 */
export async function readWaitingRequests(control: Pick<ProxyControl, 'run'>): Promise<readonly WaitingRequest[]> {
  const streams = (await control.run(['show sess'], LIST_BYTES_MAX)).matchAll(STREAM)
  return [...streams].flatMap(([, id = '', service = '', age = '', request = '', response = '']) =>
    parseInt(request, 16) & REQUEST_IS_COMPLETE && parseInt(response, 16) & AWAITS_RESPONSE
      ? { id, service, isOld: !/^\ds$/.test(age) }
      : [],
  )
}
