import type { VNode } from 'preact'
import type { Diagnosis } from '../../../features/diagnosis/model.ts'
import { RevisionEffect } from '../../../features/diagnosis/page/figures.tsx'
import type { Phase } from '../../model/cluster-state.ts'
import { changedValues, changeSummary, type Deployment } from '../../model/deployments.ts'
import { stackPath } from '../../model/stacks.ts'
import { useGet } from '../dashboard.ts'
import { Mark, Panel, When } from '../components.tsx'
import { PlannedChange } from '../plan.tsx'
import { RollBackStack } from '../stack-actions.tsx'

const STATE_STYLES: Readonly<Record<Deployment['state'], readonly [mark: Phase, tone: string]>> = {
  running: ['starting', 'change'],
  succeeded: ['running', ''],
  failed: ['failed', 'failure'],
  superseded: ['ended', ''],
  unknown: ['unknown', ''],
}

interface DeploymentsProps {
  readonly stack: string
  /** Newest first. */
  readonly deployments: readonly Deployment[]
  /** Of the services that have visitors. */
  readonly diagnoses: readonly Diagnosis[]
  readonly onChange: () => void
}

/** A stack's history: who deployed which commit, how it ended, and what it changed. */
export function Deployments({ stack, deployments, diagnoses, onChange }: DeploymentsProps): VNode {
  const [newest] = deployments
  return (
    <Panel title="Deployments">
      {newest === undefined ? (
        <p class="dim">None is recorded yet.</p>
      ) : (
        <ol class="deployments">
          {deployments.map((deployment, at) => (
            <li key={deployment.createdAt + deployment.number}>
              <Mark phase={STATE_STYLES[deployment.state][0]} />
              <div>
                <Outcome deployment={deployment} />
                {at < deployments.length - 1 && <Changes stack={stack} revision={deployment.number} />}
                {diagnoses.map(diagnosis => (
                  <RevisionEffect diagnosis={diagnosis} revision={deployment.number} />
                ))}
              </div>
              {at > 0 && deployment.state !== 'failed' && (
                <RollBackStack stack={stack} newest={newest} revision={deployment.number} onChange={onChange} />
              )}
            </li>
          ))}
        </ol>
      )}
    </Panel>
  )
}

function Outcome({ deployment }: { readonly deployment: Deployment }): VNode {
  const { number, createdAt, state, reason, person, commit, message } = deployment
  return (
    <>
      <p>
        <b>Revision {number}</b> <span class={`tag ${STATE_STYLES[state][1]}`}>{state}</span> {message}
      </p>
      <p class="dim">
        <When time={createdAt} />
        {person && ` by ${person}`}
        {commit && (
          <>
            {' · commit '}
            <code>{commit}</code>
          </>
        )}
      </p>
      {reason && <p class={state === 'failed' ? 'failure' : 'dim'}>{reason}</p>}
    </>
  )
}

/** Summarizes the changes since the previous revision, and expands to show the values. */
function Changes({ stack, revision }: { readonly stack: string; readonly revision: number }): VNode | null {
  const { value, error } = useGet(`${stackPath(stack, 'diff')}?to=${revision}`)
  if (value === undefined) return error === undefined ? null : <p class="dim">Its changes cannot be read: {error}</p>
  const { From, Changes: changes } = value
  // The history may have gaps: the managers keep an old revision that a rollback needs, but prune later ones.
  const base = From === revision - 1 ? '' : `Since revision ${From}: `
  const summary = base + (changes.map(change => changeSummary(stack, change)).join(' · ') || 'No changes')
  const detailed = changes.filter(change => change.Action === 'update' && changedValues(change).length > 0)
  if (detailed.length === 0) return <p>{summary}</p>
  return (
    <details>
      <summary>{summary}</summary>
      {detailed.map(change => (
        <PlannedChange change={change} />
      ))}
    </details>
  )
}
