import type { Answers } from '../../api/engine/answers.ts'
import type { ApiRequest } from './api-request.ts'
import type { Reply } from './reply.ts'

export type Handler<T = unknown> = (request: ApiRequest) => Promise<Reply<T>> | Reply<T>
/** A handler that answers as the route's row in `Answers` says, if it has one. */
export type HandlerOf<Row extends string> = Handler<Row extends keyof Answers ? Answers[Row] : unknown>
export type Method = 'GET' | 'HEAD' | 'POST' | 'PUT' | 'DELETE'

/**
 * A row of the route table. In `path`, `{id}` matches one segment and `{name...}` one or more (image names have
 * slashes). Only one literal suffix may follow the latter, e.g. `/images/{name...}/json`.
 */
export interface Route {
  readonly method: Method
  readonly path: string
  readonly handler: Handler
}

export function route<M extends Method, P extends string>(
  method: M,
  path: P,
  handler: NoInfer<HandlerOf<`${M} ${P}`>>,
): Route {
  return { method, path, handler }
}
