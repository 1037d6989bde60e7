import { rmSync } from 'node:fs'
import { mkdir, readdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { messageOf, ShoalError } from '../../../../src/base/errors.ts'
import { groupBy } from '../../../../src/base/group-by.ts'
import type { Logger } from '../../../../src/base/logger.ts'
import { damagedRecord, makeDirectory, readJson, removeUnfinished, writeDurably } from '../../../disk/durable-file.ts'
import { removeSmall } from '../../../disk/remove-tree.ts'
import { Container } from './container.ts'
import { isUp, type ContainerRecord } from './container-record.ts'
import { bridgeLinks } from './bridge-links.ts'
import { isSoundRecord } from './sound-record.ts'

const REMOVE_TRIES_MAX = 5
const SERVICE_LABEL = 'com.docker.swarm.service.name'

/** All containers of the engine, by id and name. Each has a folder with container.json, logs and hosts. */
export class ContainerTable {
  readonly #root: string
  readonly #containers = new Map<string, Container>()
  readonly #names = new Map<string, string>()

  readonly #logger: Logger
  readonly #damagedIds = new Set<string>()

  constructor(root: string, logger: Logger) {
    this.#root = root
    this.#logger = logger
  }

  /**
   * Ids of containers with unreadable records. They are left untouched, running or not, until the record is repaired or
   * removed.
   */
  get damagedIds(): ReadonlySet<string> {
    return this.#damagedIds
  }

  /**
   * Loads all containers. Removes folders without a record, left by creates that were never acknowledged. Logs damaged
   * records and leaves them (D-251).
   */
  async open(): Promise<void> {
    await mkdir(this.#root, { recursive: true, mode: 0o700 })
    for (const id of await readdir(this.#root)) {
      try {
        const record = await readJson<object>(this.#path(id))
        if (record === undefined) await rm(this.directory(id), { recursive: true, force: true })
        else if (isSoundRecord(record, id)) {
          await removeUnfinished(this.directory(id))
          this.#keep(record)
        } else throw damagedRecord(this.#path(id))
      } catch (err) {
        this.#damagedIds.add(id)
        this.#logger.error('a container is left alone, for its record is damaged', {
          container: id,
          reason: messageOf(err),
        })
      }
    }
  }

  directory(id: string): string {
    return join(this.#root, id)
  }
  all(): readonly Container[] {
    return [...this.#containers.values()]
  }
  hasName(name: string): boolean {
    return this.#names.has(name)
  }

  /**
   * The running containers by their other names, without the names that a container has as its own. The newest task of
   * a service gets a name. If several services claim it, none does.
   */
  otherNames(): ReadonlyMap<string, Container> {
    const claims = this.all()
      .filter(({ state }) => isUp(state))
      .sort((a, b) => Date.parse(b.record.created) - Date.parse(a.record.created))
      .flatMap(container => (container.record.otherNames ?? []).map(name => ({ name, container })))
    const found = new Map<string, Container>()
    for (const [name, rivals] of groupBy(claims, claim => claim.name)) {
      const services = new Set(rivals.map(({ container }) => container.record.config.Labels?.[SERVICE_LABEL]))
      if (rivals[0] !== undefined && services.size === 1 && !this.hasName(name)) found.set(name, rivals[0].container)
    }
    return found
  }

  find(ref: string): Container | undefined {
    return this.#findOwn(ref) ?? this.otherNames().get(ref.replace(/^\//, ''))
  }

  #findOwn(ref: string): Container | undefined {
    const exact = this.#containers.get(ref) ?? this.#containers.get(this.#names.get(ref.replace(/^\//, '')) ?? '')
    if (exact === undefined && ref.includes('/')) return this.findLink(ref)?.target
    if (exact !== undefined || !/^[0-9a-f]{1,63}$/.test(ref)) return exact
    const matches = this.all().filter(container => container.id.startsWith(ref))
    if (matches.length > 1)
      throw new ShoalError('invalid-argument', 'ambiguous-reference', `multiple IDs found with provided prefix: ${ref}`)
    return matches[0]
  }

  /** Finds a link on the default bridge by its name, "linker/alias". */
  findLink(
    ref: string,
  ): { readonly linker: Container; readonly alias: string; readonly target: Container } | undefined {
    const [, name = '', alias = ''] = /^\/?([^/]+)\/([^/]+)$/.exec(ref) ?? []
    const linker = this.#containers.get(this.#names.get(name) ?? '')
    const link = linker === undefined ? undefined : bridgeLinks(linker.record).find(each => each.alias === alias)
    const target = link === undefined ? undefined : this.find(link.target)
    return linker === undefined || target === undefined ? undefined : { linker, alias, target }
  }

  /** @throws `no-such-container` (not-found) */
  get(ref: string): Container {
    return this.find(ref) ?? throwNoSuchContainer(ref)
  }

  /**
   * As get(), but not by other names. For changes that the managers would undo: a script that stops `db` to copy its
   * files would copy those of the next task.
   */
  getOwn(ref: string): Container {
    const own = this.#findOwn(ref)
    if (own !== undefined) return own
    const task = this.find(ref)?.record.name.replace(/^\//, '')
    return throwNoSuchContainer(
      task === undefined ? ref : `${ref}. It is the task ${task}, which the managers would replace: use shoal compose`,
    )
  }

  /** Reserves a name, so that no concurrent create or rename takes it. @throws `name-in-use` (conflict) */
  reserve(name: string, id: string): void {
    const owner = this.#names.get(name)
    if (owner !== undefined && owner !== id) {
      throw new ShoalError(
        'conflict',
        'name-in-use',
        `Conflict. The container name "/${name}" is already in use by container "${owner}". You have to remove ` +
          '(or rename) that container to be able to reuse that name.',
      )
    }
    this.#names.set(name, id)
  }

  release(name: string): void {
    this.#names.delete(name)
  }

  /** Adds a container whose name is reserved. Resolves when the record would survive a power failure. */
  async add(record: ContainerRecord): Promise<Container> {
    await makeDirectory(this.directory(record.id), 0o710)
    await this.#save(record, true)
    return this.#keep(record)
  }

  async remove(container: Container): Promise<void> {
    rmSync(this.#path(container.id), { force: true })
    // Retries, because the last log may still be compressed into this folder.
    if (!removeSmall(this.directory(container.id)))
      await rm(this.directory(container.id), { recursive: true, force: true, maxRetries: REMOVE_TRIES_MAX })
    this.#containers.delete(container.id)
    this.release(container.record.name)
  }

  #keep(record: ContainerRecord): Container {
    const container = new Container(
      record,
      (next, sync) => this.#save(next, sync),
      err =>
        this.#logger.error('what a container became is not on disk until its next write', {
          container: record.id,
          err,
        }),
    )
    this.#containers.set(record.id, container)
    this.#names.set(record.name, record.id)
    return container
  }

  async #save(record: ContainerRecord, sync: boolean): Promise<void> {
    await writeDurably(this.#path(record.id), JSON.stringify(record), { sync })
  }
  #path(id: string): string {
    return join(this.directory(id), 'container.json')
  }
}

function throwNoSuchContainer(ref: string): never {
  throw new ShoalError('not-found', 'no-such-container', `No such container: ${ref}`)
}
