/** A small team with one database, and the rule of volumes as a check after each thing that it does. */
import assert from 'node:assert/strict'
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import type { Task } from '../../../../../src/api/engine/swarm-json.ts'
import { eventually } from '../../../../support/until.ts'
import { WAIT_MS } from '../../../../support/volume-lab.ts'
import { readLines, type Hosts, type Ledger } from './hosts.ts'

/** A wait counts as the cluster's answer once it has lasted this long. */
const SETTLED_MS = 2_000

/** The team's stack file, as last deployed. */
export interface StackFile {
  readonly service: string
  readonly replicas: number
  readonly isDeployed: boolean
}

interface Running {
  readonly host: number
  readonly container: string
  readonly slot: number
}

/** The rule was broken; other errors are the test's or a command's. */
export class Violation extends Error {}

export class Team {
  readonly hosts: Hosts
  readonly stack: string
  readonly volume: string
  readonly #image: 'busybox' | 'postgres'
  file: StackFile = { service: 'db', replicas: 1, isDeployed: false }
  /** The rows that the database has acknowledged. */
  rows: string[] = []
  /** The last row of each volume that was removed by name: its data must still be somewhere. */
  readonly removedRows: string[] = []
  /** Something has happened after which the cluster may ask a person. */
  mayAsk = false
  backup: { readonly path: string; readonly file: StackFile } | undefined
  /** The replica that had the data at the last check. */
  main: Running | undefined
  readonly told: string[] = []
  #count = 0
  #startsSeen = 0
  #hadReplicas = false

