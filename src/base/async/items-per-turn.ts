const ITEMS_MIN = 128
const TURNS_MAX = 64

/**
 * How many items of a batch to process per event loop turn: few enough not to delay heartbeats, but enough for a large
 * batch to finish in a busy process, whose turns are long.
 */
export function itemsPerTurn(count: number): number {
  return Math.max(ITEMS_MIN, Math.ceil(count / TURNS_MAX))
}
