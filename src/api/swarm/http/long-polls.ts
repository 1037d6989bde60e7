/** The rule that tells long polls, which are slow on purpose, from requests that hang. */
import { countTimes, OTHER_PATHS, type RequestCounts } from '../response-times.ts'

/** The paths at which common libraries hold requests open. */
export const LONG_POLL_PATH = /\/((long-?)?poll(ing)?|socket\.io|engine\.io|sockjs|signalr|cometd|message-bus)(\/|$)/i
/** A response that takes this long to begin, and is no error, was held. */
const HELD_MS = 10_000
/** A service has few paths for long polls. If more hold their responses, it is slow. */
const HELD_PATHS_MAX = 3

/** How a path has been answered. Unanswered requests are left out, since a hang has them too. */
export interface PathHistory {
  readonly path: string
  readonly responses: number
  readonly held: number
}

export function pathHistory(path: string, { times, errors }: RequestCounts): PathHistory {
  const responses = countTimes(times)
  return { path, responses, held: Math.max(0, responses - countTimes(times, HELD_MS) - errors) }
}

export function isMostlyHeld({ responses, held }: PathHistory): boolean {
  return 2 * held > responses
}

/** A service's paths with a well-known name, and those that hold most of their responses while others do not. */
export function longPollsAmong(paths: readonly PathHistory[]): readonly string[] {
  const named = paths.filter(({ path }) => LONG_POLL_PATH.test(path))
  const unnamed = paths.filter(each => !named.includes(each))
  const held = unnamed.filter(each => each.path !== OTHER_PATHS && isMostlyHeld(each))
  const hasOthers = unnamed.some(each => each.responses > 0 && !isMostlyHeld(each))
  return [...named, ...(hasOthers && held.length <= HELD_PATHS_MAX ? held : [])].map(({ path }) => path)
}
