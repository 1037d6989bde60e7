import { execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { createServer, type Server } from 'node:https'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { exportJWK, generateKeyPair, SignJWT, UnsecuredJWT, type CryptoKey } from 'jose'
import Provider from 'oidc-provider'
import { LAB_ADDRESS, listener } from '../../../../support/channel-servers.ts'
import type { Lab } from '../../../../support/lab.ts'
import { ORIGIN } from './job.ts'

export const CLIENT = { id: 'dashboard', secret: 'secret-of-the-client' }
/** By person. */
const GROUPS: Readonly<Record<string, readonly string[]>> = { ada: ['staff', 'ops'], vic: ['staff'], eve: ['guests'] }

/** oidc-provider beside a lab's hosts. It also issues the tokens of CI jobs, as GitHub Actions does. */
export class OidcProvider implements Disposable {
  readonly #folder = mkdtempSync(join(tmpdir(), 'shoal-oidc-'))
  readonly caPath = join(this.#folder, 'cert.pem')
  issuer = ''
  /** Who signs in next. */
  person = 'ada'
  /** Accepts the client's secret in this place only, as Authelia: https://github.com/authelia/authelia/pull/10131 */
  secretIn: 'header' | 'body' | undefined
  /** Has roles in the access token only, as Keycloak: https://github.com/keycloak/keycloak/issues/14356 */
  hasRealmRoles = false
  #key: CryptoKey | undefined
  #server: Server | undefined

  constructor() {
    const names = ['-subj', '/CN=provider', '-addext', `subjectAltName=IP:${LAB_ADDRESS}`]
    const files = ['-keyout', join(this.#folder, 'key.pem'), '-out', this.caPath]
    const key = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256']
    execFileSync('openssl', ['req', '-x509', '-nodes', '-days', '2', ...key, ...names, ...files], { stdio: 'ignore' })
  }

  async start(lab: Lab): Promise<void> {
    const socket = await listener(lab)
    this.issuer = `https://${LAB_ADDRESS}:${(socket.address() as AddressInfo).port}`
    const { privateKey } = await generateKeyPair('RS256', { extractable: true })
    this.#key = privateKey
    const provider = new Provider(this.issuer, {
      jwks: { keys: [{ ...(await exportJWK(privateKey)), kid: 'one' }] },
      clients: [
        { client_id: CLIENT.id, client_secret: CLIENT.secret, redirect_uris: [`${ORIGIN}/shoal/public/sso/callback`] },
      ],
      claims: { profile: ['preferred_username'], groups: ['groups'] },
      findAccount: (_, sub) => ({
        accountId: sub,
        claims: () => ({ sub, preferred_username: sub, groups: GROUPS[sub] }),
      }),
      features: { devInteractions: { enabled: false } },
      cookies: { keys: ['of the test'] },
    })
    provider.use(async (context, next) => {
      const { headers } = context.req
      // The provider's own access token stands in the place of the signature.
      if (headers.authorization) headers.authorization = headers.authorization.replace(/^Bearer .*\./, 'Bearer ')
      await next()
      if (!this.hasRealmRoles || context.path !== '/token') return
      const tokens = context.body as { access_token: string }
      tokens.access_token =
        new UnsecuredJWT({ realm_access: { roles: GROUPS[this.person] } }).encode() + tokens.access_token
    })
    const pair = { cert: readFileSync(this.caPath), key: readFileSync(join(this.#folder, 'key.pem')) }
    this.#server = createServer(pair, (request, response) => void this.#answer(provider, request, response))
    this.#server.listen(socket)
  }

  async jobToken(claims: object, key = this.#key): Promise<string> {
    const usual = { iss: this.issuer, aud: ORIGIN, exp: Date.now() / 1000 + 300, run_id: '17' }
    return new SignJWT({ ...usual, repository: 'acme/shop', ref: 'refs/heads/main', ...claims })
      .setProtectedHeader({ alg: 'RS256', kid: 'one' })
      .sign(key as CryptoKey)
  }

  [Symbol.dispose](): void {
    this.#server?.close().closeAllConnections()
    rmSync(this.#folder, { recursive: true })
  }

  async #answer(provider: Provider, request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { pathname, searchParams } = new URL(request.url ?? '', this.issuer)
    if (pathname === '/actions' && request.headers.authorization === 'Bearer of-the-job')
      return void response.end(JSON.stringify({ value: await this.jobToken({ aud: searchParams.get('audience') }) }))
    if (pathname === '/token' && this.secretIn === (request.headers.authorization ? 'body' : 'header'))
      return void response.writeHead(401, { 'content-type': 'application/json' }).end('{"error":"invalid_client"}')
    if (!pathname.startsWith('/interaction/')) return provider.callback()(request, response)
    const { params } = await provider.interactionDetails(request, response)
    const grant = new provider.Grant({ accountId: this.person, clientId: CLIENT.id })
    grant.addOIDCScope(String(params['scope']))
    const result = { login: { accountId: this.person }, consent: { grantId: await grant.save() } }
    await provider.interactionFinished(request, response, result)
  }
}
