import type { VNode } from 'preact'
import { updateText } from '../../model/health.ts'
import type { ServiceSummary } from '../../model/overview.ts'
import { duration, tagOf } from '../../model/format.ts'
import { linkTo, useDashboard } from '../dashboard.ts'
import { Meter, outageClass } from '../components.tsx'
import { UpdateActions } from '../service-actions.tsx'

/** With more slots than this, a single progress bar replaces the marks for each slot. */
const SLOTS_MAX = 60

/** An update in progress, slot by slot. */
export function Rollout({ summary }: { readonly summary: ServiceSummary }): VNode {
  const { service, slots, updated, wanted } = summary
  const { nowMs } = useDashboard()
  const { name, image, previousImage = image, update, updateRule } = service
  const { state = '', startedMs = nowMs } = update ?? {}
  const isMoving = !state.endsWith('paused') && updated > 0 && updated < wanted
  const remainingByPaceMs = ((nowMs - startedMs) / updated) * (wanted - updated)
  const remainingDelaysMs =
    state === 'updating' ? Math.ceil((wanted - updated) / (updateRule.parallelism || wanted)) * updateRule.delayMs : 0
  return (
    <article class={`card rollout ${outageClass(summary)}`}>
      <div>
        <h2>
          <a href={linkTo('service', name)}>{name}</a> <span class="tag change">{updateText(service)}</span>
        </h2>
        <p>
          {previousImage !== image && (
            <>
              <code>{tagOf(previousImage)}</code> → <code class="change">{tagOf(image)}</code> ·{' '}
            </>
          )}
          {updated} of {wanted} replaced
          {isMoving && ` · about ${duration(Math.max(remainingByPaceMs, remainingDelaysMs))} left`}
        </p>
      </div>
      <div class="actions">
        <UpdateActions service={service} />
      </div>
      <div class="steps" aria-hidden="true">
        {slots.length > SLOTS_MAX ? (
          <Meter used={updated / wanted} tone="change" />
        ) : (
          slots.map(({ name, task, phase }) => <i class={task.isCurrent ? phase : ''} title={name} />)
        )}
      </div>
    </article>
  )
}
