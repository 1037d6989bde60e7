/** Runs one start on a host as its user would, and sees how it ends. */
import assert from 'node:assert/strict'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { eventually } from '../until.ts'
import type { Host, Site } from './host.ts'
import type { Outcome } from './outcomes.ts'
import type { Service, Start } from './starts.ts'

/** How long a start is watched. */
export const WATCH_SECONDS = 170
const POLL_MS = 2000
/** A worker serves if it still runs this long after `up`. */
const WORKER_SECONDS = 15
/** Until a crashed container is no longer listed as running. */
const CRASH_MS = 5000
const LABEL = 'starts.version'

type Version = 'old' | 'new'

export interface Result {
  readonly outcome: Outcome
  readonly seconds: number
  /** What `up` has printed, unless it has succeeded. */
  readonly complaint: string | undefined
}

interface Ended {
  /** `waiting`: the deployment is undecided, whether or not `up` still waits for it. */
  readonly state: 'succeeded' | 'failed' | 'waiting'
  readonly seconds: number
  readonly said: string
}

const IF_SERVING = { succeeded: 'serves', waiting: 'waits, serves', failed: 'fails, serves' } as const

export class Trial {
  readonly #host: Host
  readonly #start: Start
  readonly #isRouted: boolean
  readonly #site: Site
  #beganMs = performance.now()
  /** The first container of the new version that was seen running. */
  #first: string | undefined

  /** @param port one that no other trial publishes */
  constructor(host: Host, start: Start, port: number) {
    this.#host = host
    this.#start = start
    this.#isRouted = start.address === 'route' && host.isShoal
    this.#site = { port: this.#isRouted ? 80 : port, hostName: `${start.name}.example.test` }
  }

