import type { BuildSteps } from '../../../src/api/engine/build-steps.ts'
import { ShoalError } from '../../../src/base/errors.ts'
import { expandWord } from '../../dockerfile/expand-word.ts'
import { baseImage } from '../base-image.ts'
import { directoriesOf, type BuildSession } from '../build-session.ts'
import { findNamedContext } from '../named-contexts.ts'
import { parsePlatform, platformText } from '../../engine/image/platform.ts'
import type { Solver } from '../solver/solver.ts'
import { treeOfImage } from '../solver/tree.ts'
import { stageOfFolder, withNamedContexts } from './named-stages.ts'
import { neededStages } from './needed-stages.ts'
import { stageNamed, targetStage, type DockerfileStage, type DockerfileStages } from './read-stages.ts'
import { EMPTY_STAGE, StageBuild, type StageResult } from './stage-build.ts'
import type { SourceFiles } from './stage-sources.ts'

export interface StagedBuildParts {
  readonly session: BuildSession
  readonly solver: Solver
  readonly steps: BuildSteps
}

/**
 * A build whose stages run side by side, as BuildKit's clients expect it. Stages that the target does not need are not
 * built.
 */
export class StagedBuild implements AsyncDisposable {
  readonly #parts: StagedBuildParts
  readonly #stages: readonly DockerfileStage[]
  readonly #results = new Map<DockerfileStage, Promise<StageResult>>()
  readonly #images = new Map<string, Promise<StageResult>>()
  /** Releases the layers of base images and steps, which someone may remove during the build. */
  readonly #unpins: (() => Promise<void>)[] = []
  readonly #hold = (release: () => Promise<void>): void => void this.#unpins.push(release)

  /** Ends the other stages when one has failed. */
  readonly #failed = new AbortController()

