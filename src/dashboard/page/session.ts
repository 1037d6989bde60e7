import { KEY_PROTOCOL_PREFIX, SESSION_PATH, SOCKET_PROTOCOL, type Session } from '../../api/dashboard/access.ts'
import type { Answer, Path } from '../../api/engine/answers.ts'

/** The session is kept in sessionStorage, because a cookie for 127.0.0.1 would be shared by pages on all ports. */
const STORAGE_KEY = 'shoal.session'

export function storedSession(): Session | undefined {
  return (JSON.parse(sessionStorage.getItem(STORAGE_KEY) ?? 'null') as Session | null) ?? undefined
}

/** Whether the URL fragment holds the token of a sign-in link, rather than the path of a view. */
export function hasToken(): boolean {
  return /^#[^/]/.test(location.hash)
}

/** Exchanges the link's token for a session, or continues the one of this tab. @throws Error with the gate's reason */
export async function signIn(): Promise<Session> {
  if (hasToken()) {
    const Token = location.hash.slice(1)
    history.replaceState(null, '', '#/')
    sessionStorage.setItem(STORAGE_KEY, JSON.stringify(await request(undefined, 'POST', SESSION_PATH, { Token })))
  }
  const session = storedSession()
  if (session === undefined) throw new Error('this tab has no session')
  return session
}

/**
 * Revokes the session, and empties the tab's storage, whose drafts may hold passwords.
 * @throws RequestError if the session is still valid; the tab has then forgotten it all the same
 */
export async function signOut(session: Session): Promise<void> {
  sessionStorage.clear()
  await request(session, 'DELETE', SESSION_PATH)
}

export class RequestError extends Error {
  readonly status: number
  constructor(status: number, message: string) {
    super(message)
    this.status = status
  }
}

/** A request to the Engine API through the gate. @throws RequestError */
export async function request<M extends string, P extends string>(
  session: Session | undefined,
  method: M,
  path: Path<M, P>,
  body?: object,
  signal?: AbortSignal,
): Promise<Answer<M, P>> {
  const response = await send(session, method, path, body, signal)
  const text = await response.text()
  return (isJson(response) && text !== '' ? JSON.parse(text) : undefined) as Answer<M, P>
}

/** GETs a path and returns the body as text, for responses such as JSON lines. */
export async function requestText(session: Session, path: string, signal?: AbortSignal): Promise<string> {
  return (await send(session, 'GET', path, undefined, signal)).text()
}

async function send(
  session: Session | undefined,
  method: string,
  path: string,
  body: object | undefined,
  signal: AbortSignal | undefined,
): Promise<Response> {
  const response = await fetch(path, {
    method,
    signal: signal ?? null,
    headers: {
      ...(session !== undefined && { authorization: `Bearer ${session.Key}` }),
      ...(body !== undefined && { 'content-type': 'application/json' }),
    },
    ...(body !== undefined && { body: JSON.stringify(body) }),
  })
  if (response.ok) return response
  const text = await response.text()
  const answer = (isJson(response) && text !== '' ? JSON.parse(text) : undefined) as
    | { readonly message?: string }
    | undefined
  const message = (answer?.message ?? (text || response.statusText)).replace(/^rpc error: code = \w+ desc = /, '')
  throw new RequestError(response.status, message)
}

function isJson({ headers }: Response): boolean {
  return headers.get('content-type')?.includes('json') === true
}

export function openSocket({ Key }: Session, path: string): WebSocket {
  const url = `${location.protocol === 'https:' ? 'wss' : 'ws'}://${location.host}${path}`
  return new WebSocket(url, [SOCKET_PROTOCOL, `${KEY_PROTOCOL_PREFIX}${Key}`])
}
