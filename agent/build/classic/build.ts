import type { BuildMessage } from '../../../src/api/engine/build-request.ts'
import { createHexId } from '../../../src/base/ids.ts'
import { Pipe } from '../../../src/base/pipe.ts'
import type { Layer } from '../../engine/image/layer-store.ts'
import { baseImage } from '../base-image.ts'
import { directoriesOf, type BuildSession } from '../build-session.ts'
import { copyStep, planCopy } from '../copy/copy-step.ts'
import { expandWord } from '../../dockerfile/expand-word.ts'
import type { CopyInstruction, Instruction } from '../../dockerfile/instruction.ts'
import {
  applyMetadata,
  DEFAULT_PATH,
  environmentOf,
  shellOf,
  visibleVariables,
  type MetadataInstruction,
  type StageConfig,
  workdirPath,
} from '../../dockerfile/metadata.ts'
import { readTrigger } from '../../dockerfile/read-instruction.ts'
import { planRun, runStep } from '../run/run-step.ts'
import type { OnMessage, Solver } from '../solver/solver.ts'
import { findMountSources } from '../stages/stage-sources.ts'
import { copyKey, runKey, workdirKey } from '../step-keys.ts'
import { makeWorkdir } from '../copy/workdir-step.ts'
import { invalid, type Stage } from './stage.ts'
import { commitStep, takeFromCache } from './step-images.ts'
import { StepSources } from './step-sources.ts'

type Steps = AsyncGenerator<BuildMessage, void>

/** Messages of a step that wait for the client. */
const MESSAGES_MAX = 64

/**
 * One build. Runs its steps in order, each on top of the previous step's image, with the messages of Docker's classic
 * builder.
 */
export class Build {
  readonly #session: BuildSession
  readonly #solver: Solver
  readonly #stages: Stage[] = []
  readonly #sources: StepSources

  constructor(session: BuildSession, solver: Solver) {
    this.#session = session
    this.#sources = new StepSources(session, this.#stages)
    this.#solver = solver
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
    const { signal, args } = this.#session
    for (const [index, instruction] of instructions.entries()) {
      signal.throwIfAborted()
      if (instruction.kind === 'from' && this.imageId !== '') yield { aux: { ID: this.imageId } }
      if (
        instruction.kind === 'from' &&
        instruction.name !== undefined &&
        this.#stages.some(stage => stage.name === instruction.name)
      )
        throw invalid(`${instruction.name} stage name already used`)
      yield { stream: `Step ${index + 1}/${instructions.length} : ${instruction.original}` }
      yield { stream: '\n' }
      if (instruction.kind === 'arg' && this.#stages.length === 0) {
        for (const [name, value] of instruction.args)
          args.declareGlobal(name, value === undefined ? undefined : this.#expandGlobal(value))
        continue
      }
      yield* this.#step(instruction)
      yield { stream: ` ---> ${this.imageId.slice(7, 19)}\n` }
    }
    if (this.imageId !== '') yield { aux: { ID: this.imageId } }
  }

  async *#step(instruction: Instruction): Steps {
    switch (instruction.kind) {
      case 'from':
        return yield* this.#from(instruction)
      case 'run':
        return yield* this.#run(instruction)
      case 'copy':
      case 'add':
        return yield* this.#copy(instruction)
      case 'workdir':
        return yield* this.#workdir(instruction)
      default:
        return yield* this.#metadata(instruction)
    }
  }

