import type { FileReferenceModel, HookModel, Named, Size, TextMap, Texts, UlimitModel } from './model-parts.ts'

/** `build` of a service. A cluster does not build images: `stack deploy --build` does, before it deploys. */
export interface BuildModel {
  readonly context?: string
  readonly dockerfile?: string
  readonly dockerfile_inline?: string
  readonly additional_contexts?: TextMap
  readonly args?: Named<string | null>
  readonly cache_from?: Texts
  readonly cache_to?: Texts
  readonly entitlements?: Texts
  readonly extra_hosts?: Texts
  readonly isolation?: string
  readonly labels?: TextMap
  readonly network?: string
  readonly no_cache?: boolean
  readonly no_cache_filter?: Texts
  readonly platforms?: Texts
  readonly privileged?: boolean
  readonly provenance?: string
  readonly pull?: boolean
  readonly sbom?: string
  readonly secrets?: readonly FileReferenceModel[]
  readonly shm_size?: Size
  readonly ssh?: TextMap
  readonly tags?: Texts
  readonly target?: string
  readonly ulimits?: Named<UlimitModel>
}

/** `develop` of a service, for development on one host. */
export interface DevelopModel {
  readonly watch?: readonly {
    readonly path?: string
    readonly action?: string
    readonly target?: string
    readonly ignore?: Texts
    readonly include?: Texts
    readonly initial_sync?: boolean
    readonly exec?: HookModel
  }[]
}
