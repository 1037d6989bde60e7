import type { IncomingHttpHeaders } from 'node:http'
import { API_VERSION_MAX, olderOf, type ApiVersion } from './api-version.ts'

/** On requests between nodes: the API version of the client's original request. */
export const ASKED_VERSION_HEADER = 'x-shoal-api-version'

/**
 * Upper limit of `writtenFor` for clients that name no version or accept any: the newest version that still has all
 * fields such clients read.
 */
const UNVERSIONED_MAX: ApiVersion = { major: 1, minor: 50 }
/** SDKs that request the daemon's newest version, whichever it is. */
const TAKES_ANY_VERSION = /^(docker-sdk-python\/[0-7]\.|docker-compose\/1\.|ansible-community\.docker)/

export interface ClientVersion {
  /** Fields added up to this version are in the response. */
  readonly version: ApiVersion
  /**
   * The version that the client's code is assumed to be written for, which may be older than `version`. Fields removed
   * up to this version are not in the response (D-777).
   */
  readonly writtenFor: ApiVersion
}

/** @param inPath undefined: the request's path has no version */
export function clientVersion(inPath: ApiVersion | undefined, headers: IncomingHttpHeaders): ClientVersion {
  const [, major, minor] = /^(\d{1,4})\.(\d{1,4})$/.exec(String(headers[ASKED_VERSION_HEADER] ?? '')) ?? []
  const asked = major === undefined ? inPath : { major: Number(major), minor: Number(minor) }
  const version = olderOf(asked ?? API_VERSION_MAX, API_VERSION_MAX)
  const mayReadRemovedFields = asked === undefined || TAKES_ANY_VERSION.test(headers['user-agent'] ?? '')
  return { version, writtenFor: mayReadRemovedFields ? olderOf(version, UNVERSIONED_MAX) : version }
}
