/** Stacks: deployments of files that keep changing, rollbacks and removals. */
import { action, type WorldFeature } from '../feature.ts'
import { contentOf, describeFile, type StackFile } from '../stack-file.ts'
import { drawFile } from './edit-file.ts'
import { StackObserver } from './stack-observer.ts'

const REQUEST = { revision: 0, prune: false, planId: '', client: 'shoal' }

export const STACKS: WorldFeature<StackObserver> = {
  name: 'stacks',
  share: 1,
  decorate: (service, _stack, { dice }) => ({
    ...service,
    ...(dice.chance(0.12) ? { mode: 'global' } : { replicas: dice.pick([1, 1, 2, 2, 3, 4]) }),
    // With the default of 5 s in most seeds, crash loops would take half of the simulator's time.
    ...(dice.chance(0.85) && { restartDelayS: dice.pick([20, 45]) }),
  }),
  actions: [
    action<{ readonly file: StackFile; readonly prune?: true; readonly planned?: true }>({
      kind: 'stack deploy',
      weight: 10,
      draw: draft => ({
        file: drawFile(draft),
        ...(draft.dice.chance(0.6) && { prune: true }),
        ...(draft.dice.chance(0.2) && { planned: true }),
      }),
      tell: ({ file, prune, planned }) =>
        `shoal stack deploy${prune ? ' --prune' : ''}${planned ? ' --plan ID' : ''} ${file.name}${describeFile(file)}`,
      run: async (world, { file, prune = false, planned }) => {
        const control = world.control()
        const request = { ...REQUEST, name: file.name, content: contentOf(file), prune }
        const { planId } = planned ? await control.planStack(request) : REQUEST
        await world.observerOf(STACKS).deploys(file, () => control.deployStack({ ...request, planId }))
      },
    }),
    action<{ readonly stack: string }>({
      kind: 'stack rollback',
      weight: 2,
      draw: draft => ({ stack: draft.anyStack()?.name ?? 'shop' }),
      tell: ({ stack }) => `shoal stack rollback ${stack}`,
      run: async (world, { stack }) => void (await world.control().deployStack({ ...REQUEST, name: stack })),
    }),
    action<{ readonly stack: string }>({
      kind: 'stack rm',
      weight: 0.5,
      draw: draft => ({ stack: draft.anyStack()?.name ?? 'shop' }),
      tell: ({ stack }) => `shoal stack rm ${stack}`,
      run: async (world, { stack }) => void (await world.control().removeStack(stack)),
    }),
    action<{ readonly service: string }>({
      kind: 'service rm',
      weight: 0.5,
      draw: draft => draft.forService(),
      tell: ({ service }) => `docker service rm ${service}`,
      run: (world, { service }) => world.control().remove('service', service),
    }),
  ],
  observe: world => new StackObserver(world),
  plants: [
    {
      name: 'half-deployed',
      what: 'a deployment skips the services that are refused',
      invariant: 'DeploysWhole',
      edits: [
        {
          file: 'manager/stack/apply-services.ts',
          from: 'const changes = wanted.map(spec => {',
          to: 'const changes = wanted.flatMap(spec => { try {',
        },
        {
          file: 'manager/stack/apply-services.ts',
          from: 'service), { nowMs, routes: routeCache, planned }));',
          to: 'service), { nowMs, routes: routeCache, planned })) } catch { return [] }',
        },
      ],
    },
  ],
}