  constructor({ globals, stages }: DockerfileStages, parts: StagedBuildParts) {
    const signal = AbortSignal.any([parts.session.signal, this.#failed.signal])
    this.#parts = { ...parts, session: { ...parts.session, signal } }
    this.#stages = withNamedContexts(stages, parts.session.request.contexts)
    const { args } = parts.session
    for (const { args: declared } of globals)
      for (const [name, value] of declared)
        args.declareGlobal(name, value === undefined ? undefined : this.#expandGlobal(value))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.allSettled([...this.#results.values(), ...this.#images.values()])
    for (const unpin of this.#unpins) await unpin()
  }

  /** @param target stage by name or number; '' for the last */
  async run(target: string): Promise<StageResult> {
    const wanted = targetStage(this.#stages, target)
    const { args, request } = this.#parts.session
    args.setTarget(request.platform, wanted.name ?? '')
    const needed = neededStages(this.#stages, wanted, word => this.#expandGlobal(word))
    try {
      return (await Promise.all([wanted, ...needed].map(stage => this.#stage(stage))))[0] ?? EMPTY_STAGE
    } catch (error) {
      this.#failed.abort(error)
      throw error
    }
  }

  #stage(stage: DockerfileStage): Promise<StageResult> {
    let result = this.#results.get(stage)
    if (result === undefined) {
      result = this.#build(stage)
      this.#results.set(stage, result)
    }
    return result
  }

  async #build(stage: DockerfileStage): Promise<StageResult> {
    const { session } = this.#parts
    const base = await this.#baseOf(stage)
    const { request } = session
    const noCache = request.noCache || isListed(stage, request.noCacheStages)
    const own = { ...session, args: session.args.forStage(base.args), request: { ...request, noCache } }
    const label = this.#stages.length === 1 ? '' : `${stage.name ?? `stage-${stage.index}`} `
    return new StageBuild(base, {
      ...this.#parts,
      session: own,
      hold: this.#hold,
      label,
      sources: { find: from => this.#sourceOf(from, stage) },
    }).run(stage)
  }

  async #baseOf(stage: DockerfileStage): Promise<StageResult> {
    const { from, index } = stage
    const { request } = this.#parts.session
    const name = this.#expandGlobal(from.image)
    if (name === '')
      throw new ShoalError('invalid-argument', 'bad-dockerfile', `base name (${from.image}) should not be blank`)
    const platform = from.platform === undefined ? request.platform : this.#expandGlobal(from.platform)
    const earlier = stageNamed(this.#stages.slice(0, index), name)
    const named = findNamedContext(request.contexts, name, platform)
    if (named?.kind === 'image') return this.#image(named.reference, platform)
    if (named?.kind === 'built') return this.#image(named.imageId, platform)
    if (named !== undefined) return this.#folder(name, stage)
    if (earlier !== undefined) return this.#stage(earlier)
    return name === 'scratch' ? this.#scratch(platform) : this.#image(name, platform)
  }

  /** The files of a named context as a base. */
  async #folder(name: string, stage: DockerfileStage): Promise<StageResult> {
    const { session } = this.#parts
    const parts = {
      ...this.#parts,
      session: { ...session, args: session.args.forStage() },
      hold: this.#hold,
      label: `context ${name} `,
      sources: { find: () => this.#sourceOf(name, stage) },
    }
    const { tree } = await new StageBuild(EMPTY_STAGE, parts).run(stageOfFolder(name, stage))
    return { ...this.#scratch(session.request.platform), tree }
  }

  /** @param platform '' for this machine's */
  #scratch(platform: string): StageResult {
    if (platform === '') return EMPTY_STAGE
    const { architecture, variant } = parsePlatform(platform, {
      os: 'linux',
      architecture: this.#parts.session.parts.architecture,
    })
    return { ...EMPTY_STAGE, platform: { architecture, ...(variant === undefined ? {} : { variant }) } }
  }

  /** @param platform '' for this machine's */
  #image(name: string, platform: string): Promise<StageResult> {
    const key = `${name} ${platform}`
    let image = this.#images.get(key)
    if (image === undefined) {
      image = this.#load(name, platform)
      this.#images.set(key, image)
    }
    return image
  }

  async #load(name: string, platform: string): Promise<StageResult> {
    const { session, steps } = this.#parts
    const { store } = session.parts
    const step = steps.begin(`[internal] load metadata for ${name}`)
    try {
      const messages = baseImage(name, platform, session)
      let next = await messages.next()
      for (; next.done !== true; next = await messages.next()) {
        const { status, progressDetail } = next.value
        if (typeof status === 'string' && progressDetail === undefined) step.log(`${status}\n`)
      }
      const image = store.get(next.value)
      this.#unpins.push(await store.pin(image.diffIds))
      step.end()
      const { architecture, variant, config = {}, author = '', history } = image.file
      session.request.noteImage?.({
        name,
        platform: platformText({ os: 'linux', architecture: architecture ?? session.parts.architecture }),
        digest: store.digestsOf(image.id)[0]?.replace(/^.*@/, ''),
      })
      return {
        tree: treeOfImage(image),
        stage: { config, author, hasCmd: false },
        history: history ?? image.diffIds.map(() => ({})),
        platform: {
          ...(architecture === undefined ? {} : { architecture }),
          ...(variant === undefined ? {} : { variant }),
        },
        earlierImage: image.id,
      }
    } catch (error) {
      step.end((error as Error).message)
      throw error
    }
  }

  async #sourceOf(from: string | undefined, current: DockerfileStage): Promise<SourceFiles> {
    const { request, parts, contextRoot, signal } = this.#parts.session
    if (from === undefined) return { directories: [contextRoot], key: undefined }
    const named = findNamedContext(request.contexts, from)
    if (named?.kind === 'folder') {
      const folder = await named.open(signal)
      this.#unpins.push(() => Promise.resolve(folder[Symbol.asyncDispose]()))
      return { directories: [folder.root], key: undefined }
    }
    const { tree } = await (named === undefined
      ? this.#stageOrImage(from, current)
      : this.#image(named.kind === 'image' ? named.reference : named.imageId, request.platform))
    return { directories: directoriesOf(parts.store, tree.layers), key: tree.key }
  }

  #stageOrImage(from: string, current: DockerfileStage): Promise<StageResult> {
    const stage = /^\d+$/.test(from) ? this.#stages[Number(from)] : stageNamed(this.#stages, from)
    if (stage === undefined && /^\d+$/.test(from))
      throw new ShoalError('invalid-argument', 'bad-dockerfile', `invalid stage index ${from}`)
    if (stage === undefined) return this.#image(from, this.#parts.session.request.platform)
    if (stage.index >= current.index)
      throw new ShoalError(
        'invalid-argument',
        'bad-dockerfile',
        `cannot copy from stage ${JSON.stringify(from)}, it needs to be defined before the current stage`,
      )
    return this.#stage(stage)
  }

  #expandGlobal(word: string): string {
    return expandWord(word, this.#parts.session.args.globals(), this.#parts.session.escape)
  }
}

/** Whether a list has the stage's name or number. */
function isListed({ name, index }: DockerfileStage, list: readonly string[] = []): boolean {
  return list.some(each => each === String(index) || each.toLowerCase() === name?.toLowerCase())
}
