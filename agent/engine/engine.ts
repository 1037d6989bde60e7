import type { Duplex, Readable } from 'node:stream'
import type {
  ContainerConfig,
  ContainerInspectResponse,
  ContainerSummary,
  ContainerWaitResponse,
  DistributionInspect,
  EventMessage,
  FilesystemChange,
  HostConfig,
  ImageInspect,
  ImageSummary,
  NetworkingConfig,
  Volume,
  VolumeCreateOptions,
} from '../../src/api/engine/engine-json.ts'
import type { KillFacts } from './container/record/container-record.ts'
import type { AttachOptions, ExecConfig, LogOptions, WaitCondition } from '../../src/api/engine/engine-calls.ts'
import type { BuildCacheRecord, BuildMessage, BuildRequest } from '../../src/api/engine/build-request.ts'
import type { BuildSteps } from '../../src/api/engine/build-steps.ts'
import type { ClientFolders } from '../../src/api/engine/client-folders.ts'
import type { Networks } from '../network/networks.ts'
import type { Filters } from '../../src/api/engine/filters.ts'
import type { PullSource } from './registry/pull-image.ts'

/** Runs a pull with another source in front of the registry. It may repeat the pull. */
export type PullDetour = <T>(
  registry: PullSource,
  pull: (source: PullSource) => Promise<T>,
  signal: AbortSignal,
) => Promise<T>

/**
 * A container engine in the shapes of the Engine API, without knowledge of swarm mode. HTTP routes and the swarm
 * executor both use it. A `ref` is a full id, a name (with or without leading slash), or a unique id prefix. Common
 * errors: `no-such-container` (not-found: "No such container: X"), `no-such-image`, `no-such-network`,
 * `no-such-volume`, `name-in-use` (conflict).
 */
export interface Engine extends AsyncDisposable {
  readonly containers: Containers
  readonly execs: Execs
  readonly images: Images
  readonly networks: Networks
  readonly volumes: Volumes
  readonly events: EngineEvents
  /** Absent when the engine cannot build images. */
  readonly builder?: Builder
}

export interface CreateContainerRequest {
  readonly name?: string
  /** Names that also find the container while it runs. They are not reserved, and not shown. */
  readonly otherNames?: readonly string[]
  readonly config: ContainerConfig
  readonly hostConfig?: HostConfig
  readonly networkingConfig?: NetworkingConfig
  /** Platform that the image must match, such as "linux/arm64". */
  readonly platform?: string
  /** Makes read-only binds leave submounts writable, as before API 1.44. */
  readonly shallowReadOnly?: boolean
  /** Ids of layers to start from, bottom first, in place of an image: for steps of builds. */
  readonly layers?: readonly string[]
  /**
   * Variables that are written to no file, and override those of `config`. They last as long as this daemon or the
   * container's process; after both have ended, the container cannot start again.
   */
  readonly secretEnv?: readonly string[]
}

/**
 * A live connection to a container or exec. Reading: output, in Docker's 8-byte framing unless `tty`. Writing: standard
 * input; end() half-closes it; destroy() only detaches. The output ends when the process does.
 */
export interface Attachment {
  readonly tty: boolean
  readonly stream: Duplex
}

export interface ContainerListOptions {
  readonly all?: boolean
  readonly limit?: number
  readonly size?: boolean
  /** Sizes include the log files. */
  readonly withLogs?: boolean
  readonly filters?: Filters
}

