import { versionNeeded } from '../../../api/swarm/capability.ts'
import { isWildcard } from '../../../api/swarm/http/certificate-names.ts'
import { ShoalError } from '../../../base/errors.ts'
import type { CliContext } from '../../../cli/cli-context.ts'
import type { PreviewJson, PreviewRequest } from '../model.ts'
import type { Wildcard } from './compose/hosts.ts'

/** Creates a preview's record, or resets its expiry. @throws ShoalError `managers-outdated`, `api-error` */
export async function reservePreview(
  context: CliContext,
  request: PreviewRequest,
  isDryRun: boolean,
): Promise<PreviewJson> {
  return requirePreviewSupport(context.api().post(isDryRun ? '/shoal/previews/plan' : '/shoal/previews', request))
}

/** @throws ShoalError `managers-outdated`, `api-error` */
export async function listPreviews(context: CliContext): Promise<readonly PreviewJson[]> {
  return requirePreviewSupport(context.api().get('/shoal/previews'))
}

/** Lists the wildcard host names that have a route. Certificates of wildcards without a route are not renewed. */
export async function fetchWildcardHosts(context: CliContext): Promise<readonly Wildcard[]> {
  const { Routes } = await requirePreviewSupport(context.api().get('/shoal/ingress'))
  return Routes.flatMap(({ Host, TLS }) => (isWildcard(Host) ? { domain: Host.slice(2), tls: TLS } : []))
}

async function requirePreviewSupport<T>(answer: Promise<T>): Promise<T> {
  try {
    return await answer
  } catch (error) {
    if (!(error instanceof ShoalError) || error.code !== 'api-error' || error.kind !== 'not-found') throw error
    const message = `previews need ${versionNeeded('previews')} on all managers: upgrade them`
    throw new ShoalError('not-implemented', 'managers-outdated', message)
  }
}
