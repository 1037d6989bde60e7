import { cpSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { run, type Output } from '../../../support/lab.ts'
import { succeeded, TEST_MS } from '../machines.ts'

export const MAINTAINER = 'Test Release <release@example.com>'

/** Someone who makes releases: with a repository of this checkout's present files, and a throwaway key. */
export class Publisher implements AsyncDisposable {
  readonly checkout: string
  readonly #environment: Readonly<Record<string, string>>

  private constructor(folder: string) {
    this.checkout = join(folder, 'checkout')
    this.#environment = { GNUPGHOME: join(folder, 'gnupg'), ZSTD_CLEVEL: '3', npm_config_prefer_offline: 'true' }
  }

  static async create(folder: string): Promise<Publisher> {
    const publisher = new Publisher(folder)
    await succeeded(run('bash', ['deploy/setup/install.sh', 'release'], { timeoutMs: TEST_MS }))
    const listed = await succeeded(run('git', ['ls-files', '-z', '--cached', '--others', '--exclude-standard']))
    for (const path of listed.split('\0').filter(existsSync))
      cpSync(path, join(publisher.checkout, path), { verbatimSymlinks: true })
    mkdirSync(join(folder, 'gnupg'), { mode: 0o700 })
    await publisher.sh(`git init -q; git config user.name Test; git config user.email test@example.com
      gpg --batch --passphrase '' --quick-gen-key '${MAINTAINER}' rsa4096 sign never`)
    return publisher
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.sh('gpgconf --kill all')
  }

  /** Runs a script in the checkout. @throws when it fails */
  async sh(script: string): Promise<string> {
    return succeeded(this.#run(['bash', '-ec', script]))
  }

  /** Writes the version wherever a release needs it, commits and tags. */
  async tag(version: string): Promise<void> {
    this.edit('package.json', /"version": ".*"/, `"version": "${version}"`)
    this.edit('src/base/version.ts', /VERSION = '.*'/, `VERSION = '${version}'`)
    this.edit('CHANGELOG.md', /^## .*/m, `## ${version}`)
    await this.sh(`git add -A; git commit -qm ${version}; git tag v${version}`)
  }

  edit(path: string, pattern: RegExp, text: string): void {
    const file = join(this.checkout, path)
    writeFileSync(file, readFileSync(file, 'utf8').replace(pattern, text))
  }

  /** @param before shell commands that change the surroundings of the build */
  async release(url: string, out: string, { key = MAINTAINER, before = '', audit = false } = {}): Promise<Output> {
    const options = ['--url', url, '--key', key, '--out', out, '--arch', 'amd64', '--skip-tests']
    // A test must depend neither on a registry's audit endpoint nor on the day's advisories.
    if (!audit) options.push('--skip-audit')
    return this.#run(['bash', '-ec', `${before}\nexec npm run -s release -- "$@"`, 'bash', ...options])
  }

  async #run(command: readonly string[]): Promise<Output> {
    return run('env', ['-C', this.checkout, ...command], { env: this.#environment, timeoutMs: TEST_MS })
  }
}
