/**
 * Generated projects and sequences, under Compose on dockerd and under `shoal up` on three nodes. The two must show the
 * same, but for the differences that docs/reference/stack-files.md lists. SEED=… is the first seed, SEQUENCES=… their
 * number.
 */
import assert from 'node:assert/strict'
import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { after, before, describe, test } from 'node:test'
import { installPlugins } from '../../../support/current-clients.ts'
import { CURRENT_DOCKER } from '../../../support/current-docker.ts'
import { dispose } from '../../../support/dispose.ts'
import { Lab, run, type Output } from '../../../support/lab.ts'
import { Peer } from '../../../support/peer.ts'
import { eventually } from '../../../support/until.ts'
import { GeneratedProject, STORAGES, type Edition, type Step } from './up/generated-project.ts'

const SEED = Number(process.env['SEED'] ?? 1)
const SEQUENCES = Number(process.env['SEQUENCES'] ?? STORAGES.length)
const AT_ONCE = 3
const WAIT_MS = 180_000

let lab: Lab
let peer: Peer
before(async () => {
  ;[lab, peer] = await Promise.all([Lab.up('shoalasc', 3), Peer.up('peerasc')])
  await lab.form(3, 1)
  installPlugins(join(peer.folder, 'config'))
})
after(async () => {
  await dispose(lab, peer)
})

/** One project in a folder of its own, under one of the two programs. */
class Side {
  /** Whether it is Shoal. */
  readonly isCluster: boolean
  readonly #project: GeneratedProject
  readonly #folder: string
  #linesRead = 0

  constructor(project: GeneratedProject, isCluster: boolean) {
    this.isCluster = isCluster
    this.#project = project
    this.#folder = join((isCluster ? lab : peer).folder, 'projects', project.name)
    this.#write(project.data)
  }

  save(edition: Edition): void {
    this.#write(this.#project.files(edition, `${this.#folder}-host`))
  }

  async compose(...args: readonly string[]): Promise<Output> {
    const command = this.isCluster ? [resolve('deploy/bin/shoal'), 'compose'] : [CURRENT_DOCKER.docker, 'compose']
    const env = {
      DOCKER_HOST: `unix://${this.isCluster ? lab.socket(1) : peer.socket()}`,
      DOCKER_CONFIG: join(peer.folder, 'config'),
    }
    return run('sh', ['-c', 'cd "$0" && exec "$@" </dev/null', this.#folder, ...command, ...args], {
      env,
      timeoutMs: WAIT_MS,
    })
  }

  async up(): Promise<Output> {
    if (this.isCluster) return this.compose('up', '--build', '--quiet')
    // With `up --build`, Compose leaves a service on the old image that spells the name of a built one differently.
    const built = await this.compose('build')
    return built.status === 0 ? this.compose('up', '--detach') : built
  }

  async sh(service: string, script: string): Promise<string> {
    return eventually(
      `${service} runs: ${script}`,
      WAIT_MS,
      async () => {
        const { status, stdout, stderr } = await this.compose('exec', '-T', service, 'sh', '-c', script)
        assert.equal(status, 0, stderr)
        return stdout
      },
      500,
    )
  }

  /** What the worker gets from each server under its name, and the rows of the database. */
  async observe(): Promise<readonly string[]> {
    const ask = this.#project.servers.map(name => `timeout 2 wget -q -O - http://${name}/`).join(' && ')
    return [await this.sh('worker', ask), await this.sh('db', 'touch /data/rows; cat /data/rows')]
  }

