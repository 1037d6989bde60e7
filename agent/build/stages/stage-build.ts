import type { BuildMessage } from '../../../src/api/engine/build-request.ts'
import type { BuildStep, BuildSteps } from '../../../src/api/engine/build-steps.ts'
import { checkRunnable } from '../run/emulation.ts'
import { ShoalError } from '../../../src/base/errors.ts'
import type { BuildArguments } from '../../dockerfile/build-arguments.ts'
import { expandWord } from '../../dockerfile/expand-word.ts'
import type { CopyInstruction, Instruction } from '../../dockerfile/instruction.ts'
import {
  applyMetadata,
  DEFAULT_PATH,
  environmentOf,
  shellOf,
  visibleVariables,
  workdirPath,
  type StageConfig,
} from '../../dockerfile/metadata.ts'
import { SOURCE_DATE, sourceDateMs } from '../../dockerfile/source-date.ts'
import { readTrigger } from '../../dockerfile/read-instruction.ts'
import type { ImageConfigFile } from '../../engine/image/image-config.ts'
import type { Layer } from '../../engine/image/layer-store.ts'
import type { BuildSession } from '../build-session.ts'
import { copyStep, isIndependent, planCopy } from '../copy/copy-step.ts'
import { planRun, runStep } from '../run/run-step.ts'
import type { OnMessage, Solver } from '../solver/solver.ts'
import { EMPTY_TREE, keyOf, type Tree } from '../solver/tree.ts'
import { copyKey, runKey, workdirKey } from '../step-keys.ts'
import { StepRoot } from '../step-root.ts'
import { makeWorkdir } from '../copy/workdir-step.ts'
import { configEntry, filesEntry, type HistoryEntry } from './image-history.ts'
import type { DockerfileStage } from './read-stages.ts'
import { findMountSources, type StageSources } from './stage-sources.ts'
import { StepError } from './step-error.ts'

/** What a stage has become: the file system and the image configuration. */
export interface StageResult {
  readonly tree: Tree
  readonly stage: StageConfig
  readonly history: readonly HistoryEntry[]
  readonly platform: Pick<ImageConfigFile, 'architecture' | 'variant'>
  readonly args?: BuildArguments
  /**
   * The same state as the builder of earlier versions kept it: an image for each step. Undefined once a step is not
   * among them.
   */
  readonly earlierImage: string | undefined
}

export interface StageParts {
  readonly session: BuildSession
  readonly solver: Solver
  readonly steps: BuildSteps
  readonly sources: StageSources
  /** Takes what releases a layer at the end of the build. */
  readonly hold: (release: () => Promise<void>) => void
  /** Prefix of the names of steps: "build " or "". */
  readonly label: string
}

/** Builds one stage on top of its base, an instruction after the other. */
export class StageBuild {
  readonly #parts: StageParts
  readonly #session: BuildSession
  #tree: Tree
  #stage: StageConfig
  #earlierImage: string | undefined
  readonly #history: HistoryEntry[]
  readonly #base: StageResult
  /** Time of all entries in the history, when the build sets one. */
  readonly #dateMs: number | undefined
  /** Steps that clients see: FROM is the first one. */
  #shown = 1
  #count = 1

