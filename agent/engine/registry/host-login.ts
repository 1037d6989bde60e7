import { parseChallenge, type AuthChallenge } from './auth-challenge.ts'
import { followRedirects, isSameHost, smallText, type HttpConnections, type HttpReply } from './http-connections.ts'
import type { RegistryCredentials } from './registry-config.ts'
import { CredentialsMissing, RegistryRefusal, refusalOf } from './registry-error.ts'

/** The default and minimum lifetime of a token. Tokens are renewed before they expire. */
const TOKEN_LIFE_DEFAULT_S = 60
const TOKEN_MARGIN_MS = 10_000

interface Token {
  readonly value: string
  readonly untilMs: number
}

/** Authentication with one registry host: its challenge, its tokens, and the user's credentials for it, if any. */
export class HostLogin {
  readonly #connections: HttpConnections
  readonly #credentials: RegistryCredentials
  readonly #monotonicMs: () => number
  readonly #tokens = new Map<string, Token>()
  #challenge: AuthChallenge = { kind: 'none' }

  constructor(connections: HttpConnections, credentials: RegistryCredentials, monotonicMs: () => number) {
    this.#connections = connections
    this.#credentials = credentials
    this.#monotonicMs = monotonicMs
  }

  get kind(): AuthChallenge['kind'] {
    return this.#challenge.kind
  }

  /** Reads the challenge of a 401 response. @returns whether a retry can succeed */
  learn(reply: HttpReply): boolean {
    const challenge = parseChallenge(reply.headers.get('www-authenticate'))
    if (challenge.kind === 'none' || (challenge.kind === this.kind && this.#tokens.size === 0)) return false
    this.#challenge = challenge
    this.#tokens.clear()
    return true
  }

  /** @throws CredentialsMissing, RegistryRefusal, RegistryUnreachable */
  async headers(url: string, scopes: readonly string[], signal?: AbortSignal): Promise<Record<string, string>> {
    const { registrytoken, username } = this.#credentials
    if (registrytoken !== undefined) return { authorization: `Bearer ${registrytoken}` }
    switch (this.#challenge.kind) {
      case 'none':
        return {}
      case 'bearer':
        return { authorization: `Bearer ${await this.#token(scopes, signal)}` }
      case 'basic':
        if (username === undefined) throw new CredentialsMissing(url)
        return { authorization: this.#basic() }
    }
  }

  /** Requests a token without a scope, for a login. @returns the identity token */
  async fetchIdentity(signal?: AbortSignal): Promise<string> {
    const { token, refresh = '' } = await this.#fetchToken([], signal)
    this.#tokens.set('', token)
    return refresh
  }

  async #token(scopes: readonly string[], signal: AbortSignal | undefined): Promise<string> {
    const key = scopes.join(' ')
    const known = this.#tokens.get(key)
    if (known !== undefined && known.untilMs > this.#monotonicMs()) return known.value
    const { token } = await this.#fetchToken(scopes, signal)
    this.#tokens.set(key, token)
    return token.value
  }

  #basic(): string {
    const { username = '', password = '' } = this.#credentials
    return `Basic ${Buffer.from(`${username}:${password}`).toString('base64')}`
  }

  async #askForToken(url: string, signal: AbortSignal | undefined): Promise<HttpReply> {
    const headers: Record<string, string> =
      this.#credentials.username === undefined ? {} : { authorization: this.#basic() }
    return followRedirects('GET', url, at =>
      this.#connections.send('GET', at, isSameHost(url, at) ? { headers, signal } : { signal }),
    )
  }

  /** Token protocols: https://distribution.github.io/distribution/spec/auth/token/ and …/oauth/ */
  async #fetchToken(
    scopes: readonly string[],
    signal: AbortSignal | undefined,
  ): Promise<{ readonly token: Token; readonly refresh: string | undefined }> {
    if (this.#challenge.kind !== 'bearer') throw new RegistryRefusal(401, '', 'the registry gives no tokens')
    const { realm, service } = this.#challenge
    const { username, identitytoken } = this.#credentials
    const reply =
      identitytoken === undefined
        ? await this.#askForToken(tokenUrl(realm, service, scopes, username), signal)
        : await this.#connections.send('POST', realm, {
            headers: { 'content-type': 'application/x-www-form-urlencoded' },
            signal,
            body: () =>
              Buffer.from(
                new URLSearchParams({
                  grant_type: 'refresh_token',
                  refresh_token: identitytoken,
                  service,
                  client_id: 'docker',
                  scope: scopes.join(' '),
                }).toString(),
              ),
          })
    const text = await smallText(reply)
    if (reply.status >= 400) throw refusalOf(reply.status, text, reply.headers)
    const answer = parseObject(text)
    const value = [answer['token'], answer['access_token']].find(each => typeof each === 'string' && each !== '')
    if (typeof value !== 'string')
      throw new RegistryRefusal(reply.status, '', 'authorization server did not include a token in the response')
    const lifeS =
      typeof answer['expires_in'] === 'number'
        ? Math.max(answer['expires_in'], TOKEN_LIFE_DEFAULT_S)
        : TOKEN_LIFE_DEFAULT_S
    const refresh = answer['refresh_token']
    return {
      token: { value, untilMs: this.#monotonicMs() + lifeS * 1000 - TOKEN_MARGIN_MS },
      refresh: typeof refresh === 'string' ? refresh : undefined,
    }
  }
}

function tokenUrl(realm: string, service: string, scopes: readonly string[], account: string | undefined): string {
  const url = new URL(realm)
  if (service !== '') url.searchParams.set('service', service)
  for (const scope of scopes) url.searchParams.append('scope', scope)
  if (account !== undefined) {
    url.searchParams.set('account', account)
    if (scopes.length === 0) {
      url.searchParams.set('client_id', 'docker')
      url.searchParams.set('offline_token', 'true')
    }
  }
  return url.href
}

function parseObject(text: string): Readonly<Record<string, unknown>> {
  try {
    const value: unknown = JSON.parse(text)
    return typeof value === 'object' && value !== null ? (value as Readonly<Record<string, unknown>>) : {}
  } catch {
    return {}
  }
}
