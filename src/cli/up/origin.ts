/** Where a deployment comes from, and what it would change about the origin of its stack. */
import { userInfo } from 'node:os'
import type { StackOrigin, StackRequest } from '../../api/engine/stack-json.ts'
import type { Service, ServiceSpec } from '../../api/engine/swarm-json.ts'
import { someNames } from '../../api/swarm/trouble/new-trouble.ts'
import { runProgram } from '../../system/run-program.ts'
import type { CliContext } from '../cli-context.ts'
import type { Risk } from './check-plan.ts'

const GIT_LIMIT_MS = 5_000
/** The variables that name who has started a job of GitHub Actions or GitLab. */
const ACTOR_VARIABLES = ['GITHUB_ACTOR', 'GITLAB_USER_LOGIN']

/** The variables that the files use, with whether each has a value. Undefined: it is not set at all. */
export type UsedVariables = ReadonlyMap<string, boolean | undefined>

/** Without git, or outside a checkout, only the person and the variables are known. */
export async function readOrigin(context: CliContext, folder: string, variables: UsedVariables): Promise<StackOrigin> {
  const signal = AbortSignal.any([context.signal, AbortSignal.timeout(GIT_LIMIT_MS)])
  const git = async (...args: readonly string[]): Promise<string> => {
    const options = { folder, environment: context.environment, signal }
    const result = await runProgram(['git', '--no-optional-locks', ...args], options).catch(() => undefined)
    return result?.status === 0 ? result.stdout.trim() : ''
  }
  const [remote, prefix, status, email] = await Promise.all([
    git('config', 'remote.origin.url'),
    git('rev-parse', '--show-prefix'),
    git('status', '--porcelain=v2', '--branch', '--untracked-files=no'),
    git('config', 'user.email'),
  ])
  const actor = ACTOR_VARIABLES.map(name => context.environment[name]).find(Boolean)
  return {
    Repository: repositoryOf(remote),
    Folder: prefix.replace(/\/$/, ''),
    Commit: /^# branch\.oid ([0-9a-f]+)$/m.exec(status)?.[1] ?? '',
    Modified: /^[^#]/m.test(status),
    Person: actor ?? (email || loginName()),
    Variables: [...variables].flatMap(([name, hasValue]) => (hasValue === true ? name : [])).sort(),
  }
}

/** One spelling for the addresses of a repository, without the token that a CI job has in its own. */
export function repositoryOf(remote: string): string {
  const address = remote.includes('://') ? remote : remote.replace(/^([^/]+?):\/?/, 'ssh://$1/')
  // A clone of a folder says nothing about the project.
  if (!URL.canParse(address) || address.startsWith('file:')) return ''
  const { hostname, pathname } = new URL(address)
  return `${hostname}${pathname.replace(/(\.git)?\/*$/, '')}`.toLowerCase()
}

function loginName(): string {
  try {
    return userInfo().username
  } catch {
    // The user of a container often has no entry in /etc/passwd.
    return ''
  }
}

/** A risk if both deployments name their project, and the two differ. */
export function otherProject(stack: string, last: StackOrigin | undefined, now: StackOrigin | undefined): Risk[] {
  if (!last?.Repository || !now?.Repository) return []
  const [was, is] = [last, now].map(({ Repository, Folder }) => [Repository, Folder].filter(Boolean).join('/'))
  const text =
    `the stack ${stack} was deployed from ${was}${last.Person ? ` by ${last.Person}` : ''}, and this is ${is}. ` +
    'It would get the data of that project; for a stack of its own, give a name with -p'
  return was === is ? [] : [{ kind: 'foreign', text }]
}

/** A risk if variables that had a value are no longer set, as in a checkout that lacks the ignored `.env`. */
export function lostVariables(
  { Services }: StackRequest,
  used: UsedVariables,
  { origin, services }: { readonly origin: StackOrigin | undefined; readonly services: readonly Service[] },
): Risk[] {
  const isUnset = (name: string): boolean => used.has(name) && used.get(name) === undefined
  // Also for stacks without an origin, and for variables that a service takes from the shell as they are.
  const emptied = (Services ?? []).flatMap(wanted => {
    const before = variablesOf(services.find(({ Spec }) => Spec?.Name === wanted.Name)?.Spec)
    return [...variablesOf(wanted)].flatMap(([name, value]) =>
      before.get(name) && (value === undefined || (value === '' && isUnset(name))) ? name : [],
    )
  })
  const lost = [...new Set([...(origin?.Variables.filter(isUnset) ?? []), ...emptied])]
  const [verb, them] = lost.length === 1 ? ['is', 'it'] : ['are', 'them']
  const text = `${someNames(lost)} had a value in the last deployment, and ${verb} not set now. Does .env lack ${them}?`
  return lost.length === 0 ? [] : [{ kind: 'variables', text }]
}

function variablesOf(spec: ServiceSpec | undefined | null): ReadonlyMap<string, string | undefined> {
  return new Map(
    (spec?.TaskTemplate?.ContainerSpec?.Env ?? []).map(entry => {
      const at = entry.indexOf('=')
      return at < 0 ? [entry, undefined] : [entry.slice(0, at), entry.slice(at + 1)]
    }),
  )
}
