/** What the cluster says about itself: the state of updates, `shoal status`, and alerts. */
import { ALERTS as MANAGER_ALERTS } from '../../../../manager/alerts/feature.ts'
import { action, type WorldFeature } from '../feature.ts'
import { AlertObserver } from './alert-observer.ts'
import { StatusObserver } from './status-observer.ts'

export const STATUS: WorldFeature<StatusObserver> = {
  name: 'status',
  share: 1,
  observe: world => new StatusObserver(world),
}

export const ALERTS: WorldFeature<AlertObserver> = {
  name: 'alerts',
  share: 0.3,
  covers: [MANAGER_ALERTS],
  actions: [
    action<{ readonly forMs: number }>({
      kind: 'channel outage',
      weight: 0.5,
      draw: ({ dice }) => ({ forMs: dice.wide(5_000, 200_000) }),
      tell: ({ forMs }) => `the channel of alerts is down for ${(forMs / 1000).toFixed(1)} s`,
      run: (world, { forMs }) => world.during(() => world.observerOf(ALERTS).failFor(forMs)),
    }),
  ],
  observe: world => new AlertObserver(world, service => world.observerOf(STATUS).downForMs(service)),
}
