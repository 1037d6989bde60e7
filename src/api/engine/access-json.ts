import type { ApiRole, Role } from '../dashboard/access.ts'

/** Prefix of every stored token, so that secret scanners can recognise leaked ones. */
export const TOKEN_PREFIX = 'shoal_'
export const EXCHANGE_PATH = '/shoal/public/token'
/** `GET` says whether single sign-on is set up; a browser goes to `…/start`, and returns to `…/callback`. */
export const SIGN_ON_PATH = '/shoal/public/sso'
/** The `Upgrade` value that clients send to a gate instead of `h2c`, which proxies strip. */
export const TUNNELLED_H2C = 'shoal-tunnel'

/** Body of `POST /shoal/tokens`. With `Stacks` the role is deployer. `Seconds` is the token's lifetime. */
export interface TokenRequest {
  readonly Name: string
  readonly Role?: Role
  readonly Stacks?: readonly string[]
  readonly Seconds: number
}

/** Row of `GET /shoal/tokens`. */
export interface TokenJson {
  readonly ID: string
  readonly Name: string
  /** `session`: of a person who has signed in by single sign-on. */
  readonly Kind: 'token' | 'invitation' | 'session'
  readonly Role: ApiRole
  readonly Stacks: readonly string[]
  readonly CreatedAt: string
  readonly ExpiresAt: string
}

/** The address at which the cluster accepts tokens. */
export interface GateJson {
  /** `https://HOST`; empty if this manager knows of no gate. */
  readonly Origin: string
}

export interface CreatedToken extends TokenJson, GateJson {
  /** The token's secret value, which the cluster does not store. */
  readonly Token: string
}

/**
 * A rule that lets matching OIDC tokens be exchanged for a deployer token that lasts `Seconds`. Body of `POST
 * /shoal/trusts`, and row of `GET`.
 */
export interface TrustJson {
  readonly Name: string
  readonly Issuer: string
  /** Empty: the address of the gate. */
  readonly Audience: string
  /** All must match; `*` stands for any text. */
  readonly Claims: Readonly<Record<string, string>>
  readonly Stacks: readonly string[]
  readonly Seconds: number
}

/** Body of `POST` to EXCHANGE_PATH. */
export interface ExchangeRequest {
  readonly IDToken: string
}

export interface ExchangedToken {
  readonly Token: string
  readonly Stacks: readonly string[]
  readonly ExpiresAt: string
}

/** Body of `PUT /shoal/sso`. `GET` returns the same without `ClientSecret`. `Seconds` is the lifetime of a session. */
export interface SignOnJson {
  readonly Issuer: string
  readonly ClientID: string
  readonly ClientSecret?: string
  readonly Scopes: readonly string[]
  readonly GroupsClaim: string
  /** Roles by group name. */
  readonly Roles: Readonly<Record<string, Role>>
  readonly Seconds: number
}

declare module './answers.ts' {
  interface Answers {
    'GET /shoal/tokens': readonly TokenJson[]
    'POST /shoal/tokens': CreatedToken
    'DELETE /shoal/tokens/{name}': void
    'GET /shoal/trusts': readonly TrustJson[]
    'POST /shoal/trusts': TrustJson & GateJson
    'DELETE /shoal/trusts/{name}': void
    'GET /shoal/sso': SignOnJson & GateJson
    'PUT /shoal/sso': SignOnJson & GateJson
    'DELETE /shoal/sso': void
    'GET /shoal/public/sso': { readonly IsOn: boolean }
    'POST /shoal/public/token': ExchangedToken
  }
}
