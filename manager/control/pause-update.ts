import { isDeepStrictEqual } from 'node:util'
import type { Service, UpdateStatus } from '../../src/api/swarm/objects.ts'
import type { ServiceSpec } from '../../src/api/swarm/specs.ts'
import { ShoalError } from '../../src/base/errors.ts'

/**
 * The status after a user has paused or resumed the update or rollback; the same object if it is in that state already.
 * The orchestrator starts no further slot while it is paused.
 * @throws ShoalError `no-update-running` (failed-precondition)
 */
export function pausedStatus({ updateStatus: status, spec }: Service, isPause: boolean, nowMs: number): UpdateStatus {
  const isPaused = status?.state === 'paused' || status?.state === 'rollback-paused'
  if (status === undefined || !(isPaused || status.state === 'updating' || status.state === 'rollback-started'))
    throw new ShoalError(
      'failed-precondition',
      'no-update-running',
      `service ${spec?.annotations?.name ?? ''} has no update or rollback to ${isPause ? 'pause' : 'resume'}`,
    )
  if (isPaused === isPause) return status
  const isRollback = status.state.startsWith('rollback')
  const what = isRollback ? 'rollback' : 'update'
  if (isPause)
    return {
      ...status,
      state: isRollback ? 'rollback-paused' : 'paused',
      message: `${what} paused on request`,
      pausedByUser: true,
    }
  const { pausedByUser, ...rest } = status
  return {
    ...rest,
    state: isRollback ? 'rollback-started' : 'updating',
    message: `${what} in progress`,
    // Otherwise the failures that paused it would pause it again at once.
    ...(pausedByUser !== true && { failuresAcceptedAtMs: nowMs }),
  }
}

/** Whether the spec only scales a service whose update a user has paused. That must not start the update again. */
export function isScaledWhilePaused({ updateStatus, spec: old }: Service, spec: ServiceSpec): boolean {
  return (
    updateStatus?.pausedByUser === true &&
    !isDeepStrictEqual(old?.replicated, spec.replicated) &&
    isDeepStrictEqual({ ...old, replicated: spec.replicated }, spec)
  )
}
