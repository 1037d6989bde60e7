import { basename, dirname, resolve } from 'node:path'
import { ShoalError } from '../../base/errors.ts'
import type { ConfigModel, KeyPath, Place, SecretModel, StackModel } from '../model.ts'
import { readDocument, SopsFault } from '../sops/sops-document.ts'
import type { SopsFiles } from '../sops/sops-files.ts'
import { Budget } from './budget.ts'
import { withCommandSecrets, type RunCommand } from './command-secrets.ts'
import { Decrypted } from './decrypted.ts'
import { withEnvFiles, type Environment, type EnvSources } from './environment.ts'
import { Faults } from './faults.ts'
import { finishContents } from './finish-contents.ts'
import { finishServices } from './finish-model.ts'
import { Places } from './keys/places.ts'
import { loadFiles } from './load-files.ts'
import type { LoadScope, Omitted } from './read-file.ts'
import { TextFiles } from './text-files.ts'

const TEXT_BYTES_MAX = 2 ** 20
/**
 * A stricter limit on YAML values for files sent to a daemon: loading blocks the daemon, and a revision could not store
 * a larger file.
 */
const TEXT_VALUES_MAX = 50_000

export interface LoadOptions {
  /** Stack files in the order in which they are merged; "-" is standard input. */
  readonly files: readonly string[]
  readonly stdin?: Uint8Array
  /** The current folder of the command. */
  readonly folder: string
  readonly environment: Environment
  /** Environment files for variables in the stack files; absent: Compose files use `.env`. */
  readonly envFiles?: readonly string[]
  readonly profiles?: readonly string[]
  /** Keeps variables unexpanded. */
  readonly keepsVariables?: boolean
  /** Skips loading the data of secrets and configs, so their files and variables need not exist. */
  readonly omitsData?: boolean
  /** Reads the files as Compose does, also those that `docker stack deploy` accepts. */
  readonly dialect?: 'compose'
  /** Runs `x-command` of secrets. Absent: files that need it are refused. */
  readonly runCommand?: RunCommand
  /** Decrypts files in sops format. Absent: those that must be decrypted are refused. */
  readonly sops?: SopsFiles
  /**
   * Set to load a preview: the file with the preview's settings, as in `Place.file`. Environment files and secrets that
   * only other files name are not read.
   */
  readonly previewFile?: string
  /** Called for each use of a variable in the files. */
  readonly onVariable?: (name: string, value: string | undefined) => void
  /** Called for each service of an inactive profile, unknown profile, or missing optional `env_file`. */
  readonly onOmitted?: (omitted: Omitted) => void
}

/**
 * Loads stack files with the rules of `docker stack deploy`, or by the whole Compose specification if that would refuse
 * them.
 * @throws ShoalError `bad-stack-file` with all errors of all files
 */
export async function loadStack(options: LoadOptions): Promise<StackModel> {
  const files = new TextFiles(options.folder, options.stdin ?? new Uint8Array())
  const model = (await options.sops?.run(() => loadFrom(files, options))) ?? loadFrom(files, options)
  return options.omitsData === true ? model : withCommandSecrets(model, projectFolder(options), options.runCommand)
}

/** The folder of the first file, where relative paths start. */
export function projectFolder({ files: [first = '-'], folder }: Pick<LoadOptions, 'files' | 'folder'>): string {
  return first === '-' ? folder : dirname(resolve(folder, first))
}

/**
 * Loads a stack file that was sent to a daemon as text, without reading any other file or variable.
 * @throws ShoalError `bad-stack-file`, also for keys that need a file or variable
 */
export async function loadStackText(text: string): Promise<StackModel> {
  const bytes = Buffer.from(text)
  const refusal = (reason: string): ShoalError => new ShoalError('invalid-argument', 'bad-stack-file', reason)
  if (bytes.length > TEXT_BYTES_MAX) throw refusal(`the stack file is larger than ${TEXT_BYTES_MAX} bytes`)
  const environment = Object.create(null) as Environment
  const model = loadFrom(new TextFiles('', bytes, true), { files: ['-'], folder: '', environment })
  if (Object.keys(model.services).length === 0) throw refusal('stack.yaml:1:1: the stack file has no services')
  return Promise.resolve(model)
}

