import type { BuildSteps } from '../../../src/api/engine/build-steps.ts'
import { messageOf, ShoalError } from '../../../src/base/errors.ts'
import { platformText } from '../../engine/image/platform.ts'
import { baseImage } from '../base-image.ts'
import type { BuildSession } from '../build-session.ts'
import { treeOfImage } from '../solver/tree.ts'
import type { StagePlan } from './stage-plan.ts'

/** The images that a build reads, each pulled once. Dispose lets others remove their layers again. */
export class BaseImages implements AsyncDisposable {
  readonly #session: BuildSession
  readonly #steps: BuildSteps
  readonly #images = new Map<string, Promise<StagePlan>>()
  readonly #unpins: (() => Promise<void>)[] = []

  constructor(session: BuildSession, steps: BuildSteps) {
    this.#session = session
    this.#steps = steps
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.allSettled(this.#images.values())
    for (const unpin of this.#unpins) await unpin()
  }

  /** @param platform '' for this machine's */
  get(name: string, platform: string): Promise<StagePlan> {
    const key = `${name} ${platform}`
    const image = this.#images.get(key) ?? this.#load(name, platform)
    this.#images.set(key, image)
    return image
  }

  async #load(given: string, platform: string): Promise<StagePlan> {
    const { parts, request } = this.#session
    const step = this.#steps.begin(`[internal] load metadata for ${given}`)
    try {
      // The source policy is not asked about an image that a named context provides by id, such as another build's
      // result.
      const isBuilt = [...(request.contexts?.values() ?? [])].some(each => 'imageId' in each && each.imageId === given)
      const name = isBuilt ? given : ((await request.policy?.image(given, platform)) ?? given)
      const messages = baseImage((await request.findImage?.(name, platform)) ?? name, platform, this.#session)
      let next = await messages.next()
      for (; next.done !== true; next = await messages.next()) {
        const { status, progressDetail } = next.value
        if (typeof status === 'string' && progressDetail === undefined) step.log(`${status}\n`)
      }
      const image = parts.store.get(next.value)
      this.#unpins.push(await parts.store.pin(image.diffIds))
      step.end()
      const { architecture, variant, config = {}, author = '', history } = image.file
      request.noteInput?.([given, platform, image.diffIds, config])
      request.noteImage?.({
        name,
        imageId: image.id,
        platform: platformText({ os: 'linux', architecture: architecture ?? parts.architecture }),
        digest: parts.store.digestsOf(image.id)[0]?.replace(/^.*@/, ''),
      })
      return {
        stage: { config, author, hasCmd: false },
        platform: {
          ...(architecture === undefined ? {} : { architecture }),
          ...(variant === undefined ? {} : { variant }),
        },
        files: { tree: treeOfImage(image), history: history ?? image.diffIds.map(() => ({})) },
      }
    } catch (error) {
      step.end(messageOf(error))
      // Add the image's name: it may be a mistyped stage, and a network error names only the registry.
      if (!(error instanceof ShoalError) || this.#session.signal.aborted || error.message.includes(given)) throw error
      throw new ShoalError(error.kind, error.code, `${given}: ${error.message}`, { cause: error })
    }
  }
}
