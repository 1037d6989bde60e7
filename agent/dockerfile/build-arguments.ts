import type { ImageConfig } from '../../src/api/engine/engine-json.ts'
import { Budget, STAGE_BYTES_MAX, STEPS, tooManyBytes } from './budget.ts'
import { environmentOf } from './environment.ts'
import { expandWord, type Variables } from './expand-word.ts'
import type { ArgDeclaration } from './instruction.ts'
import type { LanguageRules } from './language-rules.ts'
import { platformArguments } from './platform-arguments.ts'

/** Predefined proxy arguments: RUN gets them without an ARG, and they are part of its cache key only with one. */
const PROXIES: readonly string[] = ['HTTP_PROXY', 'HTTPS_PROXY', 'FTP_PROXY', 'NO_PROXY', 'ALL_PROXY'].flatMap(name => [
  name,
  name.toLowerCase(),
])

/** Arguments that change how BuildKit builds. */
const OF_BUILDS = /^(BUILDKIT_\w+|SOURCE_DATE_EPOCH)$/

/** Arguments that are declared for BuildKit's scanner alone, and become no variables. */
const OF_SCANS: readonly string[] = ['BUILDKIT_SBOM_SCAN_CONTEXT', 'BUILDKIT_SBOM_SCAN_STAGE']

/** The variables of a RUN, each as NAME=VALUE. */
export interface RunVariables {
  /** What its process sees. */
  readonly env: readonly string[]
  /** What belongs in its cache key: the same without the predefined proxy arguments. */
  readonly keyed: readonly string[]
  /** What precedes the command in its history entry, such as ["|1", "A=b"]. */
  readonly history: readonly string[]
}

/** What all stages of a build have in common. */
interface Shared {
  readonly given: ReadonlyMap<string, string>
  readonly architecture: string
  readonly rules: LanguageRules
  readonly consumed: Set<string>
  readonly globals: Map<string, string>
  readonly budget: Budget
}

/** Build arguments: global ARGs before the first FROM, ARGs of one stage, and the values of `--build-arg`. */
export class BuildArguments {
  #shared: Shared
  /** Last value of each ARG of this stage and its bases, in the order of their first declarations. */
  #declared = new Map<string, string | undefined>()
  /** Variables that this stage has set, the latest last. They win over the environment of its base. */
  readonly #own = new Map<string, string>()
  /** Those that its base stages have set. */
  #inherited = new Map<string, string>()
  #historyBytes = 0
  #split: { readonly from: ImageConfig['Env']; readonly environment: ReadonlyMap<string, string> } | undefined

  /** @param architecture of this machine, for which the image is unless setTarget() says otherwise */
  constructor(given: ReadonlyMap<string, string>, architecture: string, rules: LanguageRules) {
    this.#shared = { given, architecture, rules, consumed: new Set(PROXIES), globals: new Map(), budget: new Budget() }
    this.setTarget('', '')
  }

  get rules(): LanguageRules {
    return this.#shared.rules
  }

  get budget(): Budget {
    return this.#shared.budget
  }

  /** Sets the wanted platform ("linux/arm64", '' for this machine's) and stage ('' for a last one without a name). */
  setTarget(platform: string, stage: string): void {
    const { architecture, given, globals } = this.#shared
    const buildPlatform = `linux/${architecture}`
    for (const [name, value] of platformArguments({ buildPlatform, targetPlatform: platform || buildPlatform, stage }))
      globals.set(name, given.get(name) ?? value)
  }

  /** Variables that a FROM can use. */
  globals(): Variables {
    const { globals, budget } = this.#shared
    return { get: name => globals.get(name), budget }
  }

  globalNames(): Iterable<string> {
    return this.#shared.globals.keys()
  }

  /** Applies an ARG before the first FROM. @throws `bad-substitution` */
  declareGlobals(declarations: readonly ArgDeclaration[], escape: string, variables = this.globals()): void {
    const { globals, rules } = this.#shared
    for (const [name, value] of this.#valuesOf(declarations, variables, escape)) {
      if (value !== undefined) globals.set(name, value)
      else if (rules.resetsArg) globals.delete(name)
    }
  }