  /** The journal's lines since the last call, as "begin,migrate,v1,hello1". */
  async news(until = ''): Promise<readonly string[]> {
    const wait = until === '' ? '' : `tail -n +${this.#linesRead + 1} /journal/lines | grep -q '${until}' && `
    const lines = (await this.sh('journal', `${wait}cat /journal/lines`)).split('\n').filter(line => line !== '')
    const fresh = lines.slice(this.#linesRead)
    this.#linesRead = lines.length
    return fresh
  }

  #write(files: Readonly<Record<string, string>>): void {
    for (const [name, text] of Object.entries(files)) {
      mkdirSync(dirname(join(this.#folder, name)), { recursive: true })
      writeFileSync(join(this.#folder, name), text)
    }
  }
}

class Sequence {
  readonly #project: GeneratedProject
  readonly #sides: readonly [compose: Side, shoal: Side]
  #edition: Edition = { version: 1, greeting: 1, failing: '' }
  #rows = 0

  constructor(project: GeneratedProject) {
    this.#project = project
    this.#sides = [new Side(project, false), new Side(project, true)]
  }

  async play(): Promise<void> {
    await this.#deploy({})
    for (const step of this.#project.steps) {
      await this.#both(side => side.sh('db', `echo row${this.#rows} >>/data/rows`))
      this.#rows++
      await this.#take(step)
    }
  }

  async end(): Promise<void> {
    for (const { status, stderr } of await this.#both(side => side.compose('down', '-v')))
      assert.equal(status, 0, stderr)
  }

  async #take(step: Step): Promise<void> {
    const { version, greeting } = this.#edition
    switch (step) {
      case 'edit-code':
        return this.#deploy({ version: version + 1 })
      case 'edit-variable':
        return this.#deploy({ greeting: greeting + 1 })
      case 'nothing':
        return this.#deploy(undefined)
      case 'crash':
        await this.#both(side => side.compose('exec', '-T', 'db', 'killall', '-9', 'httpd'))
        await this.#both(side => side.news('^start,db,'))
        return this.#compare()
      case 'failing-job':
        await this.#fail({ version: version + 1, failing: this.#project.jobs.at(version % this.#project.jobs.length) })
        return this.#deploy({ version: version + 2, failing: '' })
      case 'down':
        await this.#both(side => side.compose('down'))
        return this.#deploy({}, { isAfterDown: true })
    }
  }

  /** @param change undefined: the folder is deployed again as it is */
  async #deploy(change: Partial<Edition> | undefined, { isAfterDown = false } = {}): Promise<void> {
    for (const { status, stdout, stderr } of await this.#up(change)) assert.equal(status, 0, stdout + stderr)
    // A difference: the data of a volume without a name outlasts `down`.
    if (isAfterDown && ['image', 'anonymous'].includes(this.#project.storage)) {
      assert.match(await this.#sides[1].sh('db', 'cat /data/rows; : >/data/rows'), new RegExp(`row${this.#rows - 1}`))
    }
    await this.#compare()
    // A difference: Compose runs jobs at each `up`.
    const runsJobs = (side: Side): boolean => change !== undefined || !side.isCluster
    const [compose = [], shoal = []] = await this.#both(side =>
      side.news(this.#project.hasSeed && runsJobs(side) ? '^end,seed,' : ''),
    )
    if (change === undefined) return assert.deepEqual(shoal, [])
    assert.deepEqual(this.#runsIn(shoal), this.#runsIn(compose))
  }

  async #fail(change: Partial<Edition>): Promise<void> {
    const [answers] = await this.#sides[1].observe()
    for (const { status, stdout, stderr } of await this.#up(change)) assert.equal(status, 1, stdout + stderr)
    const [compose = [], shoal = []] = await this.#both(side => side.news())
    // The seed waits for no job, so either program may give up before or after it.
    assert.deepEqual(this.#runsIn(shoal).ordered, this.#runsIn(compose).ordered)
    assert.deepEqual(
      shoal.filter(line => line.includes(',seed,') && !line.includes(`,v${change.version},`)),
      [],
    )
    // A difference: the old version still serves.
    assert.equal((await this.#sides[1].observe())[0], answers)
  }

  async #up(change: Partial<Edition> | undefined): Promise<readonly Output[]> {
    this.#edition = { ...this.#edition, ...change }
    return this.#both(async side => {
      side.save(this.#edition)
      return side.up()
    })
  }

  /** Compose returns before its containers answer, and both are asked until the worker has heard all. */
  async #compare(): Promise<void> {
    const [compose, shoal] = await this.#both(side => side.observe())
    assert.deepEqual(shoal, compose)
  }

  /** The runs of the jobs in their order, and after them the starts of the services that wait for them. */
  #runsIn(lines: readonly string[]): { readonly ordered: readonly string[]; readonly seeds: readonly string[] } {
    const { jobs, web } = this.#project
    const of = (names: readonly string[]): readonly string[] =>
      lines.filter(line => names.includes(line.split(',')[1] ?? ''))
    const ordered = of([...jobs, web, 'worker'])
    // Both servers start at about the same time.
    const lastRun = ordered.findLastIndex(line => !line.startsWith('start,'))
    return { ordered: [...ordered.slice(0, lastRun + 1), ...ordered.slice(lastRun + 1).sort()], seeds: of(['seed']) }
  }

  async #both<T>(work: (side: Side) => Promise<T>): Promise<readonly T[]> {
    return Promise.all(this.#sides.map(work))
  }
}

describe('shoal up does what Compose does', { concurrency: AT_ONCE }, () => {
  for (let seed = SEED; seed < SEED + SEQUENCES; seed++) {
    const project = new GeneratedProject(seed)
    test(`seed ${seed}: ${project.storage}, ${project.steps.join(', ')}`, async () => {
      const sequence = new Sequence(project)
      try {
        await sequence.play()
      } finally {
        await sequence.end()
      }
    })
  }
})
