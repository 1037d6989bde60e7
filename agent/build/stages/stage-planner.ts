import type { BuildRequest, FolderSource } from '../../../src/api/engine/build-request.ts'
import type { BuildArguments } from '../../dockerfile/build-arguments.ts'
import { badDockerfile } from '../../dockerfile/dockerfile-error.ts'
import { sourcesOf } from '../../dockerfile/dockerfile-stages.ts'
import { expandWord } from '../../dockerfile/expand-word.ts'
import type { Instruction } from '../../dockerfile/instruction.ts'
import { beginStage } from '../../dockerfile/metadata.ts'
import { parsePlatform, platformText } from '../../engine/image/platform.ts'
import { BUILDKIT } from '../dialect.ts'
import { interpret } from '../interpreter/interpret.ts'
import type { Operation } from '../interpreter/operation.ts'
import { findNamedContext } from '../named-contexts.ts'
import type { BaseImages } from './base-images.ts'
import { stageNamed, targetStage, type DockerfileStage, type DockerfileStages } from './read-stages.ts'
import type { SourceFolders } from './source-folders.ts'
import { SCRATCH, type FileStep, type StagePlan, type StageSteps } from './stage-plan.ts'
import { atLine } from './step-error.ts'

export interface PlannerDeps {
  readonly request: BuildRequest
  readonly args: BuildArguments
  /** The host's architecture. */
  readonly architecture: string
  readonly context: FolderSource
  readonly images: Pick<BaseImages, 'get'>
  readonly folders: Pick<SourceFolders, 'want'>
}

/**
 * Interprets the stages that a target needs before any step runs, so that a mistake in the last line fails fast and the
 * paths that the client must send are known.
 */
export class StagePlanner {
  readonly #deps: PlannerDeps
  readonly #dockerfile: DockerfileStages
  readonly #stages: readonly DockerfileStage[]
  readonly #plans = new Map<DockerfileStage, Promise<StagePlan>>()

  constructor(dockerfile: DockerfileStages, deps: PlannerDeps) {
    this.#deps = deps
    this.#dockerfile = dockerfile
    this.#stages = withNamedContexts(dockerfile.stages, deps.request.contexts)
  }

