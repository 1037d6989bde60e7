import { ANY_COMPOSE_FILE } from '../model/follow-order.ts'
import type { FollowedStack } from '../../../api/generated/follow.ts'

/** The record with the full name of its branch or tag; the same object if it has that name already. */
export function withResolvedRef(followed: FollowedStack, ref: string): FollowedStack {
  if (ref === '' || ref === followed.resolvedRef) return followed
  const isOfOldVersion = followed.resolvedRef === '' && followed.run?.generation === followed.generation
  return { ...followed, resolvedRef: ref, ...(isOfOldVersion && { files: filesInOutput(followed) }) }
}

/** Shoal 0.2.0 stored the names of a stack's files only in the output of its last attempt. */
function filesInOutput({ synced, result }: FollowedStack): readonly string[] {
  if (synced === undefined || result === undefined) return []
  const named = /^Deploying (.+) as the stack \S+ to this cluster$/m.exec(result.output)?.[1]
  // An attempt that waits for --yes may be the one that fell back to the Dockerfile.
  return named === undefined || result.outcome === 'unconfirmed' ? [ANY_COMPOSE_FILE] : named.split(' and ')
}
