import { updateConfigOf, type EffectiveUpdateConfig } from './defaults.ts'
import type { Service } from '../generated/objects.ts'

/**
 * The config of the current update or rollback. Unattended image updates always roll back on failure: nobody watches
 * them, so a pause would leave the service broken.
 */
export function configOf(service: Service): EffectiveUpdateConfig {
  const state = service.updateStatus?.state
  const isRollback = state === 'rollback-started' || state === 'rollback-paused'
  if (isRollback) return updateConfigOf(service.spec?.rollback)
  const config = updateConfigOf(service.spec?.update)
  return service.unattendedSpecVersion === service.specVersion ? { ...config, failureAction: 'rollback' } : config
}

/**
 * Whether the service's current spec version is a run of its cron schedule. The tasks of such a run are expected to
 * exit, and replace the previous ones at once, without a rolling update.
 */
export function isScheduledRun({ schedule, specVersion }: Service): boolean {
  return schedule !== undefined && schedule.runVersion !== 0 && schedule.runVersion === specVersion
}

/** How long after a task begins to serve an update counts its end as a failure. As in Docker, that covers the delay. */
export function watchMsOf(config: EffectiveUpdateConfig): number {
  return config.delayMs >= config.monitorMs ? config.delayMs + 1_000 : config.monitorMs
}