function loadFrom(files: TextFiles, options: LoadOptions): StackModel {
  if (options.dialect === 'compose') {
    const attempt = new Attempt(options, files, 'compose')
    const model = attempt.load()
    attempt.faults.throwAny()
    return model
  }
  const asStack = new Attempt(options, files, 'stack')
  const stackModel = asStack.load()
  if (!asStack.isBeyondVersion3 && asStack.faults.count === 0) return stackModel
  const asCompose = new Attempt(options, files, 'compose')
  const composeModel = asCompose.load()
  // If both attempts fail, reports the errors of the one with fewer.
  if (!asStack.isBeyondVersion3 && asStack.faults.count <= asCompose.faults.count) asStack.faults.throwAny()
  asCompose.faults.throwAny()
  return composeModel
}

/** One attempt to load all files, with either set of rules. */
class Attempt {
  readonly faults = new Faults((path, message) => this.#decrypted.conceal(path, message))
  /** Whether the files have content that `docker stack deploy`, which reads format version 3, refuses. */
  isBeyondVersion3 = false
  readonly #budget: Budget
  readonly #decrypted: Decrypted
  readonly #options: LoadOptions
  readonly #files: TextFiles
  readonly #dialect: 'stack' | 'compose'
  readonly #unsetVariables = new Map<
    string,
    { readonly place: Place; readonly path: KeyPath; readonly hasDefault: boolean }
  >()
  constructor(options: LoadOptions, files: TextFiles, dialect: 'stack' | 'compose') {
    this.#options = options
    this.#files = files
    this.#budget = new Budget(files.isSentAsText ? TEXT_VALUES_MAX : undefined)
    this.#decrypted = new Decrypted(files, options.sops)
    this.#dialect = dialect
  }

  load(): StackModel {
    const folder = projectFolder(this.#options)
    const found = this.#dotEnv(folder)
    const undecryptable = found === undefined ? undefined : undecryptableEnv(found, this.#sources(new Faults()))
    const dotEnv = undecryptable === undefined ? found : undefined
    const environment = this.#environment(dotEnv)
    const dotEnvVariables = dotEnv === undefined ? {} : withEnvFiles({}, [dotEnv], this.#sources(new Faults()))
    const scope = this.#scope(environment, dotEnvVariables)
    const source = loadFiles(scope, this.#options.files, { folder, environment, trail: [] })
    if (source.version !== undefined && !/^3(\.([0-9]|1[0-3]))?$/.test(source.version)) this.isBeyondVersion3 = true
    // The empty profile is active while no other is named, so `profiles: ["${OFF:-}"]` lets a variable stop a service.
    const listed = (environment['COMPOSE_PROFILES'] ?? '').trim().split(/\s*,\s*|\s+/)
    const profiles = new Set(this.#options.profiles ?? listed)
    const root = {
      dialect: this.#dialect,
      ...(source.version === undefined ? {} : { version: source.version }),
      ...this.#name(source.name, folder),
      services: finishServices(scope, source, environment, profiles),
      networks: source.networks ?? {},
      volumes: source.volumes ?? {},
      secrets: finishContents<SecretModel>(scope, source, 'secrets', environment),
      configs: finishContents<ConfigModel>(scope, source, 'configs', environment),
      models: source.models ?? {},
    }
    if (undecryptable?.isNeededFor(this.#needsDotEnvValue(root.services)) === true)
      this.faults.addLine(undecryptable.message)
    this.#reportUnsetVariables(dotEnvVariables)
    this.#suggestEnvExample(resolve(folder, '.env'))
    const { places } = scope
    places.withPositions(root, places.of(source))
    const { paths } = this.#decrypted
    const decrypted = paths.length === 0 ? {} : { decrypted: paths }
    const { warnings, unsetVariables } = this.faults
    const unset = unsetVariables.length === 0 ? {} : { unsetVariables }
    return { ...root, ...decrypted, ...unset, warnings, placeOf: path => places.find(root, path) }
  }

  /** Returns a test of whether `.env` would have supplied a variable's value, or, without a name, any variable's. */
  #needsDotEnvValue(services: StackModel['services']): (name?: string) => boolean {
    const { dialect, environment } = this.#options
    if (dialect === 'compose' || this.faults.count > 0) return name => environment[name ?? ''] === undefined
    const isStack = this.#dialect === 'stack'
    const unset = [...this.#unsetVariables].flatMap(([name, { hasDefault }]) => (isStack && hasDefault ? [] : name))
    const bare = Object.values(isStack ? {} : services).flatMap(service =>
      Object.entries(service.environment ?? {}).flatMap(([name, value]) => (value === null ? name : [])),
    )
    return name => [...unset, ...bare].some(each => name === undefined || each === name)
  }

  /** Compose reads `.env` beside the first file, unless the user selects others. */
  #dotEnv(folder: string): string | undefined {
    const path = resolve(folder, '.env')
    return this.#options.envFiles === undefined && this.#files.exists(path) ? path : undefined
  }

  /**
   * The client's environment, plus `envFiles` or else `.env`. Like `docker stack deploy`, the `stack` dialect does not
   * add `.env`; it only falls back on it later, for unset variables without a default.
   */
  #environment(dotEnv: string | undefined): Environment {
    const defaultEnvFiles = dotEnv === undefined || this.#dialect === 'stack' ? [] : [dotEnv]
    return withEnvFiles(
      this.#options.environment,
      this.#options.envFiles ?? defaultEnvFiles,
      this.#sources(this.faults),
    )
  }

  #sources(faults: Faults): EnvSources {
    return { files: this.#files, faults, budget: this.#budget, decrypted: this.#decrypted }
  }

  #scope(environment: Environment, dotEnvVariables: Environment): LoadScope {
    return {
      dialect: this.#dialect,
      ...this.#sources(this.faults),
      places: new Places(),
      home: environment[process.platform === 'win32' ? 'USERPROFILE' : 'HOME'],
      dotEnvVariables,
      keepsVariables: this.#options.keepsVariables === true,
      previewFile: this.#options.previewFile,
      onOmitted: this.#options.onOmitted,
      onVariable: this.#options.onVariable,
      omitsData: this.#options.omitsData === true,
      decryptsData: this.#options.dialect === 'compose',
      markComposeOnly: () => {
        this.isBeyondVersion3 = true
      },
      onUnsetVariable: (place, path, name, hasDefault) => {
        const before = this.#unsetVariables.get(name)
        if (before === undefined || before.hasDefault) this.#unsetVariables.set(name, { place, path, hasDefault })
      },
    }
  }

  /** The default project name is that of the folder. */
  #name(given: string | undefined, folder: string): { readonly name?: string } {
    if (given !== undefined) return { name: given }
    const name = basename(folder)
      .toLowerCase()
      .replace(/[^a-z0-9_-]/g, '')
      .replace(/^[_-]+/, '')
    return this.#dialect === 'stack' || name === '' ? {} : { name }
  }

  #suggestEnvExample(dotEnv: string): void {
    const isNeeded =
      this.#options.envFiles === undefined && [...this.#unsetVariables.values()].some(each => !each.hasDefault)
    if (isNeeded && !this.#files.exists(dotEnv) && this.#files.templateOf(dotEnv) !== undefined)
      this.faults.warn(undefined, [], `${this.#files.displayPath(dotEnv)}: ${this.#files.missingFileMessage(dotEnv)}`)
  }

  #reportUnsetVariables(dotEnvVariables: Environment): void {
    for (const [name, { place, path, hasDefault }] of this.#unsetVariables)
      if (this.#dialect === 'stack' && Object.hasOwn(dotEnvVariables, name))
        this.faults.warn(place, path, `${name} is not set, and has its default; .env has it: --env-file reads that`)
      else if (!hasDefault && this.#files.isSentAsText)
        this.faults.add(place, path, `the variable ${name} is not set: write its value, or $$ for a dollar sign`)
      else if (!hasDefault) this.faults.warnUnset(place, path, `${name} is not set and counts as empty`, 'stack-file')
  }
}

/** A `.env` that cannot be decrypted. */
export interface UndecryptableEnv {
  readonly message: string
  /** @param lacks tests whether a variable is needed; called without a name if the file's names are unreadable */
  isNeededFor(lacks: (name?: string) => boolean): boolean
}

/**
 * Detects a `.env` that cannot be decrypted. The file is read implicitly, so it fails a load only if one of its values
 * is needed: `sops exec-env` may have set them all, or the file may only be meant to be sent as a secret.
 */
function undecryptableEnv(path: string, { files, faults, decrypted }: EnvSources): UndecryptableEnv | undefined {
  const text = files.text(path, faults)
  const bytes = Buffer.from(text ?? '')
  const message = decrypted.open(bytes, path)
  if (typeof message !== 'string') return undefined
  return { message, isNeededFor: lacks => namesIn(bytes)?.some(name => lacks(name)) ?? lacks() }
}

function namesIn(bytes: Uint8Array): readonly string[] | undefined {
  try {
    const { format, trees } = readDocument(bytes)
    return format === 'dotenv' ? trees.flatMap(({ entries }) => entries.map(([name]) => name)) : undefined
  } catch (error) {
    if (error instanceof SopsFault) return undefined
    throw error
  }
}
