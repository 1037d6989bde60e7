import { STEPS } from './budget.ts'
import type { BuildArguments } from './build-arguments.ts'
import { mountValues, readStages, type ParsedStage } from './dockerfile-stages.ts'
import { expandWord, watched, type Variables } from './expand-word.ts'
import { globalArguments, type DescribedBuild, type GlobalArguments } from './global-arguments.ts'
import { applyMetadata, beginStage, type StageConfig } from './metadata.ts'
import { parseDockerfile, type DockerfileNode } from './parse-dockerfile.ts'
import { pathNames } from './path-names.ts'
import { locationOf, type SourceLocation } from './source-location.ts'
import { baseIndexes, reachableStages, targetIndex } from './stage-graph.ts'

/** The parameters of a target's build, in the JSON of BuildKit's clients (`docker build --call outline`). */
export interface Outline {
  readonly name?: string
  readonly description?: string
  readonly args: readonly OutlineArgument[]
  readonly secrets: readonly OutlineMount[]
  readonly ssh: readonly OutlineMount[]
}

export interface OutlineArgument {
  readonly name: string
  readonly value?: string
  readonly description?: string
  readonly location: SourceLocation
}

/** A secret or an SSH agent that a RUN mounts. */
export interface OutlineMount {
  readonly name: string
  readonly required?: true
  readonly location: SourceLocation
}

/** A stage, in the JSON of BuildKit's clients (`docker build --call targets`). */
export interface Target {
  readonly name?: string
  readonly default?: true
  readonly description?: string
  readonly base: string
  readonly platform?: string
  readonly location: SourceLocation
}

/** @throws `bad-dockerfile`, `bad-substitution`, `dockerfile-too-large`, `unknown-target` */
export function outlineDockerfile(text: string, build: DescribedBuild): Outline {
  const parsed = parseDockerfile(text)
  const { escape } = parsed
  const { globals, stages } = readStages(parsed)
  const wanted = targetIndex(stages, build.stage)
  const target = stages[wanted]?.from
  const name = target?.instruction.name
  const values = globalArguments(globals, { ...build, stage: build.stage || (name ?? '') }, escape)
  const bases = baseIndexes(
    stages,
    stages.map(({ from }) => expandWord(from.instruction.image, values.args.globals(), escape)),
  )
  const reachable = reachableStages(stages, wanted, bases)
  const collector = new OutlineCollector(values, build.buildArgs, escape)
  const results = new Map<number | undefined, OutlinedStage>()
  for (const [index, stage] of stages.entries())
    if (reachable.has(index)) results.set(index, collector.add(stage, results.get(bases[index])))
  return { ...nameField(name), ...descriptionField(target?.node, name), ...collector.result() }
}

/** @throws `bad-dockerfile` */
export function listTargets(text: string): readonly Target[] {
  const { stages } = readStages(parseDockerfile(text))
  return stages.map(({ from }, index) => ({
    ...nameField(from.instruction.name),
    ...(index === stages.length - 1 ? { default: true } : {}),
    ...descriptionField(from.node, from.instruction.name),
    base: from.instruction.image,
    ...(from.instruction.platform === undefined ? {} : { platform: from.instruction.platform }),
    location: locationOf(from.node),
  }))
}

/** The state that stages based on this one inherit. */
interface OutlinedStage {
  readonly stage: StageConfig
  readonly args: BuildArguments
}

/** Collects the arguments and mounts of stages. Each name is listed once; the stage nearest to the target wins. */
class OutlineCollector {
  readonly #globals: GlobalArguments
  readonly #given: DescribedBuild['buildArgs']
  readonly #escape: string
  readonly #args = new Map<string, OutlineArgument>()
  readonly #usedGlobals = new Set<string>()
  readonly #mounts = { secret: new Map<string, OutlineMount>(), ssh: new Map<string, OutlineMount>() }

  constructor(globals: GlobalArguments, given: DescribedBuild['buildArgs'], escape: string) {
    this.#globals = globals
    this.#given = given
    this.#escape = escape
  }

