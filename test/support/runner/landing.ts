/** The change that a run of continuous integration has to prove. */
export interface Landing {
  /** How the change was found, for the log. */
  readonly source: string
  /** Paths from the repository's root, the most recently changed first. Without host tests that only moved. */
  readonly changed: readonly string[]
  /** Where the rotation starts. The same for each run of one commit, so that a red run can be repeated. */
  readonly rotation: number
}

/** Returns what a git command prints, and throws when it fails. */
export type Git = (...args: readonly string[]) => string

/** How far back a change reaches when no base is known: a day's work on one thing. */
const RECENT_HOURS = 6
const MAIN_BRANCHES = ['origin/main', 'main']
const HOST_TESTS = 'test/hosts/'
/** Options of git. The threshold for renames is low, because a short test is mostly imports, which a move rewrites. */
const HOST_TESTS_PATCH = ['-U0', '-M20%', '-l0', '--no-prefix', '--no-color', '--no-ext-diff', '--', HOST_TESTS]
/** The text that a move changes: paths, and the formatter's layout around them. */
const PATHS_AND_LAYOUT = /from '[^']*'|\.\.\/|\blong\/[\w./-]*|[\s,]/g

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
  const untracked = git('ls-files', '--others', '--exclude-standard', '-z')
  const paths = git('diff', ...names, 'HEAD') + untracked + git('log', ...names, '--format=', ...commits, '--')
  const patch = git('diff', 'HEAD', ...HOST_TESTS_PATCH) + git('log', '--format=', ...commits, ...HOST_TESTS_PATCH)
  const edited = new Set([...untracked.split('\0'), ...editedFiles(patch)])
  const counts = (path: string): boolean => (path.startsWith(HOST_TESTS) ? edited.has(path) : path !== '')
  return {
    source,
    changed: [...new Set(paths.split('\0').filter(counts))],
    rotation: Number.parseInt((head ?? '').slice(0, 8), 16),
  }
}

/** The files in which a patch changes more than a move would. */
function editedFiles(patch: string): readonly string[] {
  return patch.split(/^diff --git /m).flatMap(section => {
    const [, path, hunks = ''] = /^\+\+\+ ([^\t\n]+)([^]*)/m.exec(section) ?? []
    const textOf = (lines: RegExp): string => (hunks.match(lines) ?? []).join('\n').replace(PATHS_AND_LAYOUT, '')
    return path === undefined || textOf(/(?<=^-).*/gm) === textOf(/(?<=^\+).*/gm) ? [] : [path]
  })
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
  const merge = git('rev-list', '--first-parent', '--merges', '-1', 'HEAD').trim()
  if (merge === head) return { source: 'in the last merge', commits: ['HEAD^..HEAD'] }
  const since = Number(git('log', '-1', '--format=%ct')) - RECENT_HOURS * 3600
  const commits = [`--max-age=${since}`, merge === '' ? 'HEAD' : `${merge}..HEAD`]
  return { source: `in the ${RECENT_HOURS} hours up to the last commit, and since the last merge`, commits }
}

function attempt<T>(action: () => T): T | undefined {
  try {
    return action()
  } catch {
    return undefined
  }
}
