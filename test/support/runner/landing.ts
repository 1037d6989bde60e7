/** The change that a run of continuous integration has to prove. */
export interface Landing {
  /** How the change was found, for the log. */
  readonly source: string
  /** Paths from the repository's root, the most recently changed first. */
  readonly changed: readonly string[]
  /** Where the rotation starts. The same for each run of one commit, so that a red run can be repeated. */
  readonly rotation: number
}

/** Returns what a git command prints, and throws when it fails. */
export type Git = (...args: readonly string[]) => string

/** How far back a change reaches when no base is known: a day's work on one thing. */
const RECENT_HOURS = 6
const MAIN_BRANCHES = ['origin/main', 'main']

/**
 * @param base the last commit that has landed, if the CI service knows it
 * @throws Error when `base` is given and git does not know it
 */
export function readLanding(git: Git, base: string | undefined, nowSeconds: number): Landing {
  const head = attempt(() => git('rev-parse', 'HEAD').trim())
  if (head === undefined && base === undefined)
    return { source: 'there is no git history', changed: [], rotation: Math.floor(nowSeconds / 3600) }
  const { source, commits } = findCommits(git, base, head)
  const names = ['--name-only', '--no-renames', '-z']
  const paths = [
    git('diff', ...names, 'HEAD'),
    git('ls-files', '--others', '--exclude-standard', '-z'),
    git('log', ...names, '--format=', ...commits, '--'),
  ].join('')
  return {
    source,
    changed: [...new Set(paths.split('\0').filter(path => path !== ''))],
    rotation: Number.parseInt((head ?? '').slice(0, 8), 16),
  }
}

function findCommits(
  git: Git,
  base: string | undefined,
  head: string | undefined,
): { readonly source: string; readonly commits: readonly string[] } {
  if (base !== undefined) {
    if (attempt(() => git('rev-parse', '--verify', `${base}^{commit}`)) === undefined)
      throw new Error(`CI_BASE is "${base}", which is no commit of this clone; fetch the whole history, or unset it`)
    return { source: `since ${base} (CI_BASE)`, commits: [`${base}..HEAD`] }
  }
  const main = MAIN_BRANCHES.find(name => (attempt(() => git('merge-base', name, 'HEAD').trim()) ?? head) !== head)
  if (main !== undefined) return { source: `since ${main}`, commits: [`${main}..HEAD`] }
  const isNewBranch = !['', 'main'].includes(git('branch', '--show-current').trim())
  if (isNewBranch && git('status', '--porcelain') !== '') return { source: 'not committed', commits: ['HEAD..HEAD'] }
  const since = Number(git('log', '-1', '--format=%ct')) - RECENT_HOURS * 3600
  return { source: `in the ${RECENT_HOURS} hours up to the last commit`, commits: [`--max-age=${since}`] }
}

function attempt<T>(action: () => T): T | undefined {
  try {
    return action()
  } catch {
    return undefined
  }
}
