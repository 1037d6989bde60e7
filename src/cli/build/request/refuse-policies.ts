import { existsSync } from 'node:fs'
import { ShoalError } from '../../../base/errors.ts'
import type { Environment } from '../../../client/environment.ts'
import type { BuildFlags } from '../build-flags.ts'
import { defaultDockerfile } from './inputs.ts'

const VARIABLE = 'EXPERIMENTAL_BUILDKIT_SOURCE_POLICY'

/** A policy forbids sources, so a build must not go on as if there were none. @throws `not-supported` */
export function refusePolicies(path: string, flags: BuildFlags, environment: Environment): void {
  if (environment[VARIABLE]) throw refused(VARIABLE, 'unset it to build without the policy')
  const [other] = flags.policy.filter(text => !/^disabled=(1|t|true)$/i.test(text))
  if (other !== undefined) throw refused(`--policy ${other}`, 'only --policy disabled=true is known')
  const file = `${flags.file || defaultDockerfile(path)}.rego`
  if (flags.policy.length === 0 && existsSync(file))
    throw refused(file, 'add --policy disabled=true to build without it')
}

function refused(what: string, remedy: string): ShoalError {
  return new ShoalError('not-implemented', 'not-supported', `${what}: shoal build does not apply policies; ${remedy}`)
}