export interface Containers {
  /** Whether the ref matches one or more containers of this engine. */
  has?(ref: string): boolean
  /** Whether a container has exactly this id or name. */
  hasWhole?(ref: string): boolean
  create(request: CreateContainerRequest): Promise<{ readonly Id: string; readonly Warnings: readonly string[] }>
  /** Resolves when the process runs. Already running: ShoalError `already-started` (not-modified). */
  start(ref: string): Promise<void>
  /**
   * Sends the stop signal, waits up to `timeoutSeconds` (default: the container's, then 10; -1: for ever), then kills.
   * Not running: `already-stopped` (not-modified).
   */
  stop(ref: string, options?: { readonly signal?: string; readonly timeoutSeconds?: number }): Promise<void>
  restart(ref: string, options?: { readonly signal?: string; readonly timeoutSeconds?: number }): Promise<void>
  kill(ref: string, signal?: string): Promise<void>
  pause(ref: string): Promise<void>
  unpause(ref: string): Promise<void>
  rename(ref: string, name: string): Promise<void>
  resize(ref: string, size: { readonly height: number; readonly width: number }): Promise<void>
  remove(ref: string, options?: { readonly force?: boolean; readonly volumes?: boolean }): Promise<void>
  /** Removes a link on the default bridge, named "linker/alias". */
  removeLink?(ref: string): Promise<void>
  inspect(ref: string, options?: { readonly size?: boolean }): Promise<ContainerInspectResponse>
  /** Resolves once the `restart` calls that are in progress have ended. */
  restartsEnded?(ref: string): Promise<void>
  /** The kill for memory that ended the container; undefined if it ended for another reason. */
  fatalKill?(ref: string): KillFacts | undefined
  list(options: ContainerListOptions): Promise<readonly ContainerSummary[]>
  /**
   * Resolves once the wait is registered, so that no later exit is missed. `result` resolves when the condition holds.
   */
  wait(
    ref: string,
    condition: WaitCondition,
    signal?: AbortSignal,
  ): Promise<{ readonly result: Promise<ContainerWaitResponse> }>
  /** The stream is framed unless `tty`. Destroying it ends following. */
  logs(ref: string, options: LogOptions): Promise<{ readonly tty: boolean; readonly stream: Readable }>
  attach(ref: string, options: AttachOptions): Promise<Attachment>
  top(
    ref: string,
    psArgs?: string,
  ): Promise<{ readonly Titles: readonly string[]; readonly Processes: readonly (readonly string[])[] }>
  /** Yields ContainerStatsResponse objects; a single one unless `stream`. */
  stats(
    ref: string,
    options: { readonly stream: boolean; readonly oneShot: boolean },
    signal?: AbortSignal,
  ): AsyncIterable<Readonly<Record<string, unknown>>>
  /** An abort stops before the next container, as in every prune. */
  prune(
    filters: Filters,
    signal?: AbortSignal,
    onDeleted?: (id: string) => void,
  ): Promise<{ readonly ContainersDeleted: readonly string[]; readonly SpaceReclaimed: number }>
  // Optional methods. The API answers 501 for missing ones (D-029).
  /** Changes limits and restart policy, also while it runs. */
  update?(ref: string, changes: Partial<HostConfig>): Promise<{ readonly Warnings: readonly string[] }>
  changes?(ref: string): Promise<readonly FilesystemChange[]>
  /** Exports the root file system as a tar archive. */
  export?(ref: string): Promise<Readable>
  statPath?(ref: string, path: string): Promise<PathStat>
  /** Packs a file or directory into a tar archive, with entry names relative to the last element of `path`. */
  readArchive?(ref: string, path: string): Promise<{ readonly stat: PathStat; readonly stream: Readable }>
  /** Unpacks a tar (plain or compressed) into the directory `path`. */
  writeArchive?(
    ref: string,
    path: string,
    tar: Readable,
    options: { readonly noOverwriteDirNonDir: boolean; readonly copyUidGid: boolean },
  ): Promise<void>
}

/** File information for `docker cp`. */
export interface PathStat {
  readonly name: string
  readonly size: number
  /** Go's os.FileMode bits: permissions, and 1<<31 for a directory, 1<<27 for a symbolic link. */
  readonly mode: number
  /** RFC 3339 */
  readonly mtime: string
  readonly linkTarget: string
}

