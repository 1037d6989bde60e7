/**
 * Lets one caller proceed in each turn of the event loop. Without it, ten concurrent lists of 5,000 tasks would block
 * everything else, heartbeats too, for seconds.
 * @param later runs its argument in the next turn
 */
export function createTurnQueue(later: (work: () => void) => void): () => Promise<void> {
  const waiting: (() => void)[] = []
  let isTaken = false
  const next = (): void => {
    const goOn = waiting.shift()
    isTaken = goOn !== undefined
    if (goOn === undefined) return
    goOn()
    later(next)
  }
  return () =>
    new Promise(resolve => {
      waiting.push(resolve)
      if (!isTaken) next()
    })
}
