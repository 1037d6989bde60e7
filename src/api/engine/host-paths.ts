/** Shoal extension: what each node has at a host path, so that `shoal up` knows where its readers may run. */

export const HOST_PATHS_ROUTE = '/shoal/host-paths'
export const HOST_PATHS_MAX = 100

export interface HostPathState {
  /** False for a folder with only folders, such as a mount point whose disk is elsewhere. */
  readonly HasFiles: boolean
  /** Of the names and sizes of all below it. */
  readonly Digest: string
}

/** By path. A path that the node lacks is left out. */
export type HostPathStates = Readonly<Record<string, HostPathState>>

declare module './answers.ts' {
  interface Answers {
    /** `Nodes` is by host name, and has the ready nodes that have answered. */
    'POST /shoal/host-paths': { readonly Nodes: Readonly<Record<string, HostPathStates>> }
  }
}
