/** Shoal extension: images that were pushed to the swarm, below /swarm/images and /swarm/blobs. */

export interface PushedImageJson {
  /** As users write it: "app". */
  readonly Repository: string
  readonly Tag: string
  /** Of the manifest: services are pinned to it. */
  readonly Digest: string
  /** Bytes of the uncompressed layers. */
  readonly Size: number
  /** "linux/amd64" */
  readonly Platform: string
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