  /** Applies an ARG of the stage. @returns its names with their values @throws `bad-substitution` */
  declare(declarations: readonly ArgDeclaration[], variables: Variables, escape: string): readonly ArgDeclaration[] {
    const { globals, rules } = this.#shared
    const values: ArgDeclaration[] = []
    for (const [name, own] of this.#valuesOf(declarations, variables, escape)) {
      const value = own ?? globals.get(name)
      this.budget.keep(value?.length ?? 0)
      this.#declared.set(name, value)
      if (value !== undefined && !OF_SCANS.includes(name)) setLast(this.#own, name, value)
      else if (rules.resetsArg) this.#own.delete(name)
      values.push([name, value])
    }
    return values
  }

  /** Notes what an ENV sets, which replaces an earlier ARG. */
  noteEnv(name: string, value: string): void {
    setLast(this.#own, name, value)
  }

  /** Counts an instruction by its entry in the history. @throws `dockerfile-too-large` */
  noteHistory(entry: string): void {
    this.budget.work(STEPS.instruction + entry.length * STEPS.character)
    this.#historyBytes += entry.length
    if (this.#historyBytes > STAGE_BYTES_MAX)
      throw tooManyBytes('the variables, configuration and history of a stage take', STAGE_BYTES_MAX)
    // Each commit stores all of it again.
    this.budget.keep(this.rules.commitsConfig ? this.#historyBytes : entry.length)
  }

  /** Whether an ARG of the stage or its bases has this name, also without a value. */
  isDeclared(name: string): boolean {
    return this.#declared.has(name) || OF_SCANS.includes(name)
  }

  /** Names of the variables that an instruction can use; some may come twice. */
  *names(config: ImageConfig): Iterable<string> {
    for (const values of [this.#inherited, this.#environmentOf(config), this.#own]) yield* values.keys()
  }

  /** Begins a stage that inherits no arguments. */
  startStage(): void {
    for (const each of [this.#declared, this.#own, this.#inherited]) each.clear()
  }

  /** Arguments of a stage of its own, which inherits those of the stage that it is based on. */
  forStage(base?: BuildArguments): BuildArguments {
    const stage = new BuildArguments(new Map(), '', this.rules)
    stage.#shared = this.#shared
    if (base === undefined) return stage
    this.budget.work((base.#declared.size + base.#inherited.size + base.#own.size) * STEPS.entry)
    stage.#historyBytes = base.#historyBytes
    stage.#declared = new Map(base.#declared)
    stage.#inherited = new Map(base.#inherited)
    for (const [name, value] of base.#own) setLast(stage.#inherited, name, value)
    return stage
  }

  /** Variables that an instruction can use. They follow later ARG instructions. */
  variables(config: ImageConfig): Variables {
    const { rules, given } = this.#shared
    const environment = this.#environmentOf(config)
    const [first, second] = rules.envBeatsArg ? [environment, this.#own] : [this.#own, environment]
    return {
      budget: this.budget,
      get: name =>
        first.get(name) ??
        second.get(name) ??
        this.#inherited.get(name) ??
        (rules.proxiesAreArguments && PROXIES.includes(name) ? given.get(name) : undefined),
    }
  }

  forRun(config: ImageConfig): RunVariables {
    const { rules, given } = this.#shared
    const environment = this.#environmentOf(config)
    this.budget.work((this.#declared.size + this.#inherited.size + environment.size + this.#own.size) * STEPS.entry)
    const values = new Map(this.#inherited)
    for (const [name, value] of environment) setLast(values, name, value)
    for (const [name, value] of this.#own)
      if (!(rules.envBeatsArg && environment.has(name))) setLast(values, name, value)
    const keyed = entriesOf(values)
    this.budget.keep(keyed.reduce((sum, entry) => sum + entry.length, 0))
    const shown = rules.sortsRunArguments
      ? entriesOf([...values].filter(([name]) => !environment.has(name))).sort()
      : entriesOf([...this.#declared].map(([name, value]) => [name, values.get(name) ?? value ?? '']))
    const proxies = rules.proxiesAreArguments
      ? [...given].filter(([name]) => PROXIES.includes(name) && !values.has(name))
      : proxiesInBothCases(given)
    for (const [name, value] of proxies) values.set(name, value)
    return {
      env: proxies.length === 0 ? keyed : entriesOf(values),
      keyed,
      history: shown.length === 0 ? [] : [`|${shown.length}`, ...shown],
    }
  }

  /** Names given with --build-arg that no ARG declares. Those that set up the build itself need none. */
  unused(): readonly string[] {
    const { given, consumed } = this.#shared
    return [...given.keys()].filter(name => !consumed.has(name) && !OF_BUILDS.test(name)).sort()
  }

  /** Most instructions leave the list as it is, so it is split once. */
  #environmentOf(config: ImageConfig): ReadonlyMap<string, string> {
    if (this.#split === undefined || this.#split.from !== config.Env)
      this.#split = { from: config.Env, environment: environmentOf(config) }
    return this.#split.environment
  }

  /** Lazy, so that a default sees the names before it on its line. One that is overridden is not expanded. */
  *#valuesOf(declarations: readonly ArgDeclaration[], variables: Variables, escape: string): Iterable<ArgDeclaration> {
    const { given, consumed, rules } = this.#shared
    const expand = (word: string | undefined): string | undefined =>
      word === undefined ? undefined : expandWord(word, variables, escape)
    this.budget.work(declarations.length * STEPS.word)
    const early = rules.resetsArg ? declarations.map(([, fallback]) => expand(fallback)) : undefined
    for (const [at, [name, fallback]] of declarations.entries()) {
      consumed.add(name)
      yield [name, given.get(name) ?? (early === undefined ? expand(fallback) : early[at])]
    }
  }
}

function setLast(values: Map<string, string>, name: string, value: string): void {
  values.delete(name)
  values.set(name, value)
}

function entriesOf(values: Iterable<readonly [string, string]>): string[] {
  return Array.from(values, ([name, value]) => `${name}=${value}`)
}

/** A proxy may be given in any case; lower case wins. An empty one is none. */
function proxiesInBothCases(given: ReadonlyMap<string, string>): readonly (readonly [string, string])[] {
  const names = [...given.keys()].sort()
  return PROXIES.flatMap(proxy => {
    const value = given.get(names.findLast(name => name.toLowerCase() === proxy.toLowerCase()) ?? proxy) ?? ''
    return value === '' ? [] : [[proxy, value] as const]
  })
}
