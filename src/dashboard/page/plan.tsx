/** Shows what a deployment or a rollback changes, before or after the fact. */
import type { VNode } from 'preact'
import { shortDigests } from '../../api/dashboard/short-digests.ts'
import type { StackChange, StackPlan } from '../../api/engine/stack-json.ts'
import { changedValues } from '../model/deployments.ts'
import type { SpecChange } from '../model/spec-changes.ts'
import { counted, sentence } from '../model/format.ts'

export function Plan({ plan: { Changes, Warnings = [] } }: { readonly plan: StackPlan }): VNode {
  return (
    <>
      {Changes.filter(({ Kind, Action, Problems }) => Action !== 'none' || (Kind !== 'service' && Problems)).map(
        change => (
          <PlannedChange change={change} />
        ),
      )}
      {Warnings.map(warning => (
        <p class="warning">{warning}</p>
      ))}
    </>
  )
}

export function PlannedChange({ change }: { readonly change: StackChange }): VNode {
  const { Kind, Name, Action, Restarts = 0, Volumes = [], Problems = [] } = change
  const verb = Action === 'remove' ? 'stops' : 'replaces'
  return (
    <div>
      <h3>
        {Action === 'none' ? 'keep' : Action} {Kind} {Name}{' '}
        {Restarts > 0 && <span class="tag change">{`${verb} ${counted(Restarts, 'task')}`}</span>}
      </h3>
      {Action === 'update' && <Diff changes={changedValues(change)} />}
      {Volumes.map(line => (
        <p>{line}</p>
      ))}
      {Problems.map(problem => (
        <p class="warning">{sentence(problem)}</p>
      ))}
    </div>
  )
}

export function Diff({ changes }: { readonly changes: readonly SpecChange[] }): VNode {
  return (
    <div class="diff">
      {changes.map(({ path, before, after }) => {
        const name = path.replace(/^TaskTemplate\.(ContainerSpec\.)?/, '')
        return (
          <>
            {before !== undefined && (
              <del>
                − {name}: {shortDigests(before)}
              </del>
            )}
            {after !== undefined && (
              <ins>
                + {name}: {shortDigests(after)}
              </ins>
            )}
          </>
        )
      })}
    </div>
  )
}
