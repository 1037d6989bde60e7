const ITEMS_MIN = 128
const TURNS_MAX = 64

/**
 * How many items of a batch to work in one turn of the event loop: few, so that heartbeats are not delayed, but a large
 * batch must also end in a busy process, whose turns are long.
 */
export function itemsPerTurn(count: number): number {
  return Math.max(ITEMS_MIN, Math.ceil(count / TURNS_MAX))
}
