import assert from 'node:assert/strict'
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Volume } from '../../src/api/engine/engine-json.ts'
import { buildCsiPlugin } from './csi-plugin.ts'
import type { Lab } from './lab.ts'
import { eventually } from './until.ts'

export const WAIT_MS = 90_000
/** Appends a line ten times a second to /data/log, and a last one a second after SIGTERM. */
export const WRITER = [
  'sh',
  '-c',
  'trap "sleep 1; echo $(hostname) >>/data/log; exit" TERM; while :; do echo $(hostname) >>/data/log; sleep 0.1; done',
]

/** A lab whose hosts have the plugin of csi-plugin-main.ts. */
export class CsiLab {
  /** The manager that gets the commands. */
  manager = 1
  readonly #lab: Lab
  readonly #storage: string
  readonly #plugin: string

  constructor(lab: Lab) {
    this.#lab = lab
    this.#storage = join(lab.folder, 'storage')
    this.#plugin = buildCsiPlugin(join(lab.folder, 'plugin'), this.#storage)
  }

  async install(host: number, name: string, ...settings: readonly string[]): Promise<void> {
    await this.#lab.ok(host, 'plugin', 'create', name, this.#plugin)
    if (settings.length > 0) await this.#lab.ok(host, 'plugin', 'set', name, ...settings)
    await this.#lab.ok(host, 'plugin', 'enable', name)
  }

  /** The stock CLI, with the words of `line` and then `more`. */
  ok(line: string, ...more: readonly string[]): Promise<string> {
    return this.#lab.ok(this.manager, ...line.split(' '), ...more)
  }

  async refused(line: string, message: RegExp): Promise<void> {
    const output = await this.#lab.docker(this.manager, ...line.split(' '))
    assert.notEqual(output.status, 0, line)
    assert.match(output.stderr, message)
  }

  /** Waits until the stock CLI prints a match. */
  async shows(line: string, format: string, wanted: RegExp): Promise<void> {
    await eventually(
      line,
      WAIT_MS,
      async () => assert.match(await this.ok(line, '--format', format), wanted) ?? true,
      250,
    )
  }

  /** Waits for the service's desired tasks, as sorted lines of "node state error". */
  async tasksAre(service: string, wanted: RegExp): Promise<void> {
    const format = '{{.Node}} {{index (split .CurrentState " ") 0}} {{.Error}}'
    const read = async (): Promise<string> =>
      (await this.ok(`service ps --no-trunc -f desired-state=running ${service} --format`, format))
        .split('\n')
        .map(line => line.trim())
        .sort()
        .join('\n')
    await eventually(`the tasks of ${service}`, WAIT_MS, async () => assert.match(await read(), wanted) ?? true, 250)
  }

  /** Creates a service of busybox whose containers are named after their node and task. */
  async service(name: string, options: string, command: readonly string[] = WRITER): Promise<void> {
    const common = '--detach --no-resolve-image --restart-delay 100ms --hostname {{.Node.Hostname}}-{{.Task.ID}}'
    await this.ok(`service create --name ${name} ${common} ${options} busybox`, ...command)
  }

  async inspect(name: string): Promise<Volume> {
    return JSON.parse(await this.ok(`volume inspect ${name} -f`, '{{json .}}')) as Volume
  }

  /** Makes a method of the plugin fail until disposal. */
  fail(method: string, message: string): Disposable {
    const path = join(this.#storage, 'fail', method)
    writeFileSync(path, message)
    return { [Symbol.dispose]: () => rmSync(path) }
  }

  path(volume: string, file = ''): string {
    return join(this.#storage, 'volumes', `vol-${volume}`, file)
  }

  /** Lines of the plugin's log that contain the text: "host Method volume [node]". */
  calls(text: string): readonly string[] {
    const path = join(this.#storage, 'calls.log')
    return existsSync(path)
      ? readFileSync(path, 'utf8')
          .split('\n')
          .filter(line => line.includes(text))
      : []
  }

  /** The node of each run of lines that one WRITER wrote. Two writers at once would alternate many times. */
  writers(volume: string): readonly string[] {
    const lines = readFileSync(this.path(volume, 'data/log'), 'utf8').trim().split('\n')
    return lines.filter((line, at) => line !== lines[at - 1]).map(line => line.slice(0, line.indexOf('-')))
  }

  async writersAre(volume: string, wanted: readonly string[]): Promise<void> {
    await eventually(
      `the writers of ${volume}`,
      WAIT_MS,
      async () => assert.deepEqual(this.writers(volume), wanted) ?? true,
    )
  }

  async fileIs(volume: string, file: string, wanted: string): Promise<void> {
    await eventually(file, WAIT_MS, async () => readFileSync(this.path(volume, file), 'utf8') === wanted || undefined)
  }

  async isDeleted(volume: string): Promise<void> {
    await eventually(`${volume} is deleted`, WAIT_MS, async () => {
      const names = (await this.ok('volume ls -q')).split('\n')
      return names.includes(volume) || existsSync(this.path(volume)) ? undefined : true
    })
  }
}
