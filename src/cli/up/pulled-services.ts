import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { configFolder } from '../../client/config-folder.ts'
import { createSha256 } from '../../system/sha256.ts'
import type { Cluster } from './connection.ts'

/**
 * The services for which `compose pull` or `build` has found a new image, which the next `up` or `compose run` uses.
 * They are recorded as marker files on this computer, so, as with Compose, a pull affects nobody else's deployment.
 */
export class PulledServices {
  readonly #folder: string

  constructor({ context, title }: Pick<Cluster, 'context' | 'title'>) {
    this.#folder = join(
      configFolder(context.environment),
      'shoal',
      'pulled',
      createSha256().update(title).digest('hex'),
    )
  }

  has(service: string): boolean {
    return existsSync(join(this.#folder, service))
  }

  /** Whether the new image comes from `compose build`. An empty marker, of an earlier version, counts as one. */
  isBuilt(service: string): boolean {
    return this.has(service) && readFileSync(join(this.#folder, service), 'utf8') !== 'pull'
  }

  add(service: string, origin: 'pull' | 'build'): void {
    mkdirSync(this.#folder, { recursive: true })
    writeFileSync(join(this.#folder, service), origin)
  }

  delete(services: readonly string[]): void {
    for (const service of services) if (this.has(service)) rmSync(join(this.#folder, service), { force: true })
  }
}