  constructor(base: StageResult, parts: StageParts) {
    this.#parts = parts
    this.#session = parts.session
    this.#base = base
    this.#dateMs = sourceDateMs(
      parts.session.request.buildArgs[SOURCE_DATE] ?? parts.session.args.globals().get(SOURCE_DATE),
    )
    this.#tree = base.tree
    this.#earlierImage = base.earlierImage
    this.#history = [...base.history]
    const { config } = base.stage
    const env = environmentOf(config).has('PATH') ? (config.Env ?? []) : [...(config.Env ?? []), DEFAULT_PATH]
    this.#stage = {
      ...base.stage,
      hasCmd: false,
      config: { ...config, Env: env, ...((config.OnBuild ?? []).length === 0 ? {} : { OnBuild: null }) },
    }
  }

  async run({ from, instructions }: DockerfileStage): Promise<StageResult> {
    const { session } = this.#parts
    const triggers = (this.#base.stage.config.OnBuild ?? []).map(text => readTrigger(text, session.escape))
    const all = [...triggers, ...instructions]
    this.#count = 1 + all.filter(isShown).length
    const first = this.#parts.steps.begin(`[${this.#parts.label}1/${this.#count}] ${from.original}`)
    if (this.#tree.layers.length > 0) first.cached()
    first.end()
    for (const instruction of all) {
      session.signal.throwIfAborted()
      await this.#instruction(instruction)
    }
    return {
      tree: this.#tree,
      stage: this.#stage,
      history: this.#history,
      platform: this.#base.platform,
      args: session.args,
      earlierImage: this.#earlierImage,
    }
  }

  async #instruction(instruction: Instruction): Promise<void> {
    if (!isShown(instruction)) {
      if (instruction.kind === 'from') throw new ShoalError('invalid-argument', 'bad-dockerfile', 'FROM in a stage')
      const { stage, comment, history } = applyMetadata(this.#stage, instruction, this.#session)
      await this.#findEarlier(stage, [...shellOf(stage.config), '#(nop) ', comment].join(' '))
      this.#stage = stage
      if (history !== undefined) this.#history.push(configEntry(history, this.#dateMs))
      return
    }
    const session = this.#session
    const name = `[${this.#parts.label}${++this.#shown}/${this.#count}] ${this.#titleOf(instruction)}`
    const step = this.#parts.steps.begin(name)
    try {
      if (instruction.kind === 'run') await this.#run(instruction, step)
      else if (instruction.kind === 'workdir') await this.#workdir(instruction, step)
      else await this.#copy(instruction, step)
      step.end()
    } catch (cause) {
      const error = session.signal.aborted ? (cause as Error) : new StepError(cause, instruction.line)
      step.end(error.message)
      throw error
    }
  }

  async #workdir(instruction: Extract<Instruction, { readonly kind: 'workdir' }>, step: BuildStep): Promise<void> {
    const path = workdirPath(this.#stage.config.WorkingDir, this.#expand(instruction.value))
    const after = { ...this.#stage, config: { ...this.#stage.config, WorkingDir: path } }
    const { layers } = this.#tree
    const { User: user = '' } = after.config
    await this.#solve(step, {
      after,
      key: workdirKey(this.#tree, path, user),
      // Earlier versions made the directory root's.
      earlierText: user === '' ? [...shellOf(after.config), '#(nop)', `WORKDIR ${path}`].join(' ') : undefined,
      createdBy: `WORKDIR ${path}`,
      run: () => makeWorkdir(path, layers, this.#session, user),
    })
  }

  async #copy(instruction: CopyInstruction, step: BuildStep): Promise<void> {
    const session = this.#session
    const from = instruction.from === undefined ? undefined : this.#expand(instruction.from)
    const source = from === undefined ? undefined : await this.#parts.sources.find(from)
    await using root = source === undefined ? undefined : await this.#open(source.directories)
    // Only layers have a key: their files never change.
    const mounted = root === undefined || source?.key === undefined ? undefined : { ...source, root: root.root }
    const plan = await planCopy({ ...instruction, from }, this.#stage, root?.root ?? session.contextRoot, session, {
      isBuildkit: true,
      ...(mounted === undefined ? {} : { checksumOf: session.layerChecksums.of(mounted.root, mounted.directories) }),
    })
    const isLinked = instruction.link && isIndependent(plan)
    const base = isLinked ? EMPTY_TREE : this.#tree
    const { layers } = base
    await this.#solve(step, {
      after: this.#stage,
      base,
      key: copyKey(base, plan),
      earlierText: plan.createdBy,
      createdBy: `${copyText(instruction, word => this.#expand(word))} # buildkit`,
      // The layer of COPY --link may come onto any other, also one that has the same files.
      run: () => copyStep(plan, layers, session, isLinked ? undefined : mounted),
    })
  }

  async #run(instruction: Extract<Instruction, { readonly kind: 'run' }>, step: BuildStep): Promise<void> {
    const session = this.#session
    const stage = this.#stage
    const plan = planRun(instruction, stage, session)
    // VOLUME does not discard what later steps write there, and labels are for containers of the image.
    const { Volumes: _volumes, Labels: _labels, ...config } = stage.config
    const mounts = await findMountSources(instruction, stage, session, this.#parts.sources)
    const { layers } = this.#tree
    const { architecture: own } = session.parts
    const { architecture = own } = this.#base.platform
    await this.#solve(step, {
      after: stage,
      key: runKey(this.#tree, instruction, plan, {
        config,
        hostConfig: session.request.hostConfig,
        mounts: mounts.keys,
        foreign: architecture === own ? undefined : architecture,
      }),
      earlierText: mounts.keys.length === 0 ? plan.createdBy : undefined,
      createdBy: `RUN ${plan.history} # buildkit`,
      run: async onMessage => {
        await checkRunnable(architecture, own)
        const running = runStep(instruction, plan, { ...stage, config, layers, imageId: '' }, session, from =>
          this.#open(mounts.of(from), true),
        )
        for (let next = await running.next(); ; next = await running.next()) {
          if (next.done === true) return next.value
          await onMessage(next.value)
        }
      },
    })
  }

  async #solve(
    step: BuildStep,
    what: {
      readonly after: StageConfig
      /** What the step sees, if that is not the stage: its layer then fits on any files. */
      readonly base?: Tree
      readonly key: string
      /** Text of the step in the cache of earlier versions. */
      readonly earlierText: string | undefined
      readonly createdBy: string
      readonly run: (onMessage: OnMessage) => Promise<Layer | undefined>
    },
  ): Promise<void> {
    const { session, solver } = this.#parts
    const { exchange } = session.request
    const below = this.#tree
    const parent = what.base ?? below
    const earlier = what.earlierText === undefined ? undefined : await this.#findEarlier(what.after, what.earlierText)
    if (what.earlierText === undefined) this.#earlierImage = undefined
    const { tree, createdMs, isCached } = await solver.solve(
      {
        key: what.key,
        description: what.createdBy,
        parent,
        run: what.run,
        ...(exchange === undefined ? {} : { find: () => exchange.find(what.key) }),
        ...(earlier === undefined || parent !== below ? {} : { earlier }),
      },
      {
        signal: session.signal,
        noCache: session.request.noCache,
        keeps: true,
        hold: this.#parts.hold,
        onMessage: async message => showMessage(message, step),
      },
    )
    if (isCached) step.cached()
    const isChanged = tree.layers.length > parent.layers.length
    exchange?.used({ key: what.key, layer: isChanged ? (tree.layers.at(-1) ?? null) : null })
    this.#tree =
      parent === below ? tree : { key: keyOf('link', below.key, tree.key), layers: [...below.layers, ...tree.layers] }
    this.#stage = what.after
    this.#history.push(filesEntry(what.createdBy, this.#dateMs ?? createdMs, isChanged))
  }

  /** Layers of the same step in the cache of earlier versions, which kept an image for each step. */
  async #findEarlier(after: StageConfig, createdBy: string): Promise<readonly string[] | undefined> {
    const { cache, parts, request } = this.#session
    const parent = this.#earlierImage
    if (parent === undefined || request.noCache) return undefined
    this.#earlierImage = await cache.find({ parent, stage: after, createdBy })
    return this.#earlierImage === undefined ? undefined : parts.store.get(this.#earlierImage).diffIds
  }

  #open(directories: readonly string[], isMapped = false): Promise<StepRoot> {
    const {
      parts: { snapshotter, store, mapped },
      token,
      next,
    } = this.#session
    const parts = { snapshotter, layers: store.layers }
    return StepRoot.open(`${token}-${next()}`, directories, parts, isMapped ? mapped : undefined)
  }

  #expand(word: string): string {
    return expandWord(word, visibleVariables(this.#stage.config, this.#session.args), this.#session.escape)
  }

  /** The instruction on one line, as clients list it. */
  #titleOf({ original }: Instruction): string {
    const [first = '', ...more] = original.trim().split('\n')
    return more.length === 0 ? first : `${first}...`
  }
}

