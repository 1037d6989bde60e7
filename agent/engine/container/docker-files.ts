import {
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readlinkSync,
  symlinkSync,
  unlinkSync,
  writeFileSync,
} from 'node:fs'
import { dirname, join } from 'node:path'
import type { Logger } from '../../../src/base/logger.ts'
import type { BindSources } from './create/bind-sources.ts'

export interface DockerFilesOptions {
  readonly dataRoot: string
  /**
   * The path of dockerd's `containers` folder, where links for log shippers go. Absent unless this is the host's main
   * Shoal daemon.
   */
  readonly dockerContainers?: string | undefined
  readonly binds: Pick<BindSources, 'replacesDockerRoot'>
  readonly logger: Logger
}

/**
 * Emulates the files of dockerd that monitoring agents read. cAdvisor needs `image/overlay2/layerdb/mounts/ID/mount-id`
 * and `overlay2/ID/diff` in the data root; both live in the container's snapshot, and are removed with it. Log shippers
 * on the host read dockerd's `containers/ID`. Each container has its own link there, because a dockerd that is
 * installed later must not share a folder with us.
 */
export class DockerFiles {
  readonly #options: DockerFilesOptions

  constructor(options: DockerFilesOptions) {
    this.#options = options
  }

  /** Adds the files of running containers, and removes the links to containers that are gone. */
  restore(runningIds: readonly string[]): void {
    const { dataRoot, dockerContainers } = this.#options
    this.#attempt(() => {
      // Relative links, because cAdvisor sees the host below /rootfs.
      link('snapshots', join(dataRoot, 'overlay2'))
      link('../../../snapshots', join(dataRoot, 'image/overlay2/layerdb/mounts'))
      if (dockerContainers === undefined || !existsSync(dockerContainers)) return
      for (const id of readdirSync(dockerContainers)) if (!existsSync(join(dockerContainers, id))) this.remove(id)
    })
    for (const id of runningIds) this.add(id)
  }

  add(id: string): void {
    const { dataRoot, dockerContainers, binds } = this.#options
    this.#attempt(() => {
      writeFileSync(join(dataRoot, 'snapshots', id, 'mount-id'), id)
      link('upper', join(dataRoot, 'snapshots', id, 'diff'))
      if (dockerContainers !== undefined && binds.replacesDockerRoot())
        link(join(dataRoot, 'containers', id), join(dockerContainers, id))
    })
  }

  remove(id: string): void {
    const { dataRoot, dockerContainers } = this.#options
    if (dockerContainers === undefined) return
    const path = join(dockerContainers, id)
    this.#attempt(() => {
      const isLink = lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() === true
      if (isLink && readlinkSync(path) === join(dataRoot, 'containers', id)) unlinkSync(path)
    })
  }

  /** Containers do not need these files, so a full or read-only disk is only logged. */
  #attempt(change: () => void): void {
    try {
      change()
    } catch (err) {
      this.#options.logger.warn('cannot update the files for monitoring agents', { err })
    }
  }
}

function link(target: string, path: string): void {
  if (lstatSync(path, { throwIfNoEntry: false }) !== undefined) return
  mkdirSync(dirname(path), { recursive: true, mode: 0o700 })
  symlinkSync(target, path)
}
