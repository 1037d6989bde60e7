/** Shoal extension: images that were pushed to the swarm, below /swarm/images and /swarm/blobs. */

export interface PushedImageJson {
  /** As users write it: "app". */
  readonly Repository: string
  readonly Tag: string
  /** Of the manifest: services are pinned to it. */
  readonly Digest: string
  /** Bytes of the uncompressed layers. */
  readonly Size: number
  /** "linux/amd64"; several with commas. */
  readonly Platform: string
  /** The stack that it was made for, and goes with. */
  readonly Stack?: string
  readonly PushedAt: string
  /** The tag has a newer version. */
  readonly Superseded: boolean
  /** All managers, and whether each stores the image. */
  readonly Managers: readonly { readonly Hostname: string; readonly Ready: boolean; readonly Stored: boolean }[]
}

/** Request and response of POST /swarm/blobs/missing. */
export interface BlobList {
  readonly Digests: readonly string[]
}

/** POST /swarm/images. The configuration and the layers that it names must be stored as blobs. */
export interface PushImageRequest {
  readonly Name: string
  /** Digest of the configuration. */
  readonly Config: string
}
export interface PushImageResponse {
  readonly Digest: string
  readonly Warnings: readonly string[]
}

/** The label of nodes that build for the cluster. */
export const BUILDER_LABEL = 'shoal.builder'
/** The frontend option of a build for the cluster: the name of its image. Its FROM finds pushed images. */
export const CLUSTER_IMAGE_OPTION = 'shoal.image'
/** Before a full name with its tag, the option with the name that FROM looks for instead. */
export const CLUSTER_ALIAS_OPTION = 'shoal.alias:'
/** In the answer of such a build: the digest of all that it has read. */
export const INPUTS_ANSWER = 'shoal.inputs'

/** GET /swarm/builders: an entry for each node. */
export interface BuilderJson {
  readonly ID: string
  readonly Hostname: string
  /** "amd64" */
  readonly Architecture: string
  /** The manager that answers. */
  readonly Self: boolean
  readonly Manager: boolean
  /** It has the label of a builder. */
  readonly Labelled: boolean
  /** It is up, not drained, and of a version that builds for the cluster. */
  readonly Available: boolean
  /** Its version may be unable to fetch the results. */
  readonly Outdated: boolean
  /** The caller is a deployer. It names its stack in the query of connections, also for the manager's own builder. */
  readonly Confined?: boolean
}

/** POST /swarm/builds: makes the results of builds, one for each platform, a pushed image of a stack. */
export interface StoreBuildRequest {
  readonly Name: string
  readonly Stack: string
  readonly Results: readonly BuildResultJson[]
  /** Also if an earlier version was built from the same inputs. */
  readonly Fresh: boolean
}
export interface BuildResultJson {
  /** Id of the node whose engine has the image. */
  readonly Node: string
  /** Id of the image. */
  readonly Image: string
  /** As the build has answered; empty if it did not. */
  readonly Inputs: string
}

/** POST /swarm/folders: makes a tar a pushed image of a stack. Answers 204 while the tar is not stored as a blob. */
export interface StoreFolderRequest {
  readonly Name: string
  readonly Stack: string
  /** Digest of the tar. */
  readonly Layer: string
}

/** The answer to both. */
export interface StoredImageJson extends PushImageResponse {
  /** None for a folder. */
  readonly Platforms: readonly { readonly Architecture: string; readonly OS: string }[]
  /** Those of EXPOSE: "8000/tcp". */
  readonly Ports: readonly string[]
}

declare module './answers.ts' {
  interface Answers {
    'GET /shoal/image-volumes': { readonly Volumes: readonly string[] }
    'GET /swarm/images': readonly PushedImageJson[]
    'POST /swarm/images': PushImageResponse
    'DELETE /swarm/images/{name...}': { readonly Removed: readonly string[] }
    'POST /swarm/blobs/missing': BlobList
    'PUT /swarm/blobs/{digest}': void
    'GET /swarm/builders': readonly BuilderJson[]
    'POST /swarm/builds': StoredImageJson
    'POST /swarm/folders': StoredImageJson | undefined
  }
}
