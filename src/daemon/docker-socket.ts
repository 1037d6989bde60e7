import { existsSync, lstatSync, mkdirSync, readlinkSync, symlinkSync, unlinkSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { messageOf } from '../base/errors.ts'
import type { Logger } from '../base/logger.ts'

export interface DockerSocketPaths {
  /** The default socket of docker clients. */
  readonly link: string
  /**
   * The socket of the host's main Shoal daemon, and the link's target. Daemons on other sockets, such as those of
   * tests, do not create the link.
   */
  readonly own: string
  /** Where the programs and units of dockerd are installed. */
  readonly programs: readonly string[]
  /** Written by `swarm adopt --finish`: an installed dockerd is disabled, and does not count. */
  readonly replacedMarker: string
}

const PATHS: DockerSocketPaths = {
  link: '/run/docker.sock',
  own: '/run/shoal.sock',
  replacedMarker: '/etc/shoal/replaces-dockerd',
  programs: [
    ...['/usr/bin', '/usr/sbin', '/usr/local/bin', '/usr/local/sbin'].map(folder => join(folder, 'dockerd')),
    ...['/etc', '/lib', '/usr/lib'].map(folder => join(folder, 'systemd/system/docker.socket')),
    '/etc/systemd/system/snap.docker.dockerd.service',
  ],
}

/**
 * Links dockerd's socket to ours where no dockerd is installed, so that `docker` needs no DOCKER_HOST. A dockerd that
 * is installed later replaces the link when it starts. Dispose after closing the socket: the link is removed only if
 * the socket is gone.
 */
export class DockerSocketLink implements Disposable {
  readonly #paths: DockerSocketPaths

  private constructor(paths: DockerSocketPaths) {
    this.#paths = paths
  }

  /** @param socket the API's Unix socket; undefined: none on this host */
  static make(socket: string | undefined, logger: Logger, paths = PATHS): DockerSocketLink | undefined {
    if (socket !== paths.own) return undefined
    const result = new DockerSocketLink(paths)
    const isDockerHere = !existsSync(paths.replacedMarker) && paths.programs.some(path => existsSync(path))
    if (isDockerHere) result.#remove()
    const isFree = lstatSync(paths.link, { throwIfNoEntry: false }) === undefined
    if (isDockerHere || !isFree) return result
    try {
      mkdirSync(dirname(paths.link), { recursive: true })
      symlinkSync(paths.own, paths.link)
    } catch (error) {
      logger.warn('docker reaches this daemon only with DOCKER_HOST', { link: paths.link, reason: messageOf(error) })
    }
    return result
  }

  [Symbol.dispose](): void {
    if (!existsSync(this.#paths.own)) this.#remove()
  }

  #remove(): void {
    const { link, own } = this.#paths
    if (lstatSync(link, { throwIfNoEntry: false })?.isSymbolicLink() === true && readlinkSync(link) === own)
      unlinkSync(link)
  }
}
