import type { BuildMessage, ContextFolder } from '../../../src/api/engine/build-request.ts'
import { createHexId } from '../../../src/base/ids.ts'
import { Pipe } from '../../../src/base/async/pipe.ts'
import type { BuildArguments } from '../../dockerfile/build-arguments.ts'
import { badDockerfile } from '../../dockerfile/dockerfile-error.ts'
import { expandWord } from '../../dockerfile/expand-word.ts'
import type { Instruction } from '../../dockerfile/instruction.ts'
import { beginStage, type StageConfig } from '../../dockerfile/metadata.ts'
import { baseImage } from '../base-image.ts'
import { directoriesOf, type BuildSession } from '../build-session.ts'
import { CLASSIC } from '../dialect.ts'
import { interpret } from '../interpreter/interpret.ts'
import type { Operation, PreparedStep, SourceFiles } from '../interpreter/operation.ts'
import type { Solver } from '../solver/solver.ts'
import { EMPTY_TREE, keyOf, treeOfImage, type Tree } from '../solver/tree.ts'
import { BuildCache } from './build-cache.ts'
import { commitStep, sourceImage, takeFromCache } from './step-images.ts'
import type { Stage } from './stage.ts'
import type { StepText } from './step-image.ts'

type Steps = AsyncGenerator<BuildMessage, void>

/** Messages of a step that wait for the client. */
const MESSAGES_MAX = 64

export interface BuildParts {
  readonly session: BuildSession
  readonly args: BuildArguments
  readonly escape: string
  readonly context: ContextFolder
  readonly solver: Solver
}

/**
 * A build by the classic API. Runs its steps in order, each on top of the previous step's image, with the messages of
 * Docker's classic builder.
 */
export class Build {
  readonly #parts: BuildParts
  readonly #session: BuildSession
  readonly #cache: BuildCache
  readonly #stages: Stage[] = []

  constructor(parts: BuildParts) {
    const { session } = parts
    this.#parts = parts
    this.#session = session
    this.#cache = new BuildCache(session.parts.store, session.parts.architecture, session.request.cacheFrom)
  }

  /** Id of the built image; '' when there is none. */
  get imageId(): string {
    return this.#stages.at(-1)?.imageId ?? ''
  }

  /** Whether a later step may need this image. */
  isUsing(imageId: string): boolean {
    return this.#stages.some(stage => stage.imageId === imageId)
  }

  async *run(instructions: readonly Instruction[]): Steps {
    const { signal } = this.#session
    const { args } = this.#parts
    for (const [index, instruction] of instructions.entries()) {
      signal.throwIfAborted()
      if (instruction.kind === 'from' && this.imageId !== '') yield { aux: { ID: this.imageId } }
      if (
        instruction.kind === 'from' &&
        instruction.name !== undefined &&
        this.#stages.some(stage => stage.name === instruction.name)
      )
        throw badDockerfile(`${instruction.name} stage name already used`)
      yield { stream: `Step ${index + 1}/${instructions.length} : ${instruction.original}` }
      yield { stream: '\n' }
      if (instruction.kind === 'arg' && this.#stages.length === 0) {
        args.declareGlobals(instruction.args, this.#parts.escape)
        continue
      }
      yield* this.#step(instruction)
      yield { stream: ` ---> ${this.imageId.slice(7, 19)}\n` }
    }
    if (this.imageId !== '') yield { aux: { ID: this.imageId } }
  }

  async *#step(instruction: Instruction): Steps {
    if (instruction.kind === 'from') return yield* this.#from(instruction)
    const { args, escape } = this.#parts
    const { request, parts } = this.#session
    const stage = this.#stage
    const test = stage.config.Healthcheck?.Test ?? []
    if (instruction.kind === 'healthcheck' && test.length > 0 && test[0] !== 'NONE')
      yield { stream: `Note: overriding previous HEALTHCHECK: [${test.join(' ')}]\n` }
    const architecture = (stage.imageId && parts.store.get(stage.imageId).file.architecture) || parts.architecture
    const effect = interpret(instruction, { stage, args, escape, dialect: CLASSIC, request, architecture })
    if (effect.kind === 'config') return yield* this.#commit(effect.stage, { createdBy: effect.createdBy }, true)
    await using prepared = yield* this.#prepare(effect.operation)
    yield* this.#commit(effect.stage, textOf(prepared), instruction.kind === 'workdir', prepared)
  }

