import type { Clock } from '../../base/clock.ts'
import type { ApiClient } from '../../client/api-client.ts'

export type EngineName = 'docker' | 'shoal'

/** A node of the Docker swarm, with both engines. */
export interface AdoptHost extends Readonly<Record<EngineName, ApiClient>> {
  readonly hostname: string
  /** Paths of the engines' sockets on the host. */
  readonly sockets: Readonly<Record<EngineName, string>>
  /** Runs a POSIX shell script as root and returns its output. @throws when the script fails */
  readonly run: (script: string) => Promise<string>
  /** Stops dockerd, also for later boots. */
  readonly disableDocker: () => Promise<void>
}

export interface AdoptDeps {
  readonly clock: Clock
  readonly signal: AbortSignal
  /** Prints a line for the user. */
  readonly report: (line: string) => void
  /** How long to wait for services to start or stop. For a stop, their grace period is added. */
  readonly timeoutMs: number
  /** Headers with the user's credentials for the registry of an image; none if they are not to be sent. */
  readonly registryHeaders: (image: string) => Promise<Readonly<Record<string, string>>>
}

/** Both clusters: the API of one manager of each, and the hosts that they share. */
export interface Clusters extends Readonly<Record<EngineName, ApiClient>> {
  readonly hosts: readonly AdoptHost[]
}
