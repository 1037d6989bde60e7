import type { BuildRequest } from '../../src/api/engine/build-request.ts'

/** An Authorization header for a git server, and the git config key that makes git send it. */
export interface GitAuthorization {
  /** "http.https://example.com/.extraHeader" */
  readonly setting: string
  readonly header: string
}

/**
 * Reads the credentials for an HTTP repository from BuildKit's standard secrets: GIT_AUTH_HEADER, or a token in
 * GIT_AUTH_TOKEN. A ".HOST" suffix limits a secret to one server.
 */
export async function gitAuthorization(
  remote: string,
  readSecret: BuildRequest['readSecret'],
): Promise<GitAuthorization | undefined> {
  if (readSecret === undefined || !/^https?:\/\//.test(remote) || !URL.canParse(remote)) return undefined
  const { origin, host } = new URL(remote)
  const setting = `http.${origin}/.extraHeader`
  for (const suffix of [`.${host}`, '']) {
    const header = secretLine(await readSecret(`GIT_AUTH_HEADER${suffix}`))
    if (header !== '') return { setting, header: `Authorization: ${header}` }
    const token = secretLine(await readSecret(`GIT_AUTH_TOKEN${suffix}`))
    if (token !== '')
      return { setting, header: `Authorization: basic ${Buffer.from(`x-access-token:${token}`).toString('base64')}` }
  }
  return undefined
}

/** The first line: files with a token often end with a line break. */
export function secretLine(secret: Uint8Array | undefined): string {
  const [line = ''] = Buffer.from(secret ?? [])
    .toString()
    .split(/\r?\n/)
  return line.trim()
}
