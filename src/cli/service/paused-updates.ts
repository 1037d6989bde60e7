/** What commands say about a paused update, and how they exit. */
import type { Service } from '../../api/engine/swarm-json.ts'
import type { WaitKind } from '../../api/generated/objects.ts'
import { isPauseOnRequest } from './judge.ts'
import { legacyWaitOf } from './legacy-judge.ts'

/**
 * The exit status for paused updates: 0 if each paused as planned, after its `pause-after` number of new tasks. 1 if a
 * user ran `service pause`, so that scripts stop.
 */
export function heldStatus(services: readonly Service[]): 0 | 1 {
  return services.every(service => waitOf(service) === 'approval') ? 0 : 1
}

/** Tells the user how to resume or roll back updates that are paused on request. */
export function heldText(services: readonly string[], rollbackCommand: string): string {
  return (
    `The update of ${services.join(', ')} is paused on request; old and new tasks run side by side.\n` +
    `  to go on:    shoal service resume ${services.join(' ')}\n` +
    `  to go back:  ${rollbackCommand}`
  )
}

/** How to go on from an update that is paused because it has failed; empty for any other service. */
export function pauseAdvice(service: Service): string {
  const { Spec, UpdateStatus } = service
  if (UpdateStatus?.State?.endsWith('paused') !== true || isPauseOnRequest(waitOf(service))) return ''
  return (
    `\n  to go on anyway:  shoal service resume ${Spec?.Name ?? ''}` +
    `\n  to go back:       shoal service rollback --last-good ${Spec?.Name ?? ''}`
  )
}

function waitOf(service: Service): WaitKind | undefined {
  return service.Verdict === undefined ? legacyWaitOf(service) : service.Verdict.Wait
}
