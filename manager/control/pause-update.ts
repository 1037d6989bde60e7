import type { Service, UpdateStatus } from '../../src/api/generated/objects.ts'
import { pausedOnRequest } from '../../src/api/swarm/update-messages.ts'
import { ShoalError } from '../../src/base/errors.ts'

/**
 * The status after a user has paused or resumed the update or rollback; the same object if it is in that state already.
 * The orchestrator starts no further slot while it is paused.
 * @throws ShoalError `no-update-running` (failed-precondition)
 */
export function pausedStatus(
  { updateStatus: status, spec }: Service,
  shouldPause: boolean,
  nowMs: number,
): UpdateStatus {
  const isPaused = status?.state === 'paused' || status?.state === 'rollback-paused'
  if (status === undefined || !(isPaused || status.state === 'updating' || status.state === 'rollback-started'))
    throw new ShoalError(
      'failed-precondition',
      'no-update-running',
      `service ${spec?.annotations?.name ?? ''} has no update or rollback to ${shouldPause ? 'pause' : 'resume'}`,
    )
  if (isPaused === shouldPause) return status
  const isRollback = status.state.startsWith('rollback')
  const what = isRollback ? 'rollback' : 'update'
  if (shouldPause)
    return {
      ...status,
      state: isRollback ? 'rollback-paused' : 'paused',
      message: pausedOnRequest(what),
      wait: { kind: 'user', detail: '' },
      pausedByUser: true,
    }
  const { pausedByUser, responses, failure: _failure, wait: _wait, ...rest } = status
  const areErrorsAccepted =
    responses?.isAccepted === true || (pausedByUser !== true && (responses?.failing.length ?? 0) > 0)
  return {
    ...rest,
    state: isRollback ? 'rollback-started' : 'updating',
    message: `${what} in progress`,
    progressAtMs: nowMs,
    // Otherwise the same failures would pause the update again at once.
    ...(pausedByUser !== true && { failuresAcceptedAtMs: nowMs }),
    // Remember that the user accepted the HTTP errors, but reset the error-rate results. They are stale, as no
    // responses are counted during a pause.
    ...(areErrorsAccepted && {
      responses: { failing: [], doubted: 0, isOldFailing: false, isAccepted: areErrorsAccepted },
    }),
  }
}
