/** Image updates: their labels, and what happens in the registry. */
import { action, type WorldFeature } from '../feature.ts'
import { runsOnce } from '../stacks/edit-file.ts'
import { ALERTS } from '../status/feature.ts'
import { ImageObserver } from './image-observer.ts'
import { LATEST_RELEASE, withDrawnPolicy } from './policy.ts'
import { partsOf, type BuildKind } from './registry.ts'

export const IMAGE_UPDATES: WorldFeature<ImageObserver> = {
  name: 'image updates',
  share: 0.35,
  covers: ['image-updates'],
  decorate: (service, _stack, draft) =>
    runsOnce(service) || draft.dice.chance(0.3)
      ? service
      : { ...service, labels: withDrawnPolicy(service.labels, draft) },
  actions: [
    action<{ readonly image: string; readonly build: BuildKind }>({
      kind: 'docker push',
      weight: 7,
      draw: draft => {
        const { dice } = draft
        const known = dice.pick(draft.anyStack()?.services ?? [])?.image
        const kinds: readonly BuildKind[] = draft.has('bad versions') ? ['bad', 'bad', 'bad', 'foreign', 'ancient'] : []
        return {
          image:
            known?.startsWith('app:') === true && dice.chance(0.35) ? known : `app:${LATEST_RELEASE + draft.next()}`,
          build: (dice.chance(0.4) ? dice.pick(kinds) : undefined) ?? 'good',
        }
      },
      tell: ({ image, build }) => `docker push ${image}${build === 'good' ? '' : `, a ${build} build`}`,
      run: async (world, { image, build }) => {
        const { name, tag } = partsOf(image)
        world.observerOf(IMAGE_UPDATES).registry.push(name, tag, build)
      },
    }),
    action<{ readonly forMs: number }>({
      kind: 'registry outage',
      weight: 1,
      draw: ({ dice }) => ({ forMs: dice.wide(2_000, 150_000) }),
      tell: ({ forMs }) => `the registry answers no questions for ${(forMs / 1000).toFixed(1)} s`,
      run: async (world, { forMs }) => {
        const { registry } = world.observerOf(IMAGE_UPDATES)
        world.observerOf(ALERTS).noteCause()
        registry.outages++
        await world.clock.sleep(forMs)
        registry.outages--
      },
    }),
  ],
  observe: world => new ImageObserver(world),
  plants: [
    {
      name: 'failed-image-returns',
      what: 'an image that was rolled back is not skipped, so image updates deploy it again',
      invariant: 'KeepsServing',
      edits: [
        {
          file: 'src/features/image-updates/manager/find-candidates.ts',
          from: '[present, ...known.skipped]',
          to: '[present]',
        },
      ],
    },
  ],
}
