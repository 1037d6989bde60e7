import { ProviderApi, type ApiSettings } from './provider-api.ts'

/** Renewal interval: access tokens last an hour or longer. */
const TOKEN_AGE_MAX_MS = 30 * 60_000

/** Returns `authorize` for an API whose bearer tokens come from the OAuth 2 token endpoint in `settings`. */
export function oauthBearer(
  settings: Omit<ApiSettings, 'authorize' | 'readRefusal'>,
  grant: () => Record<string, string>,
): ApiSettings['authorize'] {
  const api = new ProviderApi({
    ...settings,
    authorize: async () => ({}),
    readRefusal: body => {
      const { error, error_description } = JSON.parse(body) as { error: string; error_description?: string }
      const isBusy = error === 'temporarily_unavailable' || error === 'server_error'
      const reason = typeof error !== 'string' ? undefined : isBusy ? 'busy' : 'credentials'
      return { code: reason === undefined ? undefined : error, message: error_description, reason }
    },
  })
  let token: { readonly value: string; readonly atMs: number } | undefined
  return async () => {
    const atMs = settings.clock.monotonicMs()
    if (token === undefined || atMs - token.atMs > TOKEN_AGE_MAX_MS) {
      const form = new URLSearchParams(grant()).toString()
      token = { value: (await api.json<{ access_token: string }>('POST', '', { form })).access_token, atMs }
    }
    return { authorization: `Bearer ${token.value}` }
  }
}
