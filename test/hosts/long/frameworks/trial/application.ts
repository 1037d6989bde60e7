/** A framework's application on three hosts, deployed as its page in the guide says. */
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { cpSync, existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { dispose } from '../../../../support/dispose.ts'
import { follow, readPage } from '../../manual/reader/follow.ts'
import { readSteps } from '../../manual/reader/page.ts'
import { Reader } from '../../manual/reader/reader.ts'
import { cached, importStandIn, packagesOf, standInFolder, succeed, type ImageName } from '../images/images.ts'

export interface Framework {
  /** Of its page, and of the folder with its files: `app` goes over the generator's files, and `migration` later. */
  readonly name: string
  /** Another such folder, which it shares with other frameworks. */
  readonly sharedFiles?: string
  /** A part of the page's command that runs the generator. */
  readonly generator: string
  /** Runs that command outside the lab, and returns a folder that has the project as `shop`. */
  readonly generate: (line: string) => Promise<string>
  /** The file of the part that loads on demand. */
  readonly chart: string
  /** Prints how many notes have the column that the migration adds, and that the code then fills. */
  readonly migratedNotes: string
}

export const HOSTS = [1, 2, 3]
const COMPOSE_LINES_MAX = 30
const IS_DRAFT = process.env['DRAFT'] === '1'

/** Gives a Node.js project what the files in the folder `node` need. */
export const ADD_DATABASE = `npm install pg node-pg-migrate && npm pkg set 'scripts.migrate=node-pg-migrate up'`

/** Runs a generator in the stand-in for an image. */
export async function generateInImage(image: ImageName, script: string): Promise<string> {
  const root = join(await standInFolder(image), 'root')
  return cached(`project-${image}`, [script, root], async folder => {
    const enter = 'mount --rbind /dev "$1/dev" && mount --bind "$2" "$1/root" && exec chroot "$1" "${@:3}"'
    const settings = ['PATH=/usr/local/bin:/usr/bin', 'HOME=/tmp', 'LANG=C.UTF-8', 'BUNDLE_APP_CONFIG=/tmp']
    const command = ['env', '-i', ...settings, 'sh', '-c', `cd /root && ${script}`]
    await succeed('unshare', '--mount', 'bash', '-c', enter, '-', root, folder, ...command)
  })
}

/** Runs a generator with the stand-in's Node.js, and packs what npm has installed, for the stand-in's `npm ci`. */
export async function generateWithNpm(name: string, script: string): Promise<string> {
  const path = `PATH=${await packagesOf('node')}/bin:${process.env['PATH']}`
  return cached(`project-${name}`, script, async folder => {
    const pack = 'tar -cf ../node_modules.tar node_modules && rm -r node_modules'
    const quiet = ['npm_config_yes=true', 'npm_config_audit=false', 'NEXT_TELEMETRY_DISABLED=1']
    await succeed('env', '-C', folder, path, ...quiet, 'bash', '-c', `${script} && ${pack}`)
  })
}

export class Application implements AsyncDisposable {
  readonly reader: Reader
  readonly #framework: Framework

  private constructor(framework: Framework, reader: Reader) {
    this.#framework = framework
    this.reader = reader
  }

  /**
   * Follows the framework's page to its end, which deploys version 1.
   * @param build the folder of the Shoal to use; absent: this checkout
   * @param prepare changes the generated project
   */
  static async start(
    labName: string,
    framework: Framework,
    { build, prepare }: { readonly build?: string; readonly prepare?: (reader: Reader) => void } = {},
  ): Promise<Application> {
    const page = readPage(framework.name, 'docs/guide/frameworks')
    const lines = readSteps(page).flatMap(step => (step.kind === 'command' ? step.line : []))
    const generated = await framework.generate(lines.find(line => line.includes(framework.generator)) ?? '')
    const reader = await Reader.start(labName, page, {
      hosts: HOSTS.length,
      managers: HOSTS.length,
      build,
      importImages: async (lab, hosts) => importStandIn(lab, hosts, 'postgres:17'),
    })
    const application = new Application(framework, reader)
    try {
      await follow(page, reader, {
        instead: { [framework.generator]: async () => application.#furnishProject(generated) },
        before: { 'shoal up': async () => application.#importBaseImages().then(() => prepare?.(reader)) },
      })
      assert(application.#read('compose.yaml').trimEnd().split('\n').length <= COMPOSE_LINES_MAX)
      return application
    } catch (error) {
      if (IS_DRAFT) console.log((await reader.run('shoal compose logs --tail 40')).stdout)
      await dispose(application)
      throw error
    }
  }

  /** Changes the part that loads on demand, so that its file gets another name, and deploys it. */
  async deploy(version: number): Promise<void> {
    const { chart } = this.#framework
    this.reader.save(chart, this.#read(chart).replace(/version \d+/, `version ${version}`))
    assert.match(await this.shoal('up'), /shop is up \(revision/)
  }

  addMigration(): void {
    this.#addFiles('migration')
  }

  async countMigratedNotes(): Promise<number> {
    return Number(await this.shoal(`compose exec -T db psql ${this.#framework.migratedNotes}`))
  }

  async shoal(words: string): Promise<string> {
    const printed = await this.reader.ok(`shoal ${words}`)
    if (IS_DRAFT) console.log(`${new Date().toISOString()} $ shoal ${words}\n${printed}`)
    return printed
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await dispose(this.reader)
  }

  /** @returns what the page shows as the generator's output */
  #furnishProject(generated: string): string {
    const { reader } = this
    cpSync(join(generated, 'shop'), reader.folder, { recursive: true })
    this.#addFiles('app')
    if (existsSync(join(generated, 'node_modules.tar'))) {
      const server = ['busybox', 'httpd', '-f', '-p', '10.99.0.254:8000', '-h', generated]
      const child = spawn('ip', ['netns', 'exec', `${reader.lab.name}-lan`, ...server], { stdio: 'ignore' })
      reader.own({ [Symbol.dispose]: () => void child.kill() })
    }
    return ''
  }

  #addFiles(part: 'app' | 'migration'): void {
    const { name, sharedFiles = name } = this.#framework
    const folders = [sharedFiles, name].map(each => join('test/hosts/long/frameworks', each, part))
    for (const folder of folders.filter(existsSync)) cpSync(folder, this.reader.folder, { recursive: true })
  }

  async #importBaseImages(): Promise<void> {
    const text = this.#read('Dockerfile')
    const valueOf = (_: string, name: string): string => new RegExp(`^ARG ${name}=(.*)`, 'm').exec(text)?.[1] ?? ''
    const references = (text.match(/(?<=^FROM |--from=)\S+:\S+/gm) ?? []).map(each => each.replace(/\$(\w+)/, valueOf))
    for (const reference of new Set(references)) await importStandIn(this.reader.lab, HOSTS, reference)
  }

  #read(file: string): string {
    return readFileSync(join(this.reader.folder, file), 'utf8')
  }
}
