import { versionNeeded } from '../../../api/swarm/capability.ts'
import { hasCode, messageOf, ShoalError } from '../../../base/errors.ts'
import type { CliContext } from '../../../cli/cli-context.ts'

/** A request for the images of stacks. @throws ShoalError `managers-outdated` if a manager cannot keep them */
export async function askCluster<T>(
  { api, signal }: CliContext,
  method: string,
  path: string,
  body?: object,
): Promise<T> {
  try {
    return await api().json<T>(method, path, { body, signal, isUnversioned: true })
  } catch (cause) {
    if (!hasCode(cause, 'api-error')) throw cause
    const [need, said] = [versionNeeded('cluster-builds'), messageOf(cause)]
    const isUnknown = said.endsWith('page not found')
    if (!isUnknown && !said.includes('on all managers; upgrade')) throw cause
    const message = isUnknown ? `builds in the cluster and mounted folders need ${need}; upgrade the managers` : said
    throw new ShoalError('failed-precondition', 'managers-outdated', message, { cause })
  }
}
