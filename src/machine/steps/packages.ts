import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join, resolve } from 'node:path'
import type { Family } from '../../base/host-needs.ts'
import { VERSION } from '../../base/version.ts'
import { isStartError, runProgram } from '../../system/run-program.ts'
import { machineProblem, type MachineDeps } from '../machine-deps.ts'
import { isPackageFor, packageName, Release } from '../release/release.ts'
import { runTool } from '../ssh/run-tool.ts'
import { buildPackage, findBuildRoot, moveToCluster, type BuildRequest } from './build-package.ts'
import { TEXT as REPACK } from '../scripts/repack.sh.js'

const QUERY_INSTALLED = ['dpkg-query', '-W', '-f=${db:Status-Status} ${Architecture} ${Version}', 'shoal']

/** Finds or builds Shoal's package for each family of distributions (apt or dnf) and architecture. */
export class Packages implements Disposable {
  readonly #files: readonly string[]
  readonly #deps: MachineDeps
  readonly #found = new Map<string, Promise<string | undefined>>()
  /** Built by hosts that had no cluster. */
  readonly #builtWithoutCluster: string[] = []
  #folder: string | undefined

  /**
   * @param files the values of `--package`: one file per family and architecture, which are read from the file name, as
   * in `_amd64.deb`
   */
  constructor(files: readonly string[], deps: MachineDeps) {
    this.#files = files
    this.#deps = deps
  }

  get hasExplicitFiles(): boolean {
    return this.#files.length > 0
  }

  /** @throws ShoalError `machine-problems` unless there is a package, or `buildIfMissing` can build one */
  async check(architecture: string, family: Family = 'apt'): Promise<void> {
    if (this.#buildRoot(family) === undefined) await this.fileFor(architecture, family)
    else await this.#findOnce(architecture, family)
  }

  /** Builds the package for a host on that host, unless there is one. @throws ShoalError `machine-problems` */
  async buildIfMissing(request: BuildRequest): Promise<void> {
    const { architecture, family = 'apt' } = request.facts
    const root = this.#buildRoot(family)
    if (root === undefined || (await this.#findOnce(architecture, family)) !== undefined) return
    const file = await buildPackage(request, { root, work: this.#tempFolder() }, this.#deps)
    this.#found.set(packageName(family, architecture), Promise.resolve(file))
    if (request.clusterId === undefined) this.#builtWithoutCluster.push(file)
  }

  /** Keeps what the founders of a cluster have built for its later hosts. Call it after the last installation. */
  keepForCluster(clusterId: string): void {
    for (const file of this.#builtWithoutCluster.splice(0)) moveToCluster(file, clusterId)
  }

  /**
   * Returns the matching `--package` file. Without that flag, tries in order: the working directory, this computer's
   * installed Shoal (repacked), this version's release, and the result of `buildIfMissing`.
   * @throws ShoalError `machine-problems`
   */
  async fileFor(architecture: string, family: Family = 'apt'): Promise<string> {
    const file = await this.#findOnce(architecture, family)
    if (file !== undefined) return file
    throw machineProblem(
      `there is no package for ${architecture}. Name it with --package ${packageName(family, architecture)}; ` +
        `in a checkout on Debian, "npm run package -- ${family === 'dnf' ? '--rpm ' : ''}${architecture}" makes it`,
    )
  }

  [Symbol.dispose](): void {
    if (this.#folder !== undefined) rmSync(this.#folder, { recursive: true, force: true })
  }

  /** Hosts with dnf cannot build: their systems lack the static OpenSSL that the monitor is linked with. */
  #buildRoot(family: Family): string | undefined {
    return family === 'apt' && !this.hasExplicitFiles ? findBuildRoot() : undefined
  }

  async #findOnce(architecture: string, family: Family): Promise<string | undefined> {
    const defaultName = packageName(family, architecture)
    let found = this.#found.get(defaultName)
    if (found === undefined) this.#found.set(defaultName, (found = this.#find(architecture, family)))
    return found
  }

  async #find(architecture: string, family: Family): Promise<string | undefined> {
    const named = this.#files.find(file => isPackageFor(basename(file), family, architecture))
    if (named !== undefined && !existsSync(named)) throw machineProblem(`--package: ${named} does not exist`)
    return this.hasExplicitFiles ? named : this.#findDefault(architecture, family)
  }

  async #findDefault(architecture: string, family: Family): Promise<string | undefined> {
    const defaultName = packageName(family, architecture)
    if (existsSync(defaultName)) return resolve(defaultName)
    const release = Release.forThisBuild(this.#deps)
    const installed = family === 'apt' ? await this.#installedVersion(architecture) : undefined
    const isLastResort = release === undefined && this.#buildRoot(family) === undefined
    if (installed === VERSION || (installed !== undefined && isLastResort)) return this.#repack()
    const data = await release?.download(defaultName)
    if (data === undefined) return undefined
    const file = join(this.#tempFolder(), defaultName)
    writeFileSync(file, data)
    return file
  }

  /** The version of Shoal's Debian package on this computer; undefined without it, or without dpkg. */
  async #installedVersion(architecture: string): Promise<string | undefined> {
    const { environment, signal } = this.#deps
    try {
      const [status, installedArchitecture, version] = (
        await runProgram(QUERY_INSTALLED, { environment, signal })
      ).stdout.split(' ')
      return status === 'installed' && installedArchitecture === architecture ? version : undefined
    } catch (error) {
      if (isStartError(error)) return undefined
      throw error
    }
  }

  async #repack(): Promise<string> {
    const { status, stderr } = await runTool(['sh', '-ec', REPACK, 'sh', this.#tempFolder()], this.#deps)
    if (status !== 0) throw machineProblem(`cannot pack the installed Shoal: ${stderr}\nName a file with --package`)
    return join(this.#tempFolder(), 'shoal.deb')
  }

  #tempFolder(): string {
    return (this.#folder ??= mkdtempSync(join(tmpdir(), 'shoal-package-')))
  }
}
