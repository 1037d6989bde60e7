import type { TextMap, Texts } from './model-parts.ts'

/** `x-shoal-http` of a service. Each key is the name of a `shoal.http.*` label without that prefix. */
export interface HttpModel extends HttpSetModel {
  readonly routes?: Readonly<Record<string, HttpSetModel>>
}

export interface HttpSetModel {
  readonly host?: Texts
  readonly port?: string
  readonly path?: Texts
  readonly strip?: Texts
  readonly tls?: string
  readonly redirect?: string
  readonly www?: string
  readonly protocol?: string
  readonly timeout?: string
  readonly 'websocket-timeout'?: string
  readonly retry?: string
  readonly 'server-name'?: string
  readonly verify?: string
  readonly sticky?: string
  readonly weight?: string
  readonly auth?: string
  readonly 'forward-auth'?: string
  readonly 'forward-auth-headers'?: Texts
  readonly allow?: Texts
  readonly rate?: string
  readonly body?: string
  readonly cors?: Texts
  readonly 'cors-methods'?: Texts
  readonly 'cors-headers'?: Texts
  readonly 'cors-expose'?: Texts
  readonly 'cors-credentials'?: string
  readonly 'cors-max-age'?: string
  readonly compress?: Texts
  readonly 'redirect-paths'?: Texts
  readonly maintenance?: string
  readonly 'maintenance-allow'?: Texts
  readonly headers?: TextMap
  readonly 'request-headers'?: TextMap
}
