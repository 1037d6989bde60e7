/** Former data of a volume, which a node keeps under another volume name, as after a failover or restore. */
export interface SetAside {
  readonly nodeId: string
  readonly name: string
  /** When the data expires; 0 means never. */
  readonly expiresAtMs: number
}

/** The volumes that nodes have reported to this leader, with or without a record. */
export interface VolumeInventories {
  hasReported(nodeId: string): boolean
  /** Ids of the nodes that have a local volume of this name without driver options. */
  holdersOf(name: string): readonly string[]
  /** Whether that node's volume has no files. */
  isEmpty(name: string, nodeId: string): boolean
  setAsideFrom(name: string): readonly SetAside[]
  /** The node's local volumes with files that are neither sticky nor set aside. */
  unmarkedOn(nodeId: string): readonly string[]
  /** The nodes that hold data of the volume with this id, each with the epoch of that data. */
  dataOf(volumeId: string): readonly { readonly nodeId: string; readonly epoch: number }[]
  /** Whether some node has a volume of this name with a driver or driver options. */
  hasCustomDriver(name: string): boolean
  /** Calls back after each report, until the result is disposed. */
  watch(callback: () => void): Disposable
}

/** Empty inventories, for callers that rely on the store's volume records alone. */
export const NO_INVENTORIES: VolumeInventories = {
  hasReported: () => true,
  holdersOf: () => [],
  isEmpty: () => false,
  setAsideFrom: () => [],
  unmarkedOn: () => [],
  dataOf: () => [],
  hasCustomDriver: () => false,
  watch: () => ({ [Symbol.dispose]: () => {} }),
}
