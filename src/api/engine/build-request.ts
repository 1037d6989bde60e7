import type { HostConfig } from './engine-json.ts'

/** Parameters of POST /build. The build context is separate. */
export interface BuildRequest {
  /** Path in the context; default "Dockerfile". */
  readonly dockerfile: string
  /** Text of the Dockerfile, for clients that send it apart from the context. */
  readonly dockerfileText?: string
  /** Names for the result, "name" or "name:tag". */
  readonly tags: readonly string[]
  /** URL of a Dockerfile or tar archive to use instead of the uploaded context. */
  readonly remote?: string
  /** The context of `dockerfileText`. It is opened only if an instruction reads it. */
  readonly context?: FolderSource
  /** Prints only the image id, or the full output if the build fails. */
  readonly quiet: boolean
  readonly noCache: boolean
  /** Stages that are built without the cache, by name or number. */
  readonly noCacheStages?: readonly string[]
  readonly cacheFrom: readonly string[]
  /** Ask registries for newer base images. */
  readonly pull: boolean
  /** Remove the containers of successful steps. */
  readonly removeContainers: boolean
  /** Remove the container of a failed step too. */
  readonly alwaysRemoveContainers: boolean
  /** name -> value; undefined when the client has none. */
  readonly buildArgs: Readonly<Record<string, string | undefined>>
  readonly labels: Readonly<Record<string, string>>
  /** Stage to stop at, by name or number; '' for the last. */
  readonly target: string
  /** "linux/amd64" or ''. */
  readonly platform: string
  /** Limits, network, extra hosts and the like for the containers of RUN. */
  readonly hostConfig: Partial<HostConfig>
  /** Credentials by registry, encoded as in X-Registry-Auth (base64url of JSON). */
  readonly registryAuth: Readonly<Record<string, string>>
  /** Asks the client for its credentials when an image is pulled; undefined when it has none for the registry. */
  readonly readCredentials?: (registry: string) => Promise<string | undefined>
  /** id -> contents, for RUN --mount=type=secret. */
  readonly secrets: ReadonlyMap<string, Uint8Array>
  /** Asks the client for a secret when a step or a repository needs it; undefined when it has none. */
  readonly readSecret?: (id: string) => Promise<Uint8Array | undefined>
  /** What `--build-context` gives the build, by name. */
  readonly contexts?: ReadonlyMap<string, NamedContext>
  /** Entitlements that the client grants with `--allow`, such as "security.insecure". */
  readonly entitlements?: readonly string[]
  /** Opens a socket to the client's SSH agent of this id, for RUN --mount=type=ssh; undefined when it offers none. */
  readonly openAgent?: (id: string) => Promise<AgentSocket | undefined>
  /** Results of steps beyond this host's cache: `--cache-from` and `--cache-to`. */
  readonly exchange?: StepExchange
  /** Called for each image that the build reads. */
  readonly noteImage?: (image: BuildMaterial) => void
  /** Called with the id of the result before the store has it, where a prune would take it. */
  readonly noteResult?: (imageId: string) => void
  /** Called with the build's SOURCE_DATE_EPOCH, wherever it came from. */
  readonly noteSourceDate?: (ms: number) => void
  /** The client's rules for images, repositories and downloads. Asked before any cache is. */
  readonly policy?: SourcePolicy
  /** Gets, in any order, the images and files that the result is made of, but nothing that a step has produced. */
  readonly noteInput?: (facts: readonly unknown[]) => void
  /** Asked first for each base image. @returns the id of an image on this host; undefined to look as usual */
  readonly findImage?: (name: string, platform: string) => Promise<string | undefined>
  /** Of a deployer's build. `findImage` then finds every base image. */
  readonly confinement?: Confinement
  /** Id for cancelling the build; '' for none. */
  readonly buildId: string
}

/** Parameters of POST /build?version=2, which asks for BuildKit. */
export interface PostedBuild extends BuildRequest {
  /** Id of the client's session; '' for none. */
  readonly session: string
  /** Empty for an image on this host. */
  readonly outputs: readonly { readonly Type?: string; readonly Attrs?: Readonly<Record<string, string>> }[]
}

