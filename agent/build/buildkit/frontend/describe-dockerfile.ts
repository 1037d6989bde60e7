import { answerSubrequest, isSubrequest } from '../../../dockerfile/subrequest.ts'
import { lintContext } from './check-definition.ts'
import { frontendRequest, notSupported, type FrontendOptions } from './frontend-request.ts'
import { clientSecretAccess, type FrontendDeps } from './frontend.ts'
import { openMainContext } from './main-context.ts'

/**
 * Answers `docker build --check` and `--call`: nothing is built.
 * @returns metadata of the result
 * @throws `not-supported`, `no-dockerfile`, mistakes in the Dockerfile
 */
export async function describeDockerfile(
  { requestid = '', ...options }: FrontendOptions,
  deps: FrontendDeps,
  signal: AbortSignal,
): Promise<Readonly<Record<string, string>>> {
  if (!isSubrequest(requestid)) throw notSupported(`the request ${requestid} (--call)`)
  const request = frontendRequest(options, { registryAuth: {}, secrets: new Map() })
  const { dockerfile, target } = request
  const filename = dockerfile === '' ? 'Dockerfile' : dockerfile
  const folders = { ...deps, ...clientSecretAccess(deps, signal) }
  const { definition, folder } = await openMainContext(options, folders, signal)
  await folder?.[Symbol.asyncDispose]()
  return answerSubrequest(requestid, definition.text, {
    filename,
    ...lintContext(definition, request, deps),
    allStages: target === '',
  })
}
