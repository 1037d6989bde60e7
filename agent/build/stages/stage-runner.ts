import { availableParallelism } from 'node:os'
import type { BuildMessage, FolderSource } from '../../../src/api/engine/build-request.ts'
import type { BuildStep, BuildSteps } from '../../../src/api/engine/build-steps.ts'
import { messageOf } from '../../../src/base/errors.ts'
import { Limiter } from '../../../src/base/async/limiter.ts'
import { directoriesOf, type BuildSession } from '../build-session.ts'
import type { SourceFiles } from '../interpreter/operation.ts'
import type { Solver, StepResult } from '../solver/solver.ts'
import { EMPTY_TREE, keyInStack, keyOf, treeAfter, type Tree } from '../solver/tree.ts'
import { configEntry, filesEntry } from './image-history.ts'
import type { SourceFolders } from './source-folders.ts'
import type { FileStep, StageFiles, StagePlan, StageSteps } from './stage-plan.ts'
import { StepError } from './step-error.ts'

/** Limit on a build's concurrent steps. Many wait for the network, so a small host runs more than it has CPUs. */
const STEPS_AT_ONCE_MAX = Math.max(4, availableParallelism())

export interface RunnerDeps {
  readonly session: BuildSession
  readonly solver: Solver
  readonly steps: BuildSteps
  readonly folders: Pick<SourceFolders, 'open'>
  /** Time of all entries in the history, when the build sets one. */
  readonly dateMs: number | undefined
}

/** Runs the steps of planned stages. Dispose waits for them, and lets others remove their layers again. */
export class StageRunner implements AsyncDisposable {
  readonly #deps: RunnerDeps
  readonly #stages = new Map<StageSteps, Promise<StageFiles>>()
  /** Step results by key. Stages that begin with the same steps share them, even with --no-cache. */
  readonly #results = new Map<string, Promise<StepResult>>()
  readonly #limiter = new Limiter(STEPS_AT_ONCE_MAX)
  readonly #unpins: (() => Promise<void>)[] = []

  constructor(deps: RunnerDeps) {
    this.#deps = deps
  }

  async [Symbol.asyncDispose](): Promise<void> {
    // Iterate the live map: a stage may still add its base to it.
    for (const stage of this.#stages.values()) await stage.catch(() => undefined)
    for (const unpin of this.#unpins) await unpin()
  }

  async filesOf({ files }: StagePlan): Promise<StageFiles> {
    if ('tree' in files) return files
    const running = this.#stages.get(files) ?? Promise.resolve().then(() => this.#runStage(files))
    this.#stages.set(files, running)
    return running
  }

  async #runStage(stage: StageSteps): Promise<StageFiles> {
    const { steps, session, dateMs } = this.#deps
    const base = await this.filesOf(stage.base)
    const count = 1 + stage.steps.filter(step => 'operation' in step).length
    let number = 0
    const begin = (title: string): BuildStep => steps.begin(`[${stage.label}${++number}/${count}] ${title}`)
    const first = begin(stage.title)
    if (base.tree.layers.length > 0) first.cached()
    first.end()
    let { tree } = base
    const history = [...base.history]
    for (const step of stage.steps) {
      session.signal.throwIfAborted()
      if ('history' in step) {
        history.push(configEntry(step.history, dateMs))
        continue
      }
      const { key, layer, createdMs } = await this.#withProgress(step, begin, progress =>
        this.#runStep(step, tree, stage, progress),
      )
      tree = treeAfter(tree, key, layer)
      history.push(filesEntry(step.operation.history, dateMs ?? createdMs, layer !== null))
    }
    return { tree, history }
  }

  /** Runs a step with progress reporting. Waits for its source stages first, so its duration and errors are its own. */
  async #withProgress<T>(
    { instruction, sources }: FileStep,
    begin: (title: string) => BuildStep,
    work: (progress: BuildStep) => Promise<T>,
  ): Promise<T> {
    await Promise.all([...sources.values()].flatMap(source => ('open' in source ? [] : [this.filesOf(source)])))
    const [first = '', ...more] = instruction.original.trim().split('\n')
    const progress = begin(more.length === 0 ? first : `${first}...`)
    try {
      const result = await work(progress)
      progress.end()
      return result
    } catch (cause) {
      const error = this.#deps.session.signal.aborted ? cause : new StepError(cause, instruction.line)
      progress.end(messageOf(error))
      throw error
    }
  }

  async #runStep(
    { instruction, operation, sources }: FileStep,
    below: Tree,
    stage: StageSteps,
    progress: BuildStep,
  ): Promise<StepResult & { readonly key: string }> {
    const { session, solver } = this.#deps
    const { signal, request } = session
    // `exchange` imports steps from --cache-from, and collects them for --cache-to.
    const { exchange } = request
    const stageSession = { ...session, request: { ...request, noCache: stage.noCache } }
    await using prepared = await operation.prepare(stageSession, from => this.#sourceFiles(sources.get(from)))
    // Add the step to the digest of the build's inputs. Leave out its cache key inputs (`facts`) if it reads only
    // stages or images: a stage's files may differ between runs, and that stage's own steps are in the digest already.
    const readsOnlyStages = sources.size > 0 && [...sources.values()].every(source => !('open' in source))
    request.noteInput?.([stage.label, instruction.line, operation.history, readsOnlyStages ? [] : prepared.facts])
    const { key: parentKey, layers } = prepared.isLinked ? EMPTY_TREE : below
    const key = keyInStack(request.confinement?.stack, keyOf(parentKey, ...prepared.facts))
    const noCache = stage.noCache || (stage.isBaseRebuilt && !prepared.isLinked)
    const solving =
      this.#results.get(`${key} ${noCache}`) ??
      solver.solve(
        {
          key,
          description: operation.history,
          run: onMessage => prepared.run({ layers, imageId: '' }, onMessage),
          ...(exchange === undefined ? {} : { find: () => exchange.find(key) }),
        },
        {
          signal,
          limiter: this.#limiter,
          noCache,
          keeps: true,
          hold: release => this.#unpins.push(release),
          onMessage: async message => showMessage(message, progress),
        },
      )
    this.#results.set(`${key} ${noCache}`, solving)
    const result = await solving
    if (result.isCached) progress.cached()
    exchange?.used({ key, layer: result.layer })
    return { ...result, key }
  }

  async #sourceFiles(source: StagePlan | FolderSource | undefined): Promise<SourceFiles> {
    if (source === undefined) throw new Error('a step reads a source that is not among its inputs')
    if ('open' in source) {
      const { root, index } = await this.#deps.folders.open(source)
      return { directories: [root], key: undefined, index }
    }
    const { tree } = await this.filesOf(source)
    return { directories: directoriesOf(this.#deps.session.parts.store, tree.layers), key: tree.key }
  }
}

function showMessage(message: BuildMessage, step: BuildStep): void {
  const text = message['stream'] ?? message['status']
  if (typeof text === 'string') step.log(text)
}
