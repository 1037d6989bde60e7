/** Shoal extension: what each node has at a host path, so that `shoal up` knows where its readers may run. */

export const HOST_PATHS_ROUTE = '/shoal/host-paths'
export const HOST_PATHS_MAX = 100

export interface HostPathState {
  /** Not a folder without entries, such as a mount point whose disk is elsewhere. */
  readonly HasFiles: boolean
  /** Of the names and sizes in it, without those of subfolders' files. */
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