export const EMPTY_STAGE: StageResult = {
  tree: EMPTY_TREE,
  stage: { config: { WorkingDir: '/' }, author: '', hasCmd: false },
  history: [],
  platform: {},
  earlierImage: '',
}

/** Instructions that may change files; clients list them. */
function isShown(
  instruction: Instruction,
): instruction is Extract<Instruction, { readonly kind: 'run' | 'copy' | 'add' | 'workdir' }> {
  return ['run', 'copy', 'add', 'workdir'].includes(instruction.kind)
}

/** Messages beside the output of commands. */
const UNSHOWN = /^(\n$| ---> )/
/** Colours around what a command writes to standard error. */
const COLOURS = /^\u001b\[91m([^]*)\u001b\[0m$/

function showMessage(message: BuildMessage, step: BuildStep): void {
  const text = message['stream'] ?? message['status']
  if (typeof text === 'string' && !UNSHOWN.test(text)) step.log(text.replace(COLOURS, '$1'))
}

/** The instruction in the history of images. */
function copyText(instruction: CopyInstruction, expand: (word: string) => string): string {
  const { kind, chown, chmod, parents, sources, heredocs, destination } = instruction
  return [
    kind.toUpperCase(),
    ...(parents ? ['--parents'] : []),
    ...(chown === undefined ? [] : [`--chown=${expand(chown)}`]),
    ...(chmod === undefined ? [] : [`--chmod=${expand(chmod)}`]),
    ...sources.map(expand),
    ...heredocs.map(({ name }) => `<<${name}`),
    expand(destination),
  ].join(' ')
}