  /** Makes the image of a step, unless the cache has it. */
  async *#commit(after: StageConfig, text: StepText, showsContainer: boolean, prepared?: PreparedStep): Steps {
    if (await this.#takeFromCache(after, text)) {
      yield { stream: ' ---> Using cache\n' }
      return
    }
    if (showsContainer) yield* this.#asContainer()
    const layer = prepared === undefined ? undefined : yield* this.#solve(prepared)
    this.#stage = await commitStep(this.#stage, after, { ...text, layer }, this.#session)
  }

  async *#from(instruction: Extract<Instruction, { readonly kind: 'from' }>): Steps {
    const { parts, request } = this.#session
    const name = this.#expandGlobal(instruction.image)
    if (name === '') throw badDockerfile(`base name (${instruction.image}) should not be blank`)
    const platform = instruction.platform === undefined ? request.platform : this.#expandGlobal(instruction.platform)
    const earlier = this.#stages.find(stage => stage.name === name.toLowerCase())
    const imageId =
      earlier !== undefined
        ? earlier.imageId
        : name === 'scratch'
          ? ''
          : yield* baseImage(name, platform, this.#session)
    const file = imageId === '' ? undefined : parts.store.get(imageId).file
    const { stage, triggers } = beginStage(
      { config: file?.config ?? {}, author: file?.author ?? '' },
      this.#parts.args.budget,
    )
    this.#parts.args.startStage()
    this.#stages.push({ ...stage, name: instruction.name, imageId, isFresh: false })
    if (triggers.length > 0)
      yield { stream: `# Executing ${triggers.length} build trigger${triggers.length === 1 ? '' : 's'}\n` }
    for (const trigger of triggers) yield* this.#step(trigger.instruction)
  }

  async *#prepare(operation: Operation): AsyncGenerator<BuildMessage, PreparedStep> {
    const { root, index } = this.#parts.context
    const context = { directories: [root], key: undefined, index }
    const sources = new Map<string | undefined, SourceFiles>()
    for (const { from } of operation.inputs) {
      if (from === undefined || from === '') continue
      const { key, layers } = this.#treeOf(yield* sourceImage(from, this.#stages, this.#session))
      sources.set(from, { directories: directoriesOf(this.#session.parts.store, layers), key })
    }
    return operation.prepare(this.#session, async from => sources.get(from) ?? context)
  }

  /** Runs a step, or follows another build that runs the same. @returns its layer */
  async *#solve(prepared: PreparedStep): AsyncGenerator<BuildMessage, string | undefined> {
    const { signal, request } = this.#session
    const { imageId } = this.#stage
    const { key, layers } = this.#treeOf(imageId)
    const messages = new Pipe<BuildMessage>(MESSAGES_MAX)
    const solving = this.#parts.solver
      .solve(
        {
          key: keyOf(key, CLASSIC, ...prepared.facts),
          description: prepared.createdBy,
          run: onMessage => prepared.run({ layers, imageId }, onMessage),
        },
        {
          signal,
          noCache: request.noCache,
          keeps: false,
          onMessage: async message => void (await messages.put(message)),
        },
      )
      .finally(() => messages.close())
    const ended = solving.catch(() => undefined)
    try {
      yield* messages
    } finally {
      // The step reads what `prepared` holds, also after the client has left.
      messages.close()
      await ended
    }
    return (await solving).layer ?? undefined
  }

  /**
   * Docker creates a container even for steps that run no command, and reports it. Ours would be empty, so only the
   * lines that clients parse are printed (D-322).
   */
  async *#asContainer(): Steps {
    const id = createHexId(this.#session.parts.random).slice(0, 12)
    yield { stream: ` ---> Running in ${id}\n` }
    if (this.#session.request.removeContainers) yield { stream: ` ---> Removed intermediate container ${id}\n` }
    await Promise.resolve()
  }

  async #takeFromCache(after: StageConfig, text: StepText): Promise<boolean> {
    if (this.#session.request.noCache) return false
    const { stage, isFound } = await takeFromCache(this.#stage, after, text, this.#cache)
    this.#stage = stage
    return isFound
  }

  #treeOf(imageId: string): Tree {
    return imageId === '' ? EMPTY_TREE : treeOfImage(this.#session.parts.store.get(imageId))
  }

  get #stage(): Stage {
    const stage = this.#stages.at(-1)
    if (stage === undefined) throw badDockerfile('no build stage in current context')
    return stage
  }

  set #stage(stage: Stage) {
    this.#stages[this.#stages.length - 1] = stage
  }

  #expandGlobal(word: string): string {
    return expandWord(word, this.#parts.args.globals(), this.#parts.escape)
  }
}

function textOf({ createdBy, isToldByHistory, facts }: PreparedStep): StepText {
  return isToldByHistory ? { createdBy } : { createdBy, untold: facts }
}