  async *#from(instruction: Extract<Instruction, { readonly kind: 'from' }>): Steps {
    const { args, parts, request } = this.#session
    const name = this.#expandGlobal(instruction.image)
    if (name === '') throw invalid(`base name (${instruction.image}) should not be blank`)
    const platform = instruction.platform === undefined ? request.platform : this.#expandGlobal(instruction.platform)
    const earlier = this.#stages.find(stage => stage.name === name.toLowerCase())
    const imageId =
      earlier !== undefined
        ? earlier.imageId
        : name === 'scratch'
          ? ''
          : yield* baseImage(name, platform, this.#session)
    const file = imageId === '' ? undefined : parts.store.get(imageId).file
    const config = file?.config ?? {}
    const triggers = config.OnBuild ?? []
    args.startStage()
    const env = environmentOf(config).has('PATH') ? (config.Env ?? []) : [...(config.Env ?? []), DEFAULT_PATH]
    this.#stages.push({
      name: instruction.name,
      imageId,
      tree: earlier?.tree ?? this.#sources.treeOf(imageId),
      author: file?.author ?? '',
      hasCmd: false,
      isFresh: false,
      config: {
        ...config,
        Env: env,
        ...(triggers.length === 0 ? {} : { OnBuild: null }),
      },
    })
    if (triggers.length > 0)
      yield { stream: `# Executing ${triggers.length} build trigger${triggers.length === 1 ? '' : 's'}\n` }
    for (const trigger of triggers) yield* this.#step(readTrigger(trigger, this.#session.escape))
  }

  async *#metadata(instruction: MetadataInstruction): Steps {
    const test = this.#stage.config.Healthcheck?.Test ?? []
    if (instruction.kind === 'healthcheck' && test.length > 0 && test[0] !== 'NONE')
      yield { stream: `Note: overriding previous HEALTHCHECK: [${test.join(' ')}]\n` }
    const { stage, comment } = applyMetadata(this.#stage, instruction, this.#session)
    const createdBy = [...shellOf(stage.config), '#(nop) ', comment].join(' ')
    if (await this.#takeFromCache(stage, createdBy)) {
      yield { stream: ' ---> Using cache\n' }
      return
    }
    yield* this.#asContainer()
    await this.#commit(stage, createdBy, undefined)
  }

  async *#workdir(instruction: Extract<Instruction, { readonly kind: 'workdir' }>): Steps {
    const stage = this.#stage
    const path = workdirPath(stage.config.WorkingDir, this.#expand(instruction.value))
    const after = { ...stage, config: { ...stage.config, WorkingDir: path } }
    const createdBy = [...shellOf(stage.config), '#(nop)', `WORKDIR ${path}`].join(' ')
    const { tree } = stage
    yield* this.#solve(after, createdBy, workdirKey(tree, path), async onMessage => {
      for await (const message of this.#asContainer()) await onMessage(message)
      return makeWorkdir(path, tree.layers, this.#session)
    })
  }

  async *#run(instruction: Extract<Instruction, { readonly kind: 'run' }>): Steps {
    const stage = this.#stage
    const plan = planRun(instruction, stage, this.#session)
    const { request } = this.#session
    const mounts = await findMountSources(instruction, stage, this.#session, {
      find: async from => {
        if (from === undefined) return { directories: [this.#session.contextRoot], key: undefined }
        const tree = await this.#sources.find(from)
        return { directories: directoriesOf(this.#session.parts.store, tree.layers), key: tree.key }
      },
    })
    const given = { config: stage.config, hostConfig: request.hostConfig, mounts: mounts.keys }
    const key = runKey(stage.tree, instruction, plan, given)
    yield* this.#solve(
      stage,
      plan.createdBy,
      key,
      async onMessage => {
        const running = runStep(instruction, plan, { ...stage, layers: stage.tree.layers }, this.#session, from =>
          this.#sources.open(mounts.of(from), this.#session.parts.mapped),
        )
        for (let next = await running.next(); ; next = await running.next()) {
          if (next.done === true) return next.value
          await onMessage(next.value)
        }
      },
      mounts.keys.length > 0,
    )
  }

  async *#copy(instruction: CopyInstruction): Steps {
    const stage = this.#stage
    const from = instruction.from === undefined ? undefined : this.#expand(instruction.from)
    await using source =
      from === undefined ? undefined : await this.#sources.openImage(yield* this.#sources.imageOf(from))
    const plan = await planCopy(
      { ...instruction, from },
      stage,
      source?.root ?? this.#session.contextRoot,
      this.#session,
    )
    const { tree } = stage
    yield* this.#solve(stage, plan.createdBy, copyKey(tree, plan), () => copyStep(plan, tree.layers, this.#session))
  }

  /**
   * Runs a step that may change files, unless its result is known.
   * @param hasMounts the text does not tell what the step depends on, so an image with the same text does not count
   */
  async *#solve(
    after: StageConfig,
    createdBy: string,
    key: string,
    run: (onMessage: OnMessage) => Promise<Layer | undefined>,
    hasMounts = false,
  ): Steps {
    const { signal, request, parts } = this.#session
    const parent = this.#stage.tree
    if (!hasMounts && (await this.#takeFromCache(after, createdBy))) {
      yield { stream: ' ---> Using cache\n' }
      this.#stage = { ...this.#stage, tree: { key, layers: parts.store.get(this.#stage.imageId).diffIds } }
      return
    }
    const messages = new Pipe<BuildMessage>(MESSAGES_MAX)
    const solving = this.#solver
      .solve(
        { key, description: createdBy, parent, run },
        {
          signal,
          noCache: request.noCache,
          keeps: false,
          onMessage: async message => void (await messages.put(message)),
        },
      )
      .finally(() => messages.close())
    solving.catch(() => undefined)
    yield* messages
    const { tree, isCached } = await solving
    if (isCached) yield { stream: ' ---> Using cache\n' }
    await this.#commit(after, createdBy, tree.layers.length > parent.layers.length ? tree.layers.at(-1) : undefined)
    this.#stage = { ...this.#stage, tree }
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

  async #takeFromCache(after: StageConfig, createdBy: string): Promise<boolean> {
    const { stage, isFound } = await takeFromCache(this.#stage, after, createdBy, this.#session)
    this.#stage = stage
    return isFound
  }

  async #commit(after: StageConfig, createdBy: string, layer: string | undefined): Promise<void> {
    this.#stage = await commitStep(this.#stage, after, { createdBy, layer }, this.#session)
  }

  get #stage(): Stage {
    const stage = this.#stages.at(-1)
    if (stage === undefined) throw invalid('no build stage in current context')
    return stage
  }

  set #stage(stage: Stage) {
    this.#stages[this.#stages.length - 1] = stage
  }

  #expand(word: string): string {
    return expandWord(word, visibleVariables(this.#stage.config, this.#session.args), this.#session.escape)
  }
  #expandGlobal(word: string): string {
    return expandWord(word, this.#session.args.globals(), this.#session.escape)
  }
}
