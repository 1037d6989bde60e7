/** Stacks that follow a git repository, and `shoal up`. The commands of the other features are the manual changes. */
import { FOLLOWED_STACK } from '../../../../src/features/follow/manager/records.ts'
import { make } from '../../../../src/api/codec/codec.ts'
import { FOLLOWS_RPC } from '../../../../src/api/generated/methods.ts'
import { action, type ActionType, type WorldFeature } from '../feature.ts'
import { drawOtherPolicy } from '../image-updates/policy.ts'
import { describeFile, type StackFile } from '../stack-file.ts'
import { drawFile } from '../stacks/edit-file.ts'
import type { Draft } from '../story.ts'
import type { World } from '../world.ts'
import {
  drawFollow,
  followedStacks,
  forFollowed,
  putFollow,
  tellFlags,
  tellFollow,
  type Flag,
  type Follow,
} from './follow-command.ts'
import { FollowObserver } from './follow-observer.ts'
import { FOLLOW_PLANTS } from './plants.ts'
import { loneDockerfile, type Folder } from './repository.ts'
import { commandContext, up } from './up.ts'

interface Push {
  /** The forge sends a webhook. */
  readonly webhook: boolean
}

export const FOLLOW: WorldFeature<FollowObserver> = {
  name: 'follow',
  share: 0.35,
  covers: ['follow'],
  actions: [
    pushOf('git push', 24, drawFile),
    pushOf('git push of a policy for images', 16, drawOtherPolicy),
    action<Push>({
      kind: 'git push in another folder',
      weight: 10,
      draw: draft => forFollowed(draft, () => ({ webhook: draft.dice.chance(0.7) })),
      tell: () => 'git push of a README',
      run: (world, { webhook }) => push(world, 'README', undefined, webhook),
    }),
    action<Push & { readonly stack: string; readonly hasDockerfile: boolean }>({
      kind: 'git push without the Compose file',
      weight: 7,
      draw: draft =>
        forFollowed(draft, stack => ({
          stack,
          hasDockerfile: draft.dice.chance(0.75),
          webhook: draft.dice.chance(0.7),
        })),
      tell: ({ stack, hasDockerfile }) => `git push that deletes ${stack}${hasDockerfile ? '/compose.yaml' : ''}`,
      run: (world, { stack, hasDockerfile, webhook }) =>
        push(world, stack, hasDockerfile ? loneDockerfile(stack) : undefined, webhook),
    }),
    action<{ readonly stack: string; readonly flags: readonly Flag[]; readonly commit?: string }>({
      kind: 'stack sync',
      weight: 2,
      draw: draft =>
        forFollowed(draft, stack => ({
          stack,
          flags: (['prune', 'yes'] as const).filter(() => draft.dice.chance(0.4)),
          ...(draft.dice.chance(0.15) && { commit: 'abcdef0' }),
        })),
      tell: ({ stack, flags, commit }) =>
        `shoal stack sync${tellFlags(flags)}${commit ? ` --commit ${commit}` : ''} ${stack}`,
      run: async (world, { stack: name, flags, commit }) => {
        const order = make('SyncOrder', { commit, prunes: flags.includes('prune'), isAgreed: flags.includes('yes') })
        await world.call(FOLLOWS_RPC.order, { name, order, isScoped: false })
      },
    }),
    action<{ readonly follow: Follow }>({
      kind: 'stack follow',
      weight: 1,
      draw: draft => forFollowed(draft, stack => ({ follow: drawFollow(stack, draft) })),
      tell: ({ follow }) => tellFollow(follow),
      run: (world, { follow }) => putFollow(world, follow),
    }),
    action<{ readonly stack: string }>({
      kind: 'stack unfollow',
      weight: 0.3,
      draw: draft => forFollowed(draft, stack => ({ stack })),
      tell: ({ stack }) => `shoal stack unfollow ${stack}`,
      run: async (world, { stack: name }) => void (await world.call(FOLLOWS_RPC.remove, { name })),
    }),
    action<{ readonly forMs: number }>({
      kind: 'git outage',
      weight: 1,
      draw: draft => forFollowed(draft, () => ({ forMs: draft.dice.wide(2_000, 150_000) })),
      tell: ({ forMs }) => `the repository is away for ${(forMs / 1000).toFixed(1)} s`,
      run: async (world, { forMs }) => {
        const { repository } = world.observerOf(FOLLOW)
        repository.outages++
        await world.clock.sleep(forMs)
        repository.outages--
      },
    }),
    action<{ readonly file: StackFile; readonly flags: readonly Flag[] }>({
      kind: 'up',
      weight: 2,
      draw: draft => ({
        file: drawFile(draft),
        flags: (['prune', 'yes'] as const).filter(() => draft.dice.chance(0.6)),
      }),
      tell: ({ file, flags }) => `shoal up${tellFlags(flags)} -p ${file.name}${describeFile(file)}`,
      run: async (world, { file, flags }) => {
        const context = commandContext(world, world.control(), world.clock, new AbortController().signal)
        await up(world, context, file, {
          prune: flags.includes('prune'),
          acceptsRisks: flags.includes('yes'),
          isDryRun: false,
        })
      },
    }),
  ],
  observe: world => new FollowObserver(world),
  plants: FOLLOW_PLANTS,
}

/** The push of a file. With the first one, its stack begins to follow the repository. */
function pushOf(kind: string, weight: number, draw: (draft: Draft) => StackFile | undefined): ActionType {
  return action<Push & { readonly file: StackFile; readonly follow?: Follow }>({
    kind,
    weight,
    draw: draft => {
      const file = draw(draft)
      if (file === undefined) return undefined
      const isNew = !followedStacks(draft).includes(file.name)
      return { file, webhook: draft.dice.chance(0.7), ...(isNew && { follow: drawFollow(file.name, draft) }) }
    },
    tell: ({ file, follow }) =>
      `git push of ${file.name}${follow ? `; ${tellFollow(follow)}` : ''}${describeFile(file)}`,
    run: async (world, { file, follow, webhook }) => {
      await push(world, file.name, { source: 'compose.yaml', file }, webhook)
      if (follow !== undefined) await putFollow(world, follow)
    },
  })
}

async function push(world: World, name: string, folder: Folder | undefined, hasWebhook: boolean): Promise<void> {
  world.observerOf(FOLLOW).repository.commit(name, folder)
  // A forge does not repeat a webhook that fails.
  for (const { name: stack } of hasWebhook ? FOLLOWED_STACK.list(world.view) : [])
    await world.call(FOLLOWS_RPC.nudge, { name: stack }).catch(() => undefined)
}
