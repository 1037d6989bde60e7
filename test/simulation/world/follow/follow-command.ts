/** `shoal stack follow` with its options, and the stacks that a story has made follow. */
import { make } from '../../../../src/api/codec/codec.ts'
import { FOLLOWS_RPC } from '../../../../src/api/generated/methods.ts'
import type { Draft } from '../story.ts'
import type { World } from '../world.ts'

export type Flag = 'prune' | 'yes' | 'trusted' | 'plan-only'

export interface Follow {
  readonly stack: string
  readonly intervalS: number
  readonly flags: readonly Flag[]
}

export function followedStacks({ steps }: Draft): readonly string[] {
  return steps.flatMap(({ args }) => (args as { readonly follow?: Follow }).follow?.stack ?? [])
}

export function forFollowed<Args>(draft: Draft, draw: (stack: string) => Args): Args | undefined {
  const stack = draft.dice.pick(followedStacks(draft))
  return stack === undefined ? undefined : draw(stack)
}

export function drawFollow(stack: string, { dice }: Draft): Follow {
  const shares: readonly (readonly [Flag, number])[] = [
    ['prune', 0.6],
    ['yes', 0.6],
    ['trusted', 0.5],
    ['plan-only', 0.08],
  ]
  return {
    stack,
    intervalS: dice.pick([20, 60]),
    flags: shares.flatMap(([flag, share]) => (dice.chance(share) ? flag : [])),
  }
}

export function tellFollow({ stack, intervalS, flags }: Follow): string {
  return `shoal stack follow --interval ${intervalS}s${tellFlags(flags)} ${stack}`
}

export function tellFlags(flags: readonly Flag[]): string {
  return flags.map(flag => ` --${flag}`).join('')
}

export async function putFollow(world: World, { stack: name, intervalS, flags }: Follow): Promise<void> {
  const source = {
    ...{ remote: 'https://git.example.test/ops.git', ref: 'main', folder: name },
    ...{ prunes: flags.includes('prune'), isAgreed: flags.includes('yes') },
    ...{ isTrusted: flags.includes('trusted'), isPlanOnly: flags.includes('plan-only') },
  }
  await world.call(FOLLOWS_RPC.put, make('PutFollowRequest', { name, source, intervalMs: intervalS * 1000 }))
}
