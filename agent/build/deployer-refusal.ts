import { ShoalError } from '../../src/base/errors.ts'

/** The error for a feature that deployers' builds may not use. @param what the feature, as the message names it */
export function notForDeployers(what: string, remedy = ''): ShoalError {
  const message = `a deployer's build may not use ${what}${remedy === '' ? '' : `; ${remedy}`}`
  return new ShoalError('permission-denied', 'out-of-scope', message)
}

export const GIT_REPOSITORY_REMEDY = 'check it out beside the project, and name the folder in build.additional_contexts'
