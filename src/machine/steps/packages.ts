import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join, resolve } from 'node:path'
import { VERSION } from '../../base/version.ts'
import { machineProblem, type MachineParts } from '../machine-parts.ts'
import { runTool } from '../ssh/run-tool.ts'
import { TEXT as REPACK } from '../scripts/repack.sh.js'

const INSTALLED = `dpkg-query -W -f='\${db:Status-Status} \${Architecture}' shoal`

/** The Debian packages that hosts get, by architecture. */
export class Packages implements Disposable {
  readonly #files: readonly string[]
  readonly #parts: MachineParts
  readonly #found = new Map<string, Promise<string>>()
  #folder: string | undefined

  /** @param files `--package`; one for each architecture, which stands at the end of its name */
  constructor(files: readonly string[], parts: MachineParts) {
    this.#files = files
    this.#parts = parts
  }

  /**
   * A file that was named, else one in the working directory, else this computer's installed Shoal packed again.
   * @throws ShoalError `machine-problems`
   */
  async fileFor(architecture: string): Promise<string> {
    let found = this.#found.get(architecture)
    if (found === undefined) this.#found.set(architecture, (found = this.#find(architecture)))
    return found
  }

  [Symbol.dispose](): void {
    if (this.#folder !== undefined) rmSync(this.#folder, { recursive: true, force: true })
  }

  async #find(architecture: string): Promise<string> {
    const usual = `shoal_${VERSION}_${architecture}.deb`
    const named = this.#files.find(
      file => (/_(amd64|arm64)\b/.exec(basename(file))?.[1] ?? architecture) === architecture,
    )
    if (named !== undefined && !existsSync(named)) throw machineProblem(`--package: ${named} does not exist`)
    if (named !== undefined) return named
    if (this.#files.length === 0) {
      if (existsSync(usual)) return resolve(usual)
      const { stdout } = await runTool(['sh', '-c', INSTALLED], this.#parts)
      if (stdout === `installed ${architecture}`) return this.#repack()
    }
    throw machineProblem(
      `there is no package for ${architecture}. Name it with --package ${usual}; in a checkout, ` +
        `"npm run package -- ${architecture}" makes it`,
    )
  }

  async #repack(): Promise<string> {
    this.#folder = mkdtempSync(join(tmpdir(), 'shoal-package-'))
    const { status, stderr } = await runTool(['sh', '-ec', REPACK, 'sh', this.#folder], this.#parts)
    if (status !== 0) throw machineProblem(`cannot pack the installed Shoal: ${stderr}\nName a file with --package`)
    return join(this.#folder, 'shoal.deb')
  }
}
