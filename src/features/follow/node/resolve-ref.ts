import type { FollowedStack } from '../../../api/generated/follow.ts'
import { ShoalError } from '../../../base/errors.ts'

export interface Head {
  /** The full name of the branch or tag, or the commit id if the stack is pinned to a commit. */
  readonly ref: string
  readonly id: string
}

type RefState = Pick<FollowedStack, 'source' | 'resolvedRef' | 'synced'>

export function isCommitId(ref: string): boolean {
  return /^([0-9a-f]{40}|[0-9a-f]{64})$/.test(ref)
}

/**
 * The full refs that the configured name can mean. A short name stays a branch or a tag, as first resolved, and no name
 * stays the branch that was the default then.
 */
export function candidateRefs({ source, resolvedRef }: RefState): readonly string[] {
  const ref = source?.ref || 'HEAD'
  if (ref === 'HEAD') return [source?.ref ? ref : resolvedRef || ref]
  if (ref.startsWith('refs/')) return [ref]
  const both = [`refs/heads/${ref}`, `refs/tags/${ref}`]
  return both.includes(resolvedRef) ? [resolvedRef] : both
}

/**
 * @param listed the output of `git ls-remote --symref`
 * @throws ShoalError `unresolved-ref` if the repository has none of the candidates, or a branch and a tag
 */
export function resolveRef(followed: RefState, listed: string): Head {
  const ids = new Map(listed.split('\n').map(line => line.split('\t').reverse() as [string, string]))
  const names = candidateRefs(followed)
  const branch = followed.source?.ref ? undefined : /^ref: (refs\/heads\/\S+)\tHEAD$/m.exec(listed)?.[1]
  const found = names.flatMap(ref => {
    const id = ids.get(`${ref}^{}`) ?? ids.get(ref)
    return id === undefined ? [] : { ref: branch ?? ref, id }
  })
  // Shoal 0.2.0 did not store whether it followed the branch or the tag, but the deployed commit may show which.
  const [head, other] = found.length > 1 ? found.filter(({ id }) => id === followed.synced?.id) : found
  if (head !== undefined && other === undefined) return head
  const ref = followed.source?.ref ?? ''
  const what = found.length > 1 ? `both a branch and a tag ${ref}` : `no ${describeRef(names, ref)}`
  throw new ShoalError('failed-precondition', 'unresolved-ref', `the repository has ${what}`)
}

function describeRef([first = '', second]: readonly string[], ref: string): string {
  if (first === 'HEAD') return 'default branch with a commit'
  if (second === undefined) return first.replace(/^refs\/heads\//, 'branch ').replace(/^refs\/tags\//, 'tag ')
  return `branch or tag ${ref}${/^[0-9a-f]{7,}$/.test(ref) ? '. To follow a commit, give its full id' : ''}`
}
