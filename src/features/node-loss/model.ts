/** The JSON of `GET /shoal/nodes/{id}/loss`: what the loss of the node would cost. */
export interface NodeLossJson {
  /** The costs in a few words; empty if there are none. */
  readonly Summary: string
  readonly Costs: readonly LossCost[]
}

export interface LossCost {
  readonly Kind: 'managers' | 'services' | 'volume' | 'domains'
  /** The services, the volume or the host names. */
  readonly Names: readonly string[]
  readonly Text: string
  readonly Remedy: string
}

export const NO_COSTS = 'No service would stop, and none has a sticky volume here.'

declare module '../../api/engine/answers.ts' {
  interface Answers {
    'GET /shoal/nodes/{id}/loss': NodeLossJson
  }
}
