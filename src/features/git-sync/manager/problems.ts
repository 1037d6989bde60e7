import { driftOf, failureOf, outageOf, type Verdict } from '../model/follow-state.ts'
import { FOLLOWED } from './records.ts'
import { MINUTE_MS, type Finding, type Scene } from '../../../../manager/troubles/finding.ts'

/** Followed stacks that are not as their branches have them. A user's rollback is no trouble. */
export function followFindings({ view }: Scene): readonly Finding[] {
  return FOLLOWED.list(view).flatMap(({ name, value: followed }) => {
    const { run, result, resultCommit, resultSinceMs, sourceErrorSinceMs, driftSinceMs } = followed
    const found = (verdict: Verdict | undefined, rest: Pick<Finding, 'kind' | 'title'> & Partial<Finding>) => {
      const common = { key: name, subject: { type: 'stack', id: name, name }, holdMs: 0 }
      return verdict === undefined ? [] : [{ ...common, cause: verdict.reason, remedy: verdict.remedy, ...rest }]
    }
    return [
      ...found(outageOf(name, followed), {
        kind: 'repository-unreachable',
        title: followed.isRefError
          ? `The stack ${name} cannot follow its branch or tag`
          : `The repository of stack ${name} cannot be read`,
        sinceMs: sourceErrorSinceMs,
        tellAfterMs: 5 * MINUTE_MS,
      }),
      ...found(run?.heldBy ? undefined : failureOf(name, followed), {
        kind: 'sync-failed',
        // Each version of the stack that fails is reported once, however many commits have it.
        key: `${name}@${(result?.digests.at(-1) ?? resultCommit?.id)?.slice(0, 7)}`,
        title: `The stack ${name} is not at its last commit`,
        sinceMs: resultSinceMs,
        tellAfterMs: run?.retryAtMs ? 2 * MINUTE_MS : 0,
      }),
      ...found(driftOf(name, followed), {
        kind: 'stack-drifted',
        title: `The stack ${name} differs from its repository`,
        sinceMs: driftSinceMs,
        tellAfterMs: 5 * MINUTE_MS,
      }),
    ]
  })
}
