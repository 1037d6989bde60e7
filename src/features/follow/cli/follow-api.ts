import type { Answer, Path } from '../../../api/engine/answers.ts'
import { versionNeeded } from '../../../api/swarm/capability.ts'
import { hasCode, ShoalError } from '../../../base/errors.ts'
import { printError, type CliContext } from '../../../cli/cli-context.ts'
import { isUnknownRoute } from '../../../client/api-client.ts'
import { FOLLOWS_PATH, type FollowJson } from '../model/json.ts'

/** Calls an API route of followed stacks. @throws ShoalError `managers-outdated` if the daemon lacks the route */
export async function callFollowApi<M extends string, P extends string>(
  context: CliContext,
  method: M,
  path: Path<M, P>,
  body?: unknown,
): Promise<Answer<M, P>> {
  try {
    return await context.api().json<M, P>(method, path, { body, signal: context.signal })
  } catch (error) {
    if (!isUnknownRoute(error)) throw error
    const message = `following a repository needs ${versionNeeded('followed-stacks')} on all managers`
    throw new ShoalError('not-implemented', 'managers-outdated', message)
  }
}

export async function listFollows(context: CliContext): Promise<readonly FollowJson[]> {
  return callFollowApi(context, 'GET', FOLLOWS_PATH)
}

/**
 * Warns that a sync may undo a manual deployment or removal. The stack is not unfollowed automatically, because that
 * deletes keys which may be the only way to decrypt its secrets.
 */
export async function warnIfFollowed(context: CliContext, stack: string): Promise<void> {
  const warning = await readFollowWarning(context, stack)
  if (warning !== undefined) printError(context, warning)
}

/** The text of `warnIfFollowed`; undefined if the stack follows nothing, or the daemon does not tell. */
export async function readFollowWarning(context: CliContext, stack: string): Promise<string | undefined> {
  try {
    const follow = (await context.api().get(FOLLOWS_PATH)).find(({ Stack }) => Stack === stack)
    return (
      follow &&
      `Warning: this stack follows ${follow.Repository}. The next commit deploys ${stack} again if it changes the ` +
        `stack's files, and so does a sync. To end that: shoal stack unfollow ${stack}`
    )
  } catch (error) {
    if (hasCode(error, 'api-error')) return undefined
    throw error
  }
}
