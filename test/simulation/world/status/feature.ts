/** What the cluster says about itself: the state of updates, `shoal status`, and alerts. */
import { action, type WorldFeature } from '../feature.ts'
import { AlertObserver } from './alert-observer.ts'
import { StatusObserver } from './status-observer.ts'

export const STATUS: WorldFeature<StatusObserver> = {
  name: 'status',
  share: 1,
  observe: world => new StatusObserver(world),
  plants: [
    {
      name: 'down-without-trouble',
      what: 'a service below its replicas is no trouble by itself',
      invariant: 'StatusIsTrue',
      edits: [{ file: 'manager/troubles/replica-findings.ts', from: 'serving >= wanted)', to: 'true)' }],
    },
    {
      name: 'completes-early',
      what: 'an update completes when its last task is created',
      invariant: 'StatusIsTrue',
      edits: [
        {
          file: 'manager/orchestrator/update-progress.ts',
          from: 'unfinished = slots.filter(',
          to: 'unfinished = [].filter(',
        },
      ],
    },
  ],
}

export const ALERTS: WorldFeature<AlertObserver> = {
  name: 'alerts',
  share: 0.3,
  covers: ['alerts'],
  actions: [
    action<{ readonly forMs: number }>({
      kind: 'channel outage',
      weight: 0.5,
      draw: ({ dice }) => ({ forMs: dice.wide(5_000, 200_000) }),
      tell: ({ forMs }) => `the channel of alerts is down for ${(forMs / 1000).toFixed(1)} s`,
      run: (world, { forMs }) => world.during(() => world.observerOf(ALERTS).failFor(forMs), []),
    }),
  ],
  observe: world => new AlertObserver(world, service => world.observerOf(STATUS).downForMs(service)),
  plants: [
    {
      name: 'alert-repeats',
      what: 'an open alert is sent again when its title changes',
      invariant: 'AlertsOnce',
      edits: [
        {
          file: 'src/features/alerts/manager/transitions.ts',
          from: '&& !isNewEvent',
          to: '&& !isNewEvent && known.trouble.title === trouble.title',
        },
      ],
    },
  ],
}