/** A deployer's build shares nothing with those of other stacks, and has no access to its host. */
export interface Confinement {
  readonly stack: string
  readonly checkTarget: CheckTarget
}

/** Asked before the daemon connects to a server. @throws `out-of-scope` (permission-denied) */
export type CheckTarget = (target: {
  /** As in the URL, without brackets. */
  readonly host: string
  readonly port: number
  /** Empty if only a proxy can resolve the name. */
  readonly addresses: readonly string[]
}) => Promise<void>

/** What a name in FROM, COPY --from and RUN --mount=from stands for. */
export type NamedContext =
  | { readonly kind: 'image'; readonly reference: string }
  | { readonly kind: 'built'; readonly imageId: string }
  | FolderSource

/** Files of a client, a repository or a download. */
export interface FolderSource {
  readonly kind: 'folder'
  /** @param paths those that the build reads, relative and maybe with wildcards; undefined for all */
  readonly open: (paths: readonly string[] | undefined, signal: AbortSignal) => Promise<ContextFolder>
}

/** Dispose releases the folder, which then may change or be removed. */
export interface ContextFolder extends AsyncDisposable {
  /** Its path on this host. */
  readonly root: string
  readonly index?: KnownFiles
}

/** What a folder contains, so that checksums of its files need no access to the disk. */
export interface KnownFiles {
  /** Checksums of whole directories for COPY, kept as long as nothing in the folder changes. */
  readonly checksums: Map<string, string>
  /** A file and all below it, depth first and by the bytes of the names; undefined for one that is not the folder's. */
  walk(hostPath: string): Iterable<IndexedFile> | undefined
}

/** A file as the build cache sees it. */
export interface IndexedFile {
  /** Below the folder; '' for the folder itself. */
  readonly path: string
  /** Type and permissions, as lstat(2) gives them. */
  readonly mode: number
  /** SHA-256 of a regular file, target of a link, number of a device; '' for a directory. */
  readonly content: string
  /** Extended attributes, sorted by name. */
  readonly attributes: ReadonlyMap<string, Buffer>
  /** Of a hard link: the first name of the file. */
  readonly linkedTo?: string | undefined
}

/** Decides about what a build reads from elsewhere. Each method throws `source-denied` (permission-denied). */
export interface SourcePolicy {
  /** @param platform '' for this machine's. @returns the name of the image to use */
  image(name: string, platform: string): Promise<string>
  /** @returns the repository or download to use */
  address(source: RemoteAddress): Promise<RemoteAddress>
}

export interface RemoteAddress {
  /** As ADD takes it. */
  readonly address: string
  /** Of `--checksum`. */
  readonly checksum: string | undefined
}

/** An image that a build has read. */
export interface BuildMaterial {
  /** Its id on this host. */
  readonly imageId: string
  readonly name: string
  /** "linux/amd64" */
  readonly platform: string
  /** Of its manifest; undefined for an image that was never in a registry. */
  readonly digest: string | undefined
}

/** The result of a step that a build has used. */
export interface UsedStep {
  /** Digest of everything that the result depends on. */
  readonly key: string
  /** Id of its layer; null when it changed no file. */
  readonly layer: string | null
}

export interface StepExchange {
  /** The layer of a step that this host has no result of, brought here; null when it changed no file. */
  find(key: string): Promise<string | null | undefined>
  used(step: UsedStep): void
}

/** A Unix socket on this host. Dispose closes and removes it. */
export interface AgentSocket extends AsyncDisposable {
  readonly path: string
}

/** A progress message of a build: `stream`, `aux`, `status`, or finally `error` with `errorDetail`. */
export type BuildMessage = Readonly<Record<string, unknown>>

/** The cache directory of a RUN --mount=type=cache, as `docker system df -v` lists it. */
export interface BuildCacheRecord {
  readonly ID: string
  readonly Type: string
  readonly Description: string
  readonly InUse: boolean
  readonly Shared: boolean
  readonly Size: number
  /** RFC 3339 */
  readonly CreatedAt: string
  readonly LastUsedAt: string
  readonly UsageCount: number
}
