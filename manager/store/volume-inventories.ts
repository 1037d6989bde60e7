/** Data that a node has set aside from a volume. */
export interface SetAside {
  readonly nodeId: string
  readonly name: string
  /** 0: never. */
  readonly expiresAtMs: number
}

/** The volumes that nodes have reported to this leader, with or without a record. */
export interface VolumeInventories {
  hasReported(nodeId: string): boolean
  /** Ids of the nodes that have a plain volume of this name. */
  holdersOf(name: string): readonly string[]
  /** Whether that node's volume has no files. */
  isEmpty(name: string, nodeId: string): boolean
  setAsideFrom(name: string): readonly SetAside[]
  /** Whether some node has it with a driver or options. */
  isForeign(name: string): boolean
  /** Calls back after each report, until the result is disposed. */
  watch(callback: () => void): Disposable
}

/** For answers from the records alone. */
export const NO_INVENTORIES: VolumeInventories = {
  hasReported: () => true,
  holdersOf: () => [],
  isEmpty: () => false,
  setAsideFrom: () => [],
  isForeign: () => false,
  watch: () => ({ [Symbol.dispose]: () => {} }),
}
