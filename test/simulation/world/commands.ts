/** Tables of commands that need no arguments but the names of a stack, a service and a host. */
import { ShoalError } from '../../../src/base/errors.ts'
import { action, type ActionType } from './feature.ts'
import type { World } from './world.ts'

const RETRY_MS = 5_000
/** Errors after which a request may have taken effect all the same. */
const UNCERTAIN: readonly ShoalError['kind'][] = ['unavailable', 'deadline-exceeded', 'cancelled', 'unknown']

export interface Target {
  readonly stack: string
  readonly service: string
  readonly host: string
  /** Used by no other step of the story. */
  readonly number: number
}

/** By the command as a user types it, with STACK, SERVICE, HOST and NUMBER for those of its target. */
export type Commands = Readonly<Record<string, (world: World, target: Target) => Promise<unknown>>>

/** An action that runs one of the commands. */
export function oneOf(kind: string, weight: number, commands: Commands): ActionType {
  return action<Target & { readonly command: string }>({
    kind,
    weight,
    draw: draft => {
      const { service = 'shop_web' } = draft.forService() ?? {}
      const command = draft.dice.pick(Object.keys(commands)) ?? ''
      return { command, stack: service.replace(/_.*/, ''), service, host: draft.anyHost(), number: draft.next() }
    },
    tell: ({ command, ...target }) =>
      command.replace(/STACK|SERVICE|HOST|NUMBER/g, word => String(target[word.toLowerCase() as keyof Target])),
    run: async (world, { command, ...target }) => {
      const run = commands[command]
      if (run === undefined) throw new Error(`no feature has the command ${command}`)
      await run(world, target)
    },
  })
}

/** Whether the request has certainly had no effect. */
export function isRefusal(error: unknown): boolean {
  return error instanceof ShoalError && error.kind !== 'internal' && !UNCERTAIN.includes(error.kind)
}

/** Sends a request that the cluster must not accept. */
export async function expectRefusal(
  world: World,
  invariant: string,
  what: string,
  request: Promise<unknown>,
): Promise<void> {
  await request
  world.violate(invariant, `the cluster has accepted ${what}`)
}

/** Repeats a command until it has succeeded or was refused. */
export async function insist(world: World, command: () => Promise<unknown>): Promise<void> {
  for (; ; await world.clock.sleep(RETRY_MS))
    try {
      return void (await command())
    } catch (error) {
      if (isRefusal(error)) return
      if (!(error instanceof ShoalError) || error.kind === 'internal') throw error
    }
}

/** For work in the background, whose user would simply try again. */
export function ignoreFailure(error: unknown): undefined {
  if (!(error instanceof ShoalError) || error.kind === 'internal') throw error
}