export interface Execs {
  create(containerRef: string, config: ExecConfig): Promise<{ readonly Id: string }>
  /** Starts the command. Attached: resolves before the command starts, and reports a failed start in the output. */
  start(
    id: string,
    options: {
      readonly detach: boolean
      readonly tty: boolean
      readonly size?: { readonly height: number; readonly width: number }
    },
  ): Promise<Attachment | undefined>
  /** With `wait`, first waits briefly for the command to end, and adds `Ended`. */
  inspect(id: string, options?: { readonly wait: boolean }): Promise<Readonly<Record<string, unknown>>>
  resize(id: string, size: { readonly height: number; readonly width: number }): Promise<void>
}

/** Platform that the image must match: "os[/architecture[/variant]]". */
export interface ForPlatform {
  readonly platform?: string
}

export interface ImportOptions {
  readonly repository?: string
  readonly tag?: string
  readonly message?: string
  /** Default: this machine's. */
  readonly platform?: string
  /** Dockerfile instructions. */
  readonly changes: readonly string[]
}

export interface Images {
  /** @throws `no-such-image`, also when it is for another platform than asked */
  inspect(ref: string, options?: ForPlatform): Promise<ImageInspect>
  /** `sharedSize` adds the size of layers shared with other images; otherwise it is -1. */
  list(options: {
    readonly all?: boolean
    readonly filters?: Filters
    readonly sharedSize?: boolean
  }): Promise<readonly ImageSummary[]>
  /** Total size of all layers, each counted once. */
  layersBytes?(): Promise<number>
  history(ref: string, options?: ForPlatform): Promise<readonly Readonly<Record<string, unknown>>[]>
  /**
   * Creates an image from a root file system tar (plain, gzip, …). `changes` are Dockerfile instructions (CMD, ENV, …).
   */
  import(tar: Readable, options: ImportOptions): Promise<{ readonly id: string }>
  /**
   * Loads a `docker save` archive and yields progress lines. Continues when the client stops reading them.
   * @throws `malformed-image` (invalid-argument)
   */
  load(
    tar: Readable,
    options: { readonly quiet: boolean; /** Only images for this one. */ readonly platform?: string },
    signal?: AbortSignal,
  ): AsyncIterable<Readonly<Record<string, unknown>>>
  save(refs: readonly string[], options?: ForPlatform): Promise<Readable>
  tag(ref: string, repository: string, tag: string): Promise<void>
  remove(
    ref: string,
    options: { readonly force: boolean; readonly prune: boolean },
  ): Promise<readonly { readonly Untagged?: string; readonly Deleted?: string }[]>
  prune(
    filters: Filters,
    signal?: AbortSignal,
    onDeleted?: (id: string) => void,
  ): Promise<{
    readonly ImagesDeleted: readonly { readonly Untagged?: string; readonly Deleted?: string }[]
    readonly SpaceReclaimed: number
  }>
  // Optional methods. The API answers 501 for missing ones (D-029).
  pull?(
    request: {
      readonly reference: string
      readonly platform?: string
      readonly registryAuth?: string
      readonly allTags: boolean
      /** Cleaning may remove such an image again. */
      readonly isForTask?: boolean
      readonly detour?: PullDetour
    },
    signal?: AbortSignal,
  ): AsyncIterable<Readonly<Record<string, unknown>>>
  /** Imports from a URL. Continues when the client stops reading the progress lines. */
  importFrom?(
    url: string,
    options: ImportOptions,
    signal?: AbortSignal,
  ): AsyncIterable<Readonly<Record<string, unknown>>>
  push?(
    request: {
      readonly name: string
      readonly tag?: string
      readonly platform?: string
      readonly registryAuth?: string
    },
    signal?: AbortSignal,
  ): AsyncIterable<Readonly<Record<string, unknown>>>
  /**
   * Digest and platforms of an image in its registry.
   * @throws `image-not-found`, `registry-denied`, `registry-unreachable`
   */
  distribution?(name: string, registryAuth: string | undefined, signal?: AbortSignal): Promise<DistributionInspect>
  /** Searches a registry through its v1 index (docker search). */
  search?(
    request: {
      readonly term: string
      readonly limit?: number
      readonly filters: Filters
      readonly registryAuth?: string
    },
    signal?: AbortSignal,
  ): Promise<readonly Readonly<Record<string, unknown>>[]>
  /** Verifies credentials with their registry. @throws `login-denied` (unauthenticated) */
  login?(
    credentials: Readonly<Record<string, string>>,
    signal?: AbortSignal,
  ): Promise<{ readonly Status: string; readonly IdentityToken: string }>
  /** Creates an image from a container's file system and configuration. */
  commit?(request: {
    readonly container: string
    readonly repository?: string
    readonly tag?: string
    readonly comment?: string
    readonly author?: string
    readonly pause: boolean
    readonly changes: readonly string[]
    readonly config?: ContainerConfig
  }): Promise<{ readonly Id: string }>
}