  constructor(hosts: Hosts, stack: string, image: 'busybox' | 'postgres') {
    this.hosts = hosts
    this.stack = stack
    this.volume = `${stack}_data`
    this.#image = image
    mkdirSync(this.#logFolder, { recursive: true })
  }

  get service(): string {
    return `${this.stack}_${this.file.service}`
  }

  /** The ledgers with every row, those in volumes first. */
  get complete(): readonly Ledger[] {
    const all = this.hosts.ledgers().filter(({ rows }) => this.rows.length > 0 && this.#hasAll(rows))
    const rank = ({ volume }: Ledger): number => (volume === this.volume ? 0 : volume === '' ? 2 : 1)
    return all.sort((a, b) => rank(a) - rank(b))
  }

  /** @returns what the command said, if it refused */
  async deploy(change: Partial<StackFile>, prune = true): Promise<string | undefined> {
    const file = { ...this.file, isDeployed: true, ...change }
    // Each start notes the last row that it found, so that a short run on the wrong data shows too.
    const note = 'echo "$$SLOT $$(tail -n 1 /data/ledger)" >>/log/starts'
    const service = {
      image: this.#image,
      init: this.#image === 'busybox',
      command: ['sh', '-c', `${note}; exec ${this.#image === 'busybox' ? 'sleep 3000' : '/entrypoint'}`],
      environment: { SLOT: '{{.Task.Slot}}' },
      volumes: ['data:/data', `${this.#logFolder}:/log`],
      network_mode: 'none',
      deploy: {
        replicas: file.replicas,
        restart_policy: { delay: '2s' },
        placement: { constraints: ['node.role==worker'] },
        labels: { 'shoal.volume.copies': '1', 'shoal.volume.every': '5s' },
      },
    }
    const refusal = await this.deployFile(
      this.stack,
      { services: { [file.service]: service }, volumes: { data: {} } },
      prune,
    )
    if (refusal === undefined) this.file = file
    return refusal
  }

  async deployFile(stack: string, file: object, prune = true): Promise<string | undefined> {
    const args = ['stack', 'deploy', '-d', '--resolve-image', 'never', ...(prune ? ['--prune'] : []), '-c', '-', stack]
    const { status, stderr } = await this.hosts.shoal(args, JSON.stringify(file))
    return status === 0 ? undefined : stderr
  }

  /** Waits until the cluster has answered, checks the rule, and writes a row. @throws Violation */
  async check(): Promise<void> {
    let outcome = await this.#settle()
    for (let asked = 0; typeof outcome === 'string'; asked++) {
      this.told.push(outcome)
      if (asked > 2) throw new Violation(`no command ends the wait: ${outcome}`)
      if (!(await this.#answer(outcome))) break
      outcome = await this.#settle()
    }
    this.#checkStarts()
    await this.#checkDisks()
    this.main = undefined
    if (typeof outcome !== 'string' && outcome.length > 0) await this.#checkAndWrite(outcome)
  }

  /** The tasks of a service that run, once all that are wanted do and all others have stopped. */
  async runningTasks(service: string, replicas: number): Promise<readonly Running[] | { readonly waits: string }> {
    const { hosts } = this
    const nodes = (await hosts.nodes()).filter(({ Status }) => Status?.State === 'ready')
    const hostOf = ({ NodeID }: Task): number =>
      Number(nodes.find(({ ID }) => ID === NodeID)?.Description?.Hostname?.[1])
    const filters = JSON.stringify({ service: [service], 'desired-state': ['running', 'ready'] })
    const tasks = replicas === 0 ? [] : await hosts.api().get('/tasks', { filters })
    const waiting = tasks.filter(task => task.Status?.State !== 'running' || !hosts.running.includes(hostOf(task)))
    // Scaling down keeps the last healthy task while all remaining replicas wait.
    const isOneKept = waiting.length === replicas && tasks.length === replicas + 1
    if (!isOneKept) assert.equal(tasks.length, replicas)
    const reasons = waiting.map(({ Status }) => (Status?.State === 'pending' ? (Status.Err ?? '') : ''))
    assert(
      reasons.every(reason => /volume/.test(reason) && !/is being|not known yet/.test(reason)),
      reasons.join(),
    )
    if (reasons[0] !== undefined) return { waits: reasons[0] }
    return tasks.map(task => ({
      host: hostOf(task),
      container: task.Status?.ContainerStatus?.ContainerID ?? '',
      slot: task.Slot ?? 0,
    }))
  }

  async #settle(): Promise<readonly Running[] | string> {
    const replicas = this.file.isDeployed ? this.file.replicas : 0
    let waits = { text: '', sinceMs: 0 }
    return eventually(`${this.service} runs, or says why not`, WAIT_MS, async () => {
      const { Volumes } = await this.hosts.api().get('/shoal/volumes')
      assert(Volumes.every(({ Move }) => Move === undefined))
      const tasks = await this.runningTasks(this.service, replicas)
      if ('waits' in tasks) {
        if (tasks.waits !== waits.text) waits = { text: tasks.waits, sinceMs: performance.now() }
        assert(this.mayAsk || this.hosts.off !== undefined, tasks.waits)
        return performance.now() - waits.sinceMs > SETTLED_MS ? tasks.waits : undefined
      }
      waits = { text: '', sinceMs: 0 }
      const filters = JSON.stringify({ volume: [this.volume], label: [`com.docker.stack.namespace=${this.stack}`] })
      const lists = this.hosts.running.map(host => this.hosts.api(host).get('/containers/json', { filters }))
      const ids = (await Promise.all(lists)).flat().map(({ Id }) => Id)
      assert.deepEqual(ids.sort(), tasks.map(({ container }) => container).sort())
      return tasks
    }).catch((error: unknown) => {
      throw waits.text === '' ? error : new Violation(`the service waits, though its data is there: ${waits.text}`)
    })
  }

  /** Runs the command that an operator would choose, who knows where the data is. @returns false to go on waiting */
  async #answer(question: string): Promise<boolean> {
    const { hosts, volume } = this
    if (hosts.off !== undefined) return false
    if (!/`shoal volume (use|move) /.test(question)) throw new Violation(`the wait names no command: ${question}`)
    // A further replica's own data is of no value.
    if (this.file.replicas > 1) return (await this.deploy({ replicas: 1 })) === undefined
    const [best] = this.complete
    if (best === undefined && this.rows.length > 0) throw new Violation('the data is gone')
    const node = await hosts.idOf(best?.host ?? hosts.running[0] ?? 0)
    const command =
      best?.volume === ''
        ? ['move', volume, '--from-copy', '--force', ...(/--from h\d/.exec(question)?.[0].split(' ') ?? [])]
        : ['use', volume, '--node', node, '--force', ...(best === undefined ? ['--empty'] : ['--source', best.volume])]
    const { stdout, stderr } = await hosts.shoal(['volume', ...command])
    this.told.push(`shoal volume ${command.join(' ')}: ${stdout}${stderr}`.trim())
    return true
  }

  #checkStarts(): void {
    const starts = readLines(join(this.#logFolder, 'starts'))
    const mayBeFurther = this.file.replicas > 1 || this.#hadReplicas
    for (const line of starts.slice(this.#startsSeen)) {
      const [slot, last] = line.split(' ')
      if (last !== (this.rows.at(-1) ?? '') && !(mayBeFurther && Number(slot) !== this.main?.slot))
        throw new Violation(`replica ${slot} started on ${last ? `data up to row ${last}` : 'an empty volume'}`)
    }
    this.#startsSeen = starts.length
    this.#hadReplicas = this.file.replicas > 1
  }

  async #checkDisks(): Promise<void> {
    // A look at the disks is no snapshot: it may miss a folder that is being renamed.
    await eventually('the data is on a disk', 5_000, async () => {
      const rows = this.hosts.ledgers().flatMap(ledger => ledger.rows)
      const isKept = this.removedRows.every(row => rows.includes(row))
      return (isKept && (this.rows.length === 0 || this.complete.length > 0)) || undefined
    }).catch(() => {
      throw new Violation('data was deleted that nobody had named, or without being set aside')
    })
  }

  async #checkAndWrite(tasks: readonly Running[]): Promise<void> {
    const { lab } = this.hosts
    const exec = (task: Running, script: string) => lab.ok(task.host, 'exec', task.container, 'sh', '-c', script)
    for (const task of tasks.toSorted((a, b) => b.slot - a.slot)) {
      const rows = (await exec(task, 'touch /data/ledger; cat /data/ledger')).split('\n').filter(row => row !== '')
      if (rows.join() === this.rows.join()) this.main = task
    }
    const { main } = this
    if (main === undefined) throw new Violation('the service runs, and no replica has the data')
    const row = String(++this.#count)
    if (this.#image === 'postgres') {
      const sql = (text: string): Promise<string> => exec(main, `psql -XqAt -h /tmp -U postgres -c '${text}'`)
      const found = await eventually('the database answers', WAIT_MS, () => sql('select n from writes order by n'))
      const numbers = this.rows.map(each => each.split('-').at(-1)).join('\n')
      if (found !== numbers) throw new Violation(`PostgreSQL has the rows ${found.split('\n').join()}`)
      await sql(`insert into writes values (${row})`)
    }
    await exec(main, `echo ${this.stack}-${row} >>/data/ledger`)
    this.rows.push(`${this.stack}-${row}`)
  }

  #hasAll(rows: readonly string[]): boolean {
    return this.rows.every(row => rows.includes(row))
  }

  get #logFolder(): string {
    return join(this.hosts.lab.folder, 'log', this.stack)
  }
}
