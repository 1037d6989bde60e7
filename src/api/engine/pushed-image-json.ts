/** Shoal extension: images that were pushed to the swarm, below /swarm/images and /swarm/blobs. */

export interface PushedImageJson {
  /** As users write it: "app". */
  readonly Repository: string
  readonly Tag: string
  /** The manifest digest, to which services are pinned. */
  readonly Digest: string
  /** Bytes of the uncompressed layers. */
  readonly Size: number
  /** Such as "linux/amd64"; comma-separated if there are several. */
  readonly Platform: string
  /** The stack that the image was made for, and is removed with. */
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
/** Frontend option that names the image of a build for the cluster. In such a build, FROM can use pushed images. */
export const PUSHED_IMAGE_OPTION = 'shoal.image'
/**
 * Prefix of a frontend option. The key continues with a full image name and tag; the value is the name that FROM uses
 * instead.
 */
export const CLUSTER_ALIAS_OPTION = 'shoal.alias:'
/** Key in the response of a build for the cluster: the digest of all the build's inputs. */
export const INPUTS_ANSWER = 'shoal.inputs'
/** Label of a BuildKit worker that takes the next three options, and the frontend's name in `Control.Solve`. */
export const DIRECT_SOLVE_LABEL = 'shoal.direct-solve'
/** Frontend options with the Dockerfile and its ignore file in base64, so that the daemon need not ask for them. */
export const DOCKERFILE_OPTION = 'shoal.dockerfile'
export const DOCKERIGNORE_OPTION = 'shoal.dockerignore'
/**
 * Frontend option with more images that have the same build, separated by commas. The response has the digest that
 * each one's own build would have, under `shoal.inputs:NAME`.
 */
export const SAME_IMAGES_OPTION = 'shoal.same-images'

/** GET /swarm/builders: an entry for each node. */
export interface BuilderJson {
  readonly ID: string
  readonly Hostname: string
  /** "amd64" */
  readonly Architecture: string
  /** True for the manager that serves this request. */
  readonly Self: boolean
  readonly Manager: boolean
  /** The node has BUILDER_LABEL. */
  readonly Labelled: boolean
  /** The node is up, not drained, and its version can build for the cluster. */
  readonly Available: boolean
  /** The node's version may be too old to fetch the built images. */
  readonly Outdated: boolean
  /**
   * The caller is a deployer, and must name its stack in the query string when it connects to any builder, including
   * this manager's.
   */
  readonly Confined?: boolean
}

/** POST /swarm/builds: stores build results, one for each platform, as a pushed image of a stack. */
export interface StoreBuildRequest {
  readonly Name: string
  readonly Stack: string
  readonly Results: readonly BuildResultJson[]
  /** Store a new version even if an earlier one was built from the same inputs. */
  readonly Fresh: boolean
}
export interface BuildResultJson {
  /** Id of the node whose engine has the image. */
  readonly Node: string
  /** Id of the image. */
  readonly Image: string
  /** The digest of the inputs, from the build's response; empty if it had none. */
  readonly Inputs: string
}

/**
 * POST /swarm/folders: stores a tar as a pushed image of a stack. Returns 204 if the tar's blob is not uploaded yet.
 */
export interface StoreFolderRequest {
  readonly Name: string
  readonly Stack: string
  /** Digest of the tar. */
  readonly Layer: string
}

/** Response of POST /swarm/builds and POST /swarm/folders. */
export interface StoredImageJson extends PushImageResponse {
  /** None for a folder. */
  readonly Platforms: readonly { readonly Architecture: string; readonly OS: string }[]
  /** The image's EXPOSE ports, such as "8000/tcp". */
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
