const ITEMS_MIN = 128
const TURNS_MAX = 64

/**
 * Lets one caller proceed in each turn of the event loop. Without it, ten concurrent lists of 5,000 tasks would block
 * everything else, heartbeats too, for seconds.
 * @param later runs its argument in the next turn
 */
export function createTurnQueue(later: (work: () => void) => void): () => Promise<void> {
  const waiting: (() => void)[] = []
  let isTurnTaken = false
  const next = (): void => {
    const resume = waiting.shift()
    isTurnTaken = resume !== undefined
    if (resume === undefined) return
    resume()
    later(next)
  }
  return () =>
    new Promise(resolve => {
      waiting.push(resolve)
      if (!isTurnTaken) next()
    })
}

/**
 * How many items of a batch to process per event loop turn: few enough not to delay heartbeats, but enough for a large
 * batch to finish in a busy process, whose turns are long.
 */
export function itemsPerTurn(count: number): number {
  return Math.max(ITEMS_MIN, Math.ceil(count / TURNS_MAX))
}
