/** Who runs a command, for the history of stacks. */
import { userInfo } from 'node:os'
import { runProgram } from '../../system/run-program.ts'
import type { CliContext } from '../cli-context.ts'

const GIT_TIMEOUT_MS = 5_000
/** The environment variables that name the user who started a GitHub Actions or GitLab job. */
const ACTOR_VARIABLES = ['GITHUB_ACTOR', 'GITLAB_USER_LOGIN']

/** The actor of a CI job, else git's mail address, else the login name; '' if there is none. */
export async function readPerson(context: CliContext, folder = process.cwd()): Promise<string> {
  const actor = ACTOR_VARIABLES.map(name => context.environment[name]).find(Boolean)
  return actor ?? ((await askGit(context, folder, 'config', 'user.email')) || loginName())
}

/** The output of a git command; '' if it fails, or git is missing. */
export async function askGit(context: CliContext, folder: string, ...args: readonly string[]): Promise<string> {
  const signal = AbortSignal.any([context.signal, AbortSignal.timeout(GIT_TIMEOUT_MS)])
  const options = { folder, environment: context.environment, signal }
  const result = await runProgram(['git', '--no-optional-locks', ...args], options).catch(() => undefined)
  return result?.status === 0 ? result.stdout.trim() : ''
}

function loginName(): string {
  try {
    return userInfo().username
  } catch {
    // The user of a container often has no entry in /etc/passwd.
    return ''
  }
}
