import { answerSubrequest, isSubrequest } from '../../../dockerfile/subrequest.ts'
import { lintContext } from './check-definition.ts'
import { frontendRequest, notSupported, type FrontendOptions } from './frontend-request.ts'
import { clientSecretAccess, type FrontendParts } from './frontend.ts'
import { openMainContext } from './main-context.ts'

/**
 * Answers `docker build --check` and `--call`: nothing is built.
 * @returns metadata of the result
 * @throws `not-supported`, `no-dockerfile`, mistakes in the Dockerfile
 */
export async function describeDockerfile(
  { requestid = '', ...options }: FrontendOptions,
  parts: FrontendParts,
  signal: AbortSignal,
): Promise<Readonly<Record<string, string>>> {
  if (!isSubrequest(requestid)) throw notSupported(`the request ${requestid} (--call)`)
  const request = frontendRequest(options, { registryAuth: {}, secrets: new Map() })
  const { dockerfile, target } = request
  const filename = dockerfile === '' ? 'Dockerfile' : dockerfile
  const folders = { ...parts, ...clientSecretAccess(parts, signal) }
  const { definition, folder } = await openMainContext(options, folders, signal)
  await folder?.[Symbol.asyncDispose]()
  return answerSubrequest(requestid, definition.text, {
    filename,
    ...lintContext(definition, request, parts),
    allStages: target === '',
  })
}
