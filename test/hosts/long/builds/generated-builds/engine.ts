import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { CURRENT_DOCKER } from '../../../../support/current-docker.ts'
import { EngineClient, Refused, type Json } from '../../../../support/engine-client.ts'
import { run } from '../../../../support/lab.ts'
import { BASE_IMAGES } from './base-images.ts'
import { SALT, TAR_OUTPUT } from './build.ts'
import { describeArchive, describeConfig, describeImage, type Facts } from './read-image.ts'

export interface Result {
  /** Of a failed build only that it failed. */
  readonly facts: Facts
  /** Empty after a success. */
  readonly error: string
}

/** A daemon that builds, by way of buildx. */
export class Engine {
  readonly #name: string
  readonly #socketPath: string
  readonly #client: EngineClient

  constructor(name: string, socketPath: string) {
    this.#name = name
    this.#socketPath = socketPath
    this.#client = new EngineClient(socketPath)
  }

  async load(archive: Buffer): Promise<void> {
    await this.#client.progress('/images/load?quiet=1', archive)
  }

  /** Builds what `writeBuild` has put into `folder`. The image is removed again; the cache stays. */
  async build(folder: string, flags: readonly string[], salt: string): Promise<Result> {
    const tag = `generated-${salt}:result`
    const archive = join(folder, `${this.#name}.tar`)
    const words = flags.map(flag => flag.replace('result.tar', `${this.#name}.tar`).replaceAll(SALT, salt))
    const output = flags.includes(TAR_OUTPUT) ? [] : [`--tag=${tag}`]
    const fixed = ['--quiet', '--network=none', '--secret=id=token,src=../secret']
    const { status, stderr } = await run(
      'env',
      ['-C', join(folder, 'context'), CURRENT_DOCKER.buildx, 'build', ...fixed, ...output, ...words, '.'],
      {
        env: {
          DOCKER_HOST: `unix://${this.#socketPath}`,
          DOCKER_CONFIG: join(folder, '..', `${this.#name}-config`),
          BUILDX_GIT_INFO: 'false',
          // buildx lives for a moment, and its start is a good part of the cost of a build.
          GOGC: 'off',
          GOMAXPROCS: '1',
        },
      },
    )
    if (status !== 0) {
      const error = /^ERROR: (?:failed to (?:build|solve): )*(.*)/m.exec(stderr)?.[1] ?? stderr
      return { facts: new Map([['outcome', status === 1 ? 'failure' : 'no end']]), error }
    }
    if (output.length === 0) return { facts: await describeArchive(readFileSync(archive)), error: '' }
    const facts = await this.#client.call('GET', `/images/${tag}/get`).then(
      async ({ body }) => describeImage(body),
      async (error: unknown) => {
        if (!String(error).includes('empty export')) throw error
        return this.#describeWithoutLayers(tag)
      },
    )
    await this.#remove(tag)
    return { facts, error: '' }
  }

  /** dockerd cannot save such an image. */
  async #describeWithoutLayers(tag: string): Promise<Facts> {
    const image = await this.#client.get(`/images/${tag}/json`)
    const steps = await this.#client.get<{ CreatedBy: string; Comment: string }[]>(`/images/${tag}/history`)
    return describeConfig({
      config: image['Config'] as Json,
      author: image['Author'],
      architecture: image['Architecture'],
      os: image['Os'],
      history: steps.reverse().map(step => ({ created_by: step.CreatedBy, comment: step.Comment, empty_layer: true })),
    })
  }

  async removeBaseImages(salt: string): Promise<void> {
    for (const name of BASE_IMAGES) await this.#remove(name.replace(SALT, salt))
  }

  async #remove(name: string): Promise<void> {
    await this.#client.delete(`/images/${name}`).catch((error: unknown) => {
      if (!(error instanceof Refused)) throw error
    })
  }
}
