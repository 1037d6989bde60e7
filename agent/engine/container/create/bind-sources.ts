import { existsSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { ADOPTED_ROOT_FILE, belowDockerRoot } from '../../../../src/base/docker-root.ts'
import { ShoalError } from '../../../../src/base/errors.ts'
import type { Disks } from '../../disks/disks.ts'
import { requireAnswer, type ProbedMounts } from '../../volume/require-answer.ts'
import type { ContainerMount } from '../record/container-record.ts'

/** Paths of Docker's API socket, in containers as on the host. */
const SOCKETS: readonly string[] = ['/var/run/docker.sock', '/run/docker.sock']

/**
 * Which daemon's API a container gets when it mounts Docker's socket. auto: dockerd's if that socket exists, else ours.
 */
export type SocketOwner = 'auto' | 'shoal' | 'docker'

/** The socket of our API on this host. */
export interface ApiSocket {
  readonly path: string
  /** The listening descriptor. Absent when another process, such as systemd, keeps the socket open across restarts. */
  readonly fd?: number | undefined
}

export interface BindSourcesOptions {
  readonly dataRoot: string
  readonly mounts: ProbedMounts
  readonly disks: Pick<Disks, 'require'>
  readonly apiSocket?: (() => ApiSocket | undefined) | undefined
  readonly socketOwner?: (() => SocketOwner) | undefined
  /** The kind of file at a host path. */
  readonly look?: (path: string) => 'socket' | 'other' | undefined
}

/**
 * Resolves the sources of bind mounts. Stacks mount Docker's socket and data root to reach the engine; if no dockerd
 * runs, they get Shoal's instead. Once `swarm adopt` has begun to migrate stacks from dockerd, the data root is
 * redirected even while dockerd runs, since the data left in dockerd's root is stale.
 */
export class BindSources {
  readonly #options: BindSourcesOptions
  readonly #fileKindAt: NonNullable<BindSourcesOptions['look']>

  constructor(options: BindSourcesOptions) {
    this.#options = options
    this.#fileKindAt = options.look ?? fileKindAt
  }

  /** The host path that a bind of this source mounts now. */
  actual(source: string): string {
    return SOCKETS.includes(source) ? this.#socket(source) : (this.redirectedFolder(source) ?? source)
  }

  /** The path in our data root that replaces one in dockerd's; undefined if the source stays. */
  redirectedFolder(source: string): string | undefined {
    const { dataRoot } = this.#options
    const relativePath = belowDockerRoot(source, this.#adoptedDockerRoot())
    if (relativePath === undefined) return undefined
    // Check no deeper than volumes/NAME, because a network mount below it may hang.
    const existsUnder = (root: string): boolean =>
      this.#fileKindAt(join(root, ...relativePath.split('/', 3))) !== undefined
    const dockerRoot = source.slice(0, source.length - relativePath.length)
    return existsUnder(dataRoot) && (this.replacesDockerRoot() || !existsUnder(dockerRoot))
      ? join(dataRoot, relativePath)
      : undefined
  }

  /** Whether binds of dockerd's data root are redirected to ours, even if dockerd's exists. */
  replacesDockerRoot(): boolean {
    const { apiSocket, socketOwner } = this.#options
    const owner = socketOwner?.() ?? 'auto'
    if (owner !== 'auto') return owner === 'shoal'
    const isDockerd = (path: string): boolean =>
      this.#fileKindAt(path) === 'socket' && !isSameFile(path, apiSocket?.()?.path ?? '')
    return this.#adoptedDockerRoot() !== undefined || !SOCKETS.some(isDockerd)
  }

  #adoptedDockerRoot(): string | undefined {
    const file = join(this.#options.dataRoot, ADOPTED_ROOT_FILE)
    return existsSync(file) ? readFileSync(file, 'utf8').trim() || undefined : undefined
  }

  /** Like actual(), but first checks the path's file system. @throws ShoalError `disk-missing`, `mount-hung` */
  async reachable(mount: BoundPath): Promise<string> {
    if (needsDisk(mount)) await this.#options.disks.require(this.redirectedFolder(mount.Source) ?? mount.Source)
    await this.requireAnswer(mount.Source)
    return this.actual(mount.Source)
  }

  /** @throws ShoalError `mount-hung` */
  requireAnswer(source: string): Promise<void> {
    return requireAnswer(this.#options.mounts, source)
  }

  #socket(source: string): string {
    const { apiSocket, socketOwner } = this.#options
    const owner = socketOwner?.() ?? 'auto'
    // A directory at this path is a leftover of `-v`, which creates missing sources.
    if (owner === 'docker' || (owner === 'auto' && this.#fileKindAt(source) === 'socket')) return source
    return apiSocket?.()?.path ?? source
  }

  /**
   * The listening descriptor of our API socket, if one of these mounts binds that socket. The container's monitor
   * process keeps it open, so that a restarted daemon can listen on the same socket file, which the container still has
   * mounted.
   */
  listenersIn(mounts: readonly Pick<ContainerMount, 'Type' | 'Source'>[]): readonly number[] {
    const { path, fd } = this.#options.apiSocket?.() ?? {}
    if (path === undefined || fd === undefined) return []
    return mounts.some(({ Type, Source }) => Type === 'bind' && isSameFile(this.actual(Source), path)) ? [fd] : []
  }
}

type BoundPath = Pick<ContainerMount, 'Type' | 'Source' | 'Propagation'>

/** A container with a shared bind may be the one that mounts something there, so it must not wait for that. */
export function needsDisk({ Type, Propagation }: BoundPath): boolean {
  return Type === 'bind' && !Propagation.includes('shared')
}

export function isSameFile(one: string, other: string): boolean {
  const [a, b] = [one, other].map(path => statSync(path, { throwIfNoEntry: false }))
  return a !== undefined && a.dev === b?.dev && a.ino === b.ino
}

function fileKindAt(path: string): 'socket' | 'other' | undefined {
  const found = statSync(path, { throwIfNoEntry: false })
  return found === undefined ? undefined : found.isSocket() ? 'socket' : 'other'
}

/**
 * Default propagation of a bind mount. Binds that contain or lie in the data root follow the host (rslave). A private
 * copy would keep the mounts of other containers busy while this one runs, and would miss new ones.
 */
export function defaultPropagation(source: string, dataRoot: string): 'rslave' | 'rprivate' {
  return overlaps(source, dataRoot) ? 'rslave' : 'rprivate'
}

/**
 * Refuses private propagation for binds that overlap the data root: it would keep the mounts of removed containers and
 * volumes busy, so that they could not be deleted.
 * @throws `invalid-mount` (invalid-argument) as dockerd does
 */
export function checkPropagation(source: string, dataRoot: string, chosen: string): void {
  if (['', 'rslave', 'rshared'].includes(chosen) || !overlaps(source, dataRoot)) return
  throw new ShoalError(
    'invalid-argument',
    'invalid-mount',
    'invalid mount config: must use either propagation mode "rslave" or "rshared" when mount source is within the ' +
      `daemon root, daemon root: "${dataRoot}", bind mount source: "${source}", propagation: "${chosen}"`,
  )
}

/** Whether two folders are equal or one contains the other. */
export function overlaps(one: string, other: string): boolean {
  const [a, b] = [one, other].map(path => (path.endsWith('/') ? path : `${path}/`)) as [string, string]
  return a.startsWith(b) || b.startsWith(a)
}
