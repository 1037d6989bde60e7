/** Rolling updates: their settings, bad versions, and the commands on single services. */
import type { UpdateCall } from '../../../../src/http/routes/control-backend.ts'
import { action, type ActionType, type WorldFeature } from '../feature.ts'
import { updateService, withImage } from '../services.ts'
import { inTask, withAnyExtra } from '../stack-file.ts'
import { nextImage, runsOnce } from '../stacks/edit-file.ts'
import { StopObserver } from './stop-observer.ts'
import { VerdictObserver } from './verdict-observer.ts'

const ATTEMPTS = {
  'max-attempts=2': inTask({ RestartPolicy: { MaxAttempts: 2 } }),
  'max-attempts=1,window=60s': inTask({ RestartPolicy: { MaxAttempts: 1, Window: 60e9 } }),
}

/** A command that only names its service. */
function command(text: string, weight: number, call: Partial<UpdateCall<'service'>>): ActionType {
  return action<{ readonly service: string }>({
    kind: text.replace(/^\w+ /, ''),
    weight,
    draw: draft => draft.forService(service => !runsOnce(service)),
    tell: ({ service }) => `${text} ${service}`,
    run: async (world, { service }) => {
      const control = world.control()
      const { id, meta } = await control.get('service', service)
      await control.update({ ...call, kind: 'service', id, version: meta?.version ?? 0 })
    },
  })
}

export const UPDATES: WorldFeature = {
  name: 'updates',
  share: 0.9,
  covers: ['updates'],
  decorate: (service, _stack, { dice }) => ({
    ...withAnyExtra(service, ATTEMPTS, dice, 0.05),
    ...(dice.chance(0.5) && { order: 'start-first' }),
    ...(dice.chance(0.3) && { parallelism: dice.pick([0, 2]) }),
    ...(dice.chance(0.3) && { monitorS: dice.pick([10, 30]) }),
    ...(dice.chance(0.15) && { delayS: dice.pick([2, 8]) }),
    ...(dice.chance(0.5) && { failureAction: dice.pick(['rollback', 'rollback', 'rollback', 'continue'] as const) }),
    ...(dice.chance(0.08) && { failureRatio: dice.pick([0.5, 1]) }),
    ...(dice.chance(0.15) && { restart: dice.pick(['on-failure', 'on-failure', 'none'] as const) }),
    ...(dice.chance(0.4) && { healthcheck: true }),
    labels: {
      ...service.labels,
      ...(dice.chance(0.7) && { 'shoal.update.progress-timeout': '90s' }),
      ...(dice.chance(0.08) && { 'shoal.update.pause-after': '1' }),
    },
  }),
  actions: [
    action<{ readonly service: string; readonly image: string }>({
      kind: 'service update --image',
      weight: 4,
      draw: draft => {
        const args = draft.forService(service => !runsOnce(service))
        return args && { ...args, image: nextImage(draft) }
      },
      tell: ({ service, image }) => `docker service update --image ${image} ${service}`,
      run: (world, { service, image }) => updateService(world, service, spec => withImage(spec, image)),
    }),
    action<{ readonly service: string }>({
      kind: 'service update --force',
      weight: 1,
      draw: draft => draft.forService(),
      tell: ({ service }) => `docker service update --force ${service}`,
      run: (world, { service }) =>
        updateService(world, service, ({ task, ...spec }) => ({
          ...spec,
          task: task && { ...task, forceUpdate: task.forceUpdate + 1 },
        })),
    }),
    action<{ readonly service: string; readonly replicas: number }>({
      kind: 'service scale',
      weight: 4,
      draw: draft => {
        const args = draft.forService(service => service.mode === undefined)
        return args && { ...args, replicas: draft.dice.between(0, 5) }
      },
      tell: ({ service, replicas }) => `docker service scale ${service}=${replicas}`,
      run: (world, { service, replicas }) =>
        updateService(world, service, spec => (spec.replicated ? { ...spec, replicated: { replicas } } : spec)),
    }),
    command('docker service rollback', 1.5, { rollback: true }),
    command('shoal service rollback --last-good', 1, { rollBackToLastGood: true }),
    command('shoal service pause', 0.7, { pauseUpdate: true }),
    command('shoal service resume', 1.5, { pauseUpdate: false }),
  ],
  observe: world => new StopObserver(world),
  plants: [
    {
      name: 'early-crash-takes-all',
      what: 'an update goes on before its version has proved itself',
      invariant: 'KeepsServing',
      edits: [{ file: 'manager/orchestrator/fallback.ts', from: 'config.maxFailureRatio >= 1', to: 'true' }],
    },
    {
      name: 'rollback-to-broken',
      what: 'an automatic rollback returns to the previous spec, whatever it is',
      invariant: 'DeploysWhole',
      edits: [
        {
          file: 'manager/control/replace-spec.ts',
          from: 'isGood = hasRunWell(view, service, nowMs)',
          to: 'isGood = true',
        },
        { file: 'manager/control/replace-spec.ts', from: 'if (continuesUpdate(service, spec) &&', to: 'if (false &&' },
      ],
    },
  ],
}

/** While it is on, nextImage() draws bad versions too. A few services are bad from their first version on. */
export const BAD_VERSIONS: WorldFeature = {
  name: 'bad versions',
  share: 0.7,
  decorate: (service, _stack, draft) => (draft.dice.chance(0.15) ? { ...service, image: nextImage(draft) } : service),
  observe: world => new VerdictObserver(world),
}