export interface BuildPruneOptions {
  /** Also removes results of steps whose layers belong to an image. */
  readonly all: boolean
  /** Keeps the most recently used records up to this size, whatever the other sizes say; 0 for none. */
  readonly keepBytes: number
  /** Removes only what is beyond this size. */
  readonly maxUsedBytes?: number
  /** Stops removing once this much disk space is free. */
  readonly minFreeBytes?: number
  readonly filters: Filters
}

/** `docker build` with the classic builder. */
export interface Builder {
  /**
   * Builds an image from a context (a tar, maybe compressed). An invalid request, context or Dockerfile fails before
   * the first message. A failing command is reported in the last message. An abort cancels the build and removes the
   * current step.
   * @throws `bad-dockerfile`, `no-dockerfile`, `malformed-archive`, `copy-failed`, `no-such-image` and more
   */
  build(request: BuildRequest, context: Readable, signal: AbortSignal): AsyncIterable<BuildMessage>
  /**
   * Builds an image for clients of BuildKit's API: stages and equal steps run side by side, and only those that the
   * target needs. Tags of the request are ignored.
   * @returns the image's id
   * @throws as build(); also `command-failed`
   */
  solve(request: BuildRequest, context: Readable, steps: BuildSteps, signal: AbortSignal): Promise<string>
  /** Counts an image as used by a running build, so that nobody removes it. @returns what ends that */
  holdImage(imageId: string): () => void
  /** Folders of clients, kept from build to build. */
  readonly folders: ClientFolders
  /** Cancels a build by the id of its request. Unknown ids are ignored. */
  cancel(buildId: string): Promise<void>
  /** Removes unused results of steps, and folders of RUN --mount=type=cache. */
  prune(
    options: BuildPruneOptions,
  ): Promise<{ readonly CachesDeleted: readonly string[] | null; readonly SpaceReclaimed: number }>
  /** Lists results of steps, and folders of RUN --mount=type=cache. */
  usage(): Promise<readonly BuildCacheRecord[]>
}

export interface Volumes {
  create(options: VolumeCreateOptions): Promise<Volume>
  inspect(name: string): Promise<Volume>
  /** `size` adds UsageData. */
  list(
    filters?: Filters,
    options?: { readonly size?: boolean },
  ): Promise<{ readonly Volumes: readonly Volume[]; readonly Warnings: readonly string[] }>
  remove(name: string, force: boolean): Promise<void>
  prune(
    filters: Filters,
    signal?: AbortSignal,
    onDeleted?: (id: string) => void,
  ): Promise<{ readonly VolumesDeleted: readonly string[]; readonly SpaceReclaimed: number }>
}

export interface EngineEvents {
  /** Yields new events until the signal aborts. */
  subscribe(signal: AbortSignal): AsyncIterable<EventMessage>
  /** The latest events, kept in memory. */
  recent(): readonly EventMessage[]
}