  /** @returns the target, and all stages that it needs, including itself */
  async plan(): Promise<{ readonly target: StagePlan; readonly all: readonly StagePlan[] }> {
    const { args, request } = this.#deps
    const wanted = targetStage(this.#stages, request.target)
    args.setTarget(targetPlatform(request.platform, this.#deps.architecture), request.target || (wanted.name ?? ''))
    for (const { args: declared, line } of this.#dockerfile.globals)
      await atLine(line, () => args.declareGlobals(declared, this.#dockerfile.escape))
    // Plan all stages at once, so that their images are pulled in parallel.
    const needed = neededStages(this.#stages, wanted, word => this.#expandGlobal(word))
    await Promise.all([wanted, ...needed].map(stage => this.#stage(stage)))
    return { target: await this.#stage(wanted), all: await Promise.all(this.#plans.values()) }
  }

  #stage(stage: DockerfileStage): Promise<StagePlan> {
    const plan = this.#plans.get(stage) ?? this.#planStage(stage)
    this.#plans.set(stage, plan)
    return plan
  }

  async #planStage(stage: DockerfileStage): Promise<StagePlan> {
    // Yield first, so that a long chain of stages does not overflow the call stack.
    await Promise.resolve()
    const base = await atLine(stage.from.line, () => this.#baseOf(stage))
    const label = this.#stages.length === 1 ? '' : `${stage.name ?? `stage-${stage.index}`} `
    return this.#planInstructions(base, stage, stage.instructions, label)
  }

  async #planInstructions(
    base: StagePlan,
    currentStage: DockerfileStage,
    instructions: readonly Instruction[],
    label: string,
  ): Promise<StagePlan> {
    const { request } = this.#deps
    const { escape } = this.#dockerfile
    const { from } = currentStage
    const begun = await atLine(from.line, () => beginStage(base.stage, this.#deps.args.budget))
    const args = this.#deps.args.forStage(base.args)
    const { architecture = this.#deps.architecture } = base.platform
    const steps: StageSteps['steps'][number][] = []
    let { stage } = begun
    for (const instruction of [
      ...begun.triggers.map(each => ({ ...each.instruction, line: from.line })),
      ...instructions,
    ])
      await atLine(instruction.line, async () => {
        const effect = interpret(instruction, { stage, args, escape, dialect: BUILDKIT, request, architecture })
        stage = effect.stage
        if (effect.kind === 'files') {
          const { operation } = effect
          steps.push({ instruction, operation, sources: await this.#sourcesOf(operation, currentStage) })
        } else if (effect.history !== undefined) steps.push({ history: effect.history })
      })
    const noCache = request.noCache || isListed(currentStage, request.noCacheStages)
    const isBaseRebuilt = 'steps' in base.files && bypassesCache(base.files)
    const files = { base, title: from.original, label, noCache, isBaseRebuilt, steps }
    return { stage, platform: base.platform, args, files }
  }

  async #baseOf(stage: DockerfileStage): Promise<StagePlan> {
    const { from, index } = stage
    const { request, images } = this.#deps
    const name = this.#expandGlobal(from.image)
    if (name === '') throw badDockerfile(`base name (${from.image}) should not be blank`)
    const platform = from.platform === undefined ? request.platform : this.#expandGlobal(from.platform)
    if (from.platform !== undefined && platform === '')
      throw badDockerfile(`empty platform value from expression ${from.platform}`)
    const earlier = stageNamed(this.#stages.slice(0, index), name)
    const named = findNamedContext(request.contexts, name, platform)
    if (named?.kind === 'image') return images.get(named.reference, platform)
    if (named?.kind === 'built') return images.get(named.imageId, platform)
    if (named !== undefined) {
      const { files } = await this.#planInstructions(
        SCRATCH,
        stage,
        [copyOfFolder(name, from.line)],
        `context ${name} `,
      )
      return { ...this.#scratch(platform), files }
    }
    if (earlier !== undefined) return this.#stage(earlier)
    return name === 'scratch' ? this.#scratch(request.platform) : images.get(name, platform)
  }

  /** @param platform '' for this machine's */
  #scratch(platform: string): StagePlan {
    if (platform === '') return SCRATCH
    const { architecture, variant } = parsePlatform(platform, { os: 'linux', architecture: this.#deps.architecture })
    return { ...SCRATCH, platform: { architecture, ...(variant === undefined ? {} : { variant }) } }
  }

  async #sourcesOf({ inputs }: Operation, currentStage: DockerfileStage): Promise<FileStep['sources']> {
    const sources = new Map<string | undefined, StagePlan | FolderSource>()
    for (const { from, paths } of inputs) {
      const source = await this.#sourceOf(from, currentStage)
      if ('open' in source) this.#deps.folders.want(source, paths)
      sources.set(from, source)
    }
    return sources
  }

  async #sourceOf(from: string | undefined, currentStage: DockerfileStage): Promise<StagePlan | FolderSource> {
    const { request, context, images } = this.#deps
    if (from === undefined || from === '') return context
    const named = findNamedContext(request.contexts, from, request.platform)
    if (named?.kind === 'folder') return named
    if (named !== undefined)
      return images.get(named.kind === 'image' ? named.reference : named.imageId, request.platform)
    const isNumber = /^\d+$/.test(from)
    const stage = isNumber ? this.#stages[Number(from)] : stageNamed(this.#stages, from)
    if (stage === undefined && isNumber) throw badDockerfile(`invalid stage index ${from}`)
    if (stage === undefined) return from === 'scratch' ? SCRATCH : images.get(from, request.platform)
    if (stage.index >= currentStage.index)
      throw badDockerfile(
        `cannot copy from stage ${JSON.stringify(from)}, it needs to be defined before the current stage`,
      )
    return this.#stage(stage)
  }

  #expandGlobal(word: string): string {
    return expandWord(word, this.#deps.args.globals(), this.#dockerfile.escape)
  }
}

function bypassesCache({ noCache, isBaseRebuilt, steps }: StageSteps): boolean {
  return isBaseRebuilt || (noCache && steps.some(step => 'operation' in step))
}

function isListed({ name, index }: DockerfileStage, list: readonly string[] = []): boolean {
  return list.some(each => each === String(index) || each.toLowerCase() === name?.toLowerCase())
}

/** Replaces each stage that a `--build-context` overrides, so that none of its own instructions are built. */
function withNamedContexts(
  stages: readonly DockerfileStage[],
  contexts: BuildRequest['contexts'],
): readonly DockerfileStage[] {
  return stages.map(stage =>
    stage.name === undefined || findNamedContext(contexts, stage.name) === undefined
      ? stage
      : { ...stage, from: { ...stage.from, image: stage.name, platform: undefined }, instructions: [] },
  )
}

/** A synthetic COPY that turns a folder context into a base image with files but no configuration. */
function copyOfFolder(name: string, line: number): Instruction {
  return {
    original: `COPY --from=${name} . /`,
    line,
    kind: 'copy',
    sources: ['.'],
    destination: '/',
    heredocs: [],
    from: name,
    chown: undefined,
    chmod: undefined,
    checksum: undefined,
    exclude: [],
    parents: false,
    link: false,
    keepGitDir: undefined,
    unpack: undefined,
  }
}

/**
 * The stages that `wanted` is built from or copies from, directly or indirectly. A `--from` with variables is not
 * resolved here: its stage is planned when that instruction is reached.
 * @param expand expands the variables of ARG instructions before the first FROM
 */
function neededStages(
  stages: readonly DockerfileStage[],
  wanted: DockerfileStage,
  expand: (word: string) => string,
): readonly DockerfileStage[] {
  const found = new Set<DockerfileStage>()
  const visit = (stage: DockerfileStage): void => {
    const before = stages.slice(0, stage.index)
    const names = [expand(stage.from.image), ...stage.instructions.flatMap(sourcesOf)]
    for (const name of names) {
      const source = /^\d+$/.test(name) ? before[Number(name)] : stageNamed(before, name)
      if (source === undefined || found.has(source)) continue
      found.add(source)
      visit(source)
    }
  }
  visit(wanted)
  return [...found]
}

/**
 * Normalizes a `--platform` to the value of TARGETPLATFORM; '' for none.
 * @param architecture the host's architecture
 * @throws `invalid-platform`
 */
export function targetPlatform(wanted: string, architecture: string): string {
  if (wanted === '') return ''
  const platform = parsePlatform(wanted, { os: 'linux', architecture })
  // 32-bit ARM always has a variant.
  const variant = platform.architecture === 'arm' ? (platform.variant ?? '7').replace(/^\d$/, 'v$&') : platform.variant
  return platformText({ ...platform, ...(variant === undefined ? {} : { variant }) })
}