  /** Deploys the version that is to be updated, or to crash. */
  async prepare(): Promise<void> {
    const { occasion, name } = this.#start
    if (occasion === 'first deployment') return
    const version = occasion === 'update' ? 'old' : 'new'
    const { state, said } = await this.#up(version)
    assert.equal(state, 'succeeded', said)
    await eventually(`${name} serves at first`, 60_000, async () => (await this.#serves(version)) || undefined)
  }

  async run(): Promise<Result> {
    const { occasion, hasVisitors } = this.#start
    if (occasion === 'crash') return this.#crash()
    using _visitors = hasVisitors ? this.#host.visit(this.#site) : undefined
    this.#beganMs = performance.now()
    return await this.#watch(this.#deploy())
  }

  get #seconds(): number {
    return Math.round((performance.now() - this.#beganMs) / 1000)
  }

  async #crash(): Promise<Result> {
    const [id = ''] = await this.#running('new')
    this.#beganMs = performance.now()
    // The status says nothing, since the command may end with its container.
    await this.#host.docker('exec', id, 'sh', '-c', this.#start.fault ?? 'killall -9 httpd')
    for (await sleep(CRASH_MS); this.#seconds < WATCH_SECONDS; await sleep(POLL_MS)) {
      if (await this.#isInterrupted()) return { outcome: 'interrupted', seconds: this.#seconds, complaint: undefined }
      if (await this.#serves('new')) return { outcome: 'serves', seconds: this.#seconds, complaint: undefined }
    }
    return { outcome: 'stays down', seconds: WATCH_SECONDS, complaint: undefined }
  }

  async #deploy(): Promise<Ended> {
    const { name, isRolledBackByHand } = this.#start
    if (!isRolledBackByHand || !this.#host.isShoal) return this.#up('new')
    const ended = await this.#up('new', '--no-rollback')
    if (ended.state === 'failed') await this.#host.command(['service', 'rollback', '--last-good', `${name}_app`])
    return ended
  }

  /** Sends no request while `up` runs, since that would be a visitor. */
  async #watch(deploying: Promise<Ended>): Promise<Result> {
    let interruptedAt: number | undefined
    const look = async (): Promise<void> => {
      interruptedAt ??= (await this.#isInterrupted()) ? this.#seconds : undefined
    }
    while ((await Promise.race([deploying, sleep(POLL_MS)])) === undefined) await look()
    const { state, seconds, said } = await deploying
    const result = (outcome: Outcome, at: number): Result => ({
      outcome,
      seconds: at,
      complaint: state === 'succeeded' ? undefined : said,
    })
    const isWorker = this.#start.address === 'none'
    if (isWorker) await sleep(WORKER_SECONDS * 1000)
    do {
      await look()
      const at = isWorker ? seconds : this.#seconds
      if (interruptedAt !== undefined) return result('interrupted', interruptedAt)
      if (await this.#serves('new')) return result(IF_SERVING[state], at)
      if (await this.#isRolledBack(state)) return result('rolled back', at)
      await sleep(POLL_MS)
    } while (this.#seconds < WATCH_SECONDS)
    if (state === 'succeeded') return result('up, but down', seconds)
    if (state === 'failed') return result('fails', seconds)
    return result(seconds >= WATCH_SECONDS || (await this.#isDeploying()) ? 'waits' : 'fails', WATCH_SECONDS)
  }

  /** The old version also serves beside a new one that is still starting. */
  async #isRolledBack(state: Ended['state']): Promise<boolean> {
    return state !== 'succeeded' && (await this.#serves('old')) && (await this.#running('new')).length === 0
  }

  async #isDeploying(): Promise<boolean> {
    if (!this.#host.isShoal) return false
    const { stdout } = await this.#host.command(['stack', 'history', '--format', '{{.State}}', this.#start.name])
    return stdout.startsWith('running')
  }

  async #up(version: Version, ...flags: readonly string[]): Promise<Ended> {
    const { name } = this.#start
    const folder = join(this.#host.folder, 'projects', name)
    const file = join(folder, 'compose.yaml')
    mkdirSync(folder, { recursive: true })
    writeFileSync(
      file,
      JSON.stringify(this.#project(version)).replaceAll('$', () => '$$'),
    )
    const args = this.#host.isShoal ? ['up', '-f', file, '--yes', ...flags] : ['-f', file, 'up', '-d', '--wait']
    const beganMs = performance.now()
    const { status, stdout, stderr } = await this.#host.command(args, WATCH_SECONDS * 1000)
    const seconds = Math.round((performance.now() - beganMs) / 1000)
    const said = stdout + stderr
    if (status === 0) return { state: 'succeeded', seconds, said }
    const isWaiting = seconds >= WATCH_SECONDS || (await this.#isDeploying())
    return { state: isWaiting ? 'waiting' : 'failed', seconds, said }
  }

  #project(version: Version): object {
    const { name, program, oldProgram = 'exec serve', address, db, timeouts = {} } = this.#start
    const { port, hostName } = this.#site
    const route = { 'shoal.http.host': hostName, 'shoal.http.port': '8000', 'shoal.http.tls': 'off' }
    const deadlines = Object.entries(timeouts).map(([kind, seconds]) => [`shoal.update.${kind}-timeout`, `${seconds}s`])
    const app = {
      ...serviceOf({ ...this.#start, program: version === 'old' ? oldProgram : program }, version),
      ...(address !== 'none' && !this.#isRouted && { ports: [`${port}:8000`] }),
      labels: { [LABEL]: `${name}.${version}` },
      deploy: { labels: { ...(Object.fromEntries(deadlines) as object), ...(this.#isRouted && route) } },
    }
    const services = { app, ...(db && { db: serviceOf(db, db.changes ? version : 'old') }) }
    const volumes = ['data', 'db'].filter(volume => JSON.stringify(services).includes(`"${volume}:/`))
    return { name, services, volumes: Object.fromEntries(volumes.map(volume => [volume, {}])) }
  }

  async #serves(version: Version): Promise<boolean> {
    const { address, status = 200 } = this.#start
    if (address === 'none') return (await this.#running(version)).length > 0
    const answer = await this.#host.get(this.#site)
    return version === 'old' ? answer.startsWith('old ') : answer === `new ${status}`
  }

  async #isInterrupted(): Promise<boolean> {
    if (!this.#start.mustFinish) return false
    const running = await this.#running('new')
    this.#first ??= running[0]
    return this.#first !== undefined && !running.includes(this.#first)
  }

  async #running(version: Version): Promise<readonly string[]> {
    const filters = { label: [`${LABEL}=${this.#start.name}.${version}`], status: ['running'] }
    return (await this.#host.engine.listContainers({ filters })).map(({ Id }) => Id)
  }
}

function serviceOf({ program, image, keys }: Service, version: Version): object {
  return {
    image: `starts/${image ?? 'plain'}`,
    pull_policy: 'never',
    init: true,
    restart: 'always',
    stop_grace_period: '1s',
    environment: { PROGRAM: program, VERSION: version },
    ...keys,
  }
}