  result(): Pick<Outline, 'args' | 'secrets' | 'ssh'> {
    // The set grows during the loop, so that global ARGs to which another's default value refers are listed too.
    for (const name of this.#usedGlobals) {
      const argument = this.#globals.declared.get(name)
      if (argument === undefined) continue
      if (!this.#args.has(name)) this.#addArgument(name, argument.value, argument.declared.node)
      for (const other of argument.uses) this.#usedGlobals.add(other)
    }
    const sorted = <T extends { readonly location: SourceLocation }>(found: ReadonlyMap<string, T>): readonly T[] =>
      [...found.values()].sort((a, b) => lineOf(a) - lineOf(b))
    return { args: sorted(this.#args), secrets: sorted(this.#mounts.secret), ssh: sorted(this.#mounts.ssh) }
  }

  add({ from, instructions }: ParsedStage, base: OutlinedStage | undefined): OutlinedStage {
    const escape = this.#escape
    const { image, platform = '' } = from.instruction
    const globals = this.#globals.args.globals()
    const trackedGlobals = watched(globals, (name, value) => value !== undefined && this.#usedGlobals.add(name))
    for (const word of [image, platform]) expandWord(word, trackedGlobals, escape)
    const args = this.#globals.args.forStage(base?.args)
    const begun = beginStage(base?.stage ?? { config: {}, author: '' }, args.budget)
    let { stage } = begun
    const triggers = begun.triggers.map(({ instruction }) => ({ node: from.node, instruction }))
    const mounted = new Set<string>()
    for (const { node, instruction } of [...triggers, ...instructions]) {
      const variables = args.variables(stage.config)
      // Charge the Dockerfile's work limit. STEPS holds cost units, not build steps.
      args.budget.work(STEPS.instruction + instruction.original.length * STEPS.character)
      if (instruction.kind === 'run')
        for (const option of instruction.mounts) this.#addMount(option, variables, node, mounted)
      if (instruction.kind === 'env' || instruction.kind === 'onbuild') {
        const applied = applyMetadata(stage, instruction, { args, escape })
        args.noteHistory(applied.comment)
        stage = applied.stage
      }
      if (instruction.kind !== 'arg') continue
      for (const [at, [name, value]] of args.declare(instruction.args, variables, escape).entries()) {
        const isInherited = (this.#given[name] ?? instruction.args[at]?.[1]) === undefined && value !== undefined
        if (isInherited) this.#usedGlobals.add(name)
        else this.#addArgument(name, value, node)
      }
    }
    return { stage, args }
  }

  #addArgument(name: string, value: string | undefined, node: DockerfileNode): void {
    const { budget } = this.#globals.args
    budget.work(node.comments.length * STEPS.character)
    const argument = { name, ...valueField(value), ...descriptionField(node, name), location: this.#locationOf(node) }
    budget.keep((value?.length ?? 0) + (argument.description?.length ?? 0))
    this.#args.set(name, argument)
  }

  /** @param mounted what the stage has mounted before */
  #addMount(option: string, variables: Variables, node: DockerfileNode, mounted: Set<string>): void {
    const values = mountValues(option)
    const field = (...keys: readonly string[]): string =>
      expandWord(keys.map(key => values.get(key)).find(value => value !== undefined) ?? '', variables, this.#escape)
    const type = field('type').toLowerCase()
    if (type !== 'secret' && type !== 'ssh') return
    const name =
      type === 'ssh'
        ? field('id') || 'default'
        : field('source', 'src') || field('id') || (pathNames(field('target', 'dst', 'destination')).at(-1) ?? '')
    if (mounted.has(`${type} ${name}`)) return
    mounted.add(`${type} ${name}`)
    const required = /^(1|t|true)$/i.test(field('required')) ? ({ required: true } as const) : {}
    this.#mounts[type].set(name, { name, ...required, location: this.#locationOf(node) })
  }

  #locationOf(node: DockerfileNode): SourceLocation {
    const location = locationOf(node)
    this.#globals.args.budget.work(location.ranges.length * STEPS.word * 4)
    return location
  }
}

function lineOf({ location }: { readonly location: SourceLocation }): number {
  return location.ranges[0]?.start.line ?? 0
}

function nameField(name: string | undefined): { readonly name?: string } {
  return name === undefined ? {} : { name }
}

function valueField(value: string | undefined): { readonly value?: string } {
  return value === undefined || value === '' ? {} : { value }
}

/** From a comment before the instruction: "# NAME what it is". */
function descriptionField(
  node: DockerfileNode | undefined,
  name: string | undefined,
): { readonly description?: string } {
  const comment =
    name === undefined ? undefined : node?.comments.find(each => each.startsWith(name) && each[name.length] === ' ')
  return comment === undefined ? {} : { description: comment.slice((name ?? '').length + 1) }
}
