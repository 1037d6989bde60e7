/** What the managers start by themselves: jobs, scheduled runs, services in their start order, and autoscaling. */
import type { WorldFeature } from '../feature.ts'
import { nextImage, runsOnce } from '../stacks/edit-file.ts'
import { RunObserver } from './run-observer.ts'

export const JOBS: WorldFeature = {
  name: 'jobs and schedules',
  share: 0.35,
  decorate: (service, _stack, draft) => {
    const { dice } = draft
    if (dice.chance(0.6)) return service
    const { healthcheck: _check, order: _order, labels: _labels, mode, ...rest } = service
    const once = { ...rest, image: nextImage(draft, true), restart: dice.pick(['none', 'on-failure'] as const) }
    const job = { ...once, mode: mode === 'global' ? ('global-job' as const) : ('replicated-job' as const) }
    if (dice.chance(0.5)) return job
    const labels = {
      'swarm.cronjob.enable': 'true',
      'swarm.cronjob.schedule': '* * * * *',
      ...(dice.chance(0.3) && { 'swarm.cronjob.skip-running': 'true' }),
    }
    return dice.chance(0.3) ? { ...job, labels } : { ...once, replicas: 0, labels }
  },
  observe: world => new RunObserver(world),
  plants: [
    {
      name: 'run-twice',
      what: 'the next run is planned before the schedule has one',
      invariant: 'RunsOnce',
      edits: [
        {
          file: 'manager/schedule/apply-schedule.ts',
          from: 'noteRun(next, run, nowMs)',
          to: 'noteRun({ ...next, nextRunMs: nowMs + 30000 }, run, nowMs)',
        },
      ],
    },
  ],
}

export const START_ORDER: WorldFeature = {
  name: 'start order',
  share: 0.3,
  decorate: (service, stack, { dice }) => {
    const other = dice.pick(stack.services.filter(({ labels }) => labels?.['swarm.cronjob.enable'] === undefined))
    if (other === undefined || dice.chance(0.4)) return service
    const condition = runsOnce(other) ? 'completed' : dice.pick(['started', 'healthy', 'healthy:restart', 'optional'])
    return { ...service, labels: { ...service.labels, 'shoal.depends-on': `${other.name}:${condition}` } }
  },
}

const QUERY = {
  'swarm.autoscaler.query': 'queue',
  'swarm.autoscaler.query-target': '10',
  'swarm.autoscaler.prometheus': 'http://prometheus:9090',
}

export const AUTOSCALING: WorldFeature = {
  name: 'autoscaling',
  share: 0.2,
  decorate: (service, _stack, { dice }) => {
    if (service.mode !== undefined || runsOnce(service) || dice.chance(0.5)) return service
    // Containers use half a core, so the service grows to its maximum or shrinks to its minimum.
    const labels = {
      'swarm.autoscaler': 'true',
      'swarm.autoscaler.maximum': '4',
      ...(dice.chance(0.3) ? QUERY : { 'swarm.autoscaler.cpu': dice.pick(['25', '100']) }),
      'swarm.autoscaler.down-cooldown': '30s',
    }
    return { ...service, labels: { ...service.labels, ...labels } }
  },
  observe: world => ({
    managerOptions: () => ({
      queryMetric: () => (world.dice.chance(0.2) ? Promise.reject(new Error('no answer')) : Promise.resolve(30)),
    }),
  }),
}
