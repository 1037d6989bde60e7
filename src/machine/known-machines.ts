import { ShoalError } from '../base/errors.ts'
import { configFolder, readClientConfig, writeClientConfig } from '../client/config-folder.ts'
import { checkContextName, ContextStore, type StoredContext } from '../client/context-store.ts'
import { describeEndpoint } from '../client/endpoint.ts'
import type { Environment } from '../client/environment.ts'
import type { DriverOptions } from './drivers/driver.ts'
import { SHOAL_SOCKET } from './ssh/ssh-host.ts'
import { describeTarget, parseSshTarget, type SshTarget } from './ssh/ssh-target.ts'

/** How a machine is reached and who provides it. Also stored in a label of its node. */
export interface MachineOrigin {
  /** `USER@HOST:PORT` */
  readonly SSH: string
  /** The absolute path of the login's private key. It is not in the label, since it is a file of this computer. */
  readonly KeyFile?: string
  readonly Driver: string
  readonly Options?: DriverOptions
  readonly Price?: string
  /** A dockerd is installed, so clients must name Shoal's socket. */
  readonly HasDockerd?: boolean
}

export interface KnownMachine extends MachineOrigin {
  readonly Name: string
  /** Name of its cluster's context; absent: it has joined none. */
  readonly Cluster?: string
  readonly NodeID?: string
  /** The last known role, used to try managers first. */
  readonly Role?: 'manager' | 'worker'
}

export interface KnownCluster {
  readonly name: string
  readonly id: string
  /** The Docker endpoint (`ssh://…`) of the cluster's CLI context. */
  readonly url: string
}

/** Stores machines and clusters as docker CLI contexts. The docker CLI preserves their extra metadata. */
export class KnownMachines {
  readonly #folder: string
  readonly #contexts: ContextStore

  constructor(environment: Environment) {
    this.#folder = configFolder(environment)
    this.#contexts = new ContextStore(this.#folder)
  }

  /** Sorted by name. */
  list(): readonly KnownMachine[] {
    return this.#contexts.list().flatMap(machineOf)
  }

  find(name: string): KnownMachine | undefined {
    return this.list().find(({ Name }) => Name === name)
  }

  /** The login for a word that names a known machine or a host. A known login keeps its key, unless one is given. */
  loginFor(word: string, keyFile?: string): SshTarget {
    const machine = this.find(word) ?? this.list().find(({ SSH }) => SSH === describeTarget(parseSshTarget(word)))
    return loginOf({ SSH: word, ...machine, ...(keyFile !== undefined && { KeyFile: keyFile }) })
  }

  /** @throws ShoalError `no-such-machine` */
  get(name: string): KnownMachine {
    const found = this.find(name)
    if (found !== undefined) return found
    const message = `no machine "${name}": "shoal machine ls" lists them, "shoal machine attach HOST" finds a cluster's`
    throw new ShoalError('not-found', 'no-such-machine', message)
  }

  /** Managers first. */
  membersOf(cluster: string): readonly KnownMachine[] {
    const members = this.list().filter(({ Cluster }) => Cluster === cluster)
    return members.sort((one, other) => Number(other.Role === 'manager') - Number(one.Role === 'manager'))
  }

  clusters(): readonly KnownCluster[] {
    return this.#contexts.list().flatMap(({ Name, Metadata: { ShoalCluster: id }, Endpoints }) => {
      return typeof id === 'string' ? [{ name: Name, id, url: Endpoints['docker']?.Host ?? '' }] : []
    })
  }

  /**
   * Whether a context that is not of this kind has the name, so that saving would overwrite it.
   * @throws ShoalError `bad-context-name`
   */
  isTaken(name: string, kind: 'ShoalMachine' | 'ShoalCluster'): boolean {
    checkContextName(name)
    return this.#contexts.list().some(({ Name, Metadata }) => Name === name && Metadata[kind] === undefined)
  }

  async save({ Name, ...machine }: KnownMachine): Promise<void> {
    await this.#save(Name, { Description: 'Shoal machine', ShoalMachine: machine }, urlOf(machine))
  }

  async saveCluster({ name, id, url }: KnownCluster): Promise<void> {
    await this.#save(name, { Description: 'Shoal cluster', ShoalCluster: id }, url)
  }

  /** Removes a machine's or a cluster's context. */
  async forget(name: string): Promise<void> {
    const { currentContext, ...others } = readClientConfig(this.#folder)
    if (currentContext === name) writeClientConfig(this.#folder, others)
    await this.#contexts.remove(name)
  }

  async #save(Name: string, Metadata: StoredContext['Metadata'], Host: string): Promise<void> {
    await this.#contexts.save({ Name, Metadata, Endpoints: { docker: { Host, SkipTLSVerify: false } } }, {})
  }
}

export function loginOf({ SSH, KeyFile }: Pick<MachineOrigin, 'SSH' | 'KeyFile'>): SshTarget {
  return { ...parseSshTarget(SSH), ...(KeyFile !== undefined && { keyFile: KeyFile }) }
}

/**
 * The machine's `ssh://` URL for DOCKER_HOST. It includes Shoal's socket path only if the host also has dockerd,
 * because older docker CLIs refuse a path.
 */
export function urlOf({ SSH, HasDockerd }: MachineOrigin): string {
  return describeEndpoint({ kind: 'ssh', ...parseSshTarget(SSH), ...(HasDockerd === true && { path: SHOAL_SOCKET }) })
}

function machineOf({ Name, Metadata }: StoredContext): readonly KnownMachine[] {
  const stored = Metadata['ShoalMachine'] as Omit<KnownMachine, 'Name'> | undefined
  return stored === undefined ? [] : [{ Name, ...stored }]
}
