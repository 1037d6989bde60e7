/** One project on one platform: takes the steps of its life, and records what is seen after each. */
import { appendFileSync, existsSync, mkdirSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { debuglog } from 'node:util'
import type { Output } from '../lab.ts'
import { differencesAt, keyOf, type Difference, type Moment } from './judge.ts'
import { Observer, type Facts, type ServiceFacts } from './observe.ts'
import type { Platform } from './platform.ts'
import {
  canCall,
  dependentsOf,
  habitsOf,
  hasHealthCheck,
  pathIn,
  serversOf,
  type Project,
  type Step,
} from './project.ts'
import { applicationOf, imageOf, kindOf, needsOf, saveStandIns, type Edition } from './stand-ins.ts'

const POLL_MS = 1000
const POLL_MS_MAX = 4000
/** A replica that hangs at its start is replaced after about a minute, and slow ones may start one after another. */
const SETTLE_MS = { disturbed: 180_000, settled: 60_000 }
/** Names and ports follow a container's start by a moment. */
const LOOKS_MAX = 4
const AWAY_MS = 4000
const AWAY_MS_MAX = 20_000
const debug = debuglog('lives')

export class Life {
  readonly project: Project
  readonly moments: Moment[] = []
  /** Each fact at the first moment when it was wrong. */
  readonly differences = new Map<string, Difference>()
  /** Whether it has gone another way than under Compose, so that further steps would tell nothing. */
  hasEnded = false
  /** Shortens the wait for the expected states. */
  waitMsMax = Infinity
  readonly #platform: Platform
  readonly #observer: Observer
  readonly #underCompose: readonly Moment[] | undefined
  #steps: readonly Step[] = []
  #edition: Edition = { variable: 0, code: 0, image: 0 }
  #before: Facts = {}

  /** @param underCompose the same life there; undefined if this is it */
  constructor(platform: Platform, project: Project, underCompose?: readonly Moment[]) {
    this.project = project
    this.#platform = platform
    this.#observer = new Observer(platform, project)
    this.#underCompose = underCompose
  }

  async begin(): Promise<void> {
    await this.#deploy({}, true)
  }

  /** For an upgrade or a reboot, call it when that has happened. */
  async take(step: Step): Promise<void> {
    if (this.#underCompose !== undefined && this.moments.length >= this.#underCompose.length) this.hasEnded = true
    if (this.hasEnded) return
    this.#steps = [...this.#steps, step]
    const { model } = this.project
    const { variable, code, image } = this.#edition
    const application = applicationOf(model) ?? ''
    switch (step) {
      case 'unchanged':
      case 'upgrade':
        return this.#deploy({})
      case 'variable':
        this.#editEnvFiles()
        return this.#deploy({ variable: variable + 1 })
      case 'file':
        this.#editMounts()
        return this.#deploy({})
      case 'code':
        return this.#deploy({ code: code + 1 }, true)
      case 'image':
        return this.#deploy({ image: image + 1 })
      case 'broken':
        return this.#break(application)
      case 'down':
        await this.#platform.down(this.project)
        return this.#deploy({})
      case 'crash':
      case 'hang':
        await this.#observer.tell([application], step)
        return this.#recover()
      case 'away':
        await this.#observer.tell(needsOf(model, application).slice(0, 1), 'hang')
        await this.#observer.tell([application], 'crash')
        await this.#stayAway(application)
        await this.#observer.tell(needsOf(model, application).slice(0, 1), 'resume')
        return this.#recover()
      case 'reboot':
        return this.#recover()
    }
  }

  async #deploy(change: Partial<Edition>, hasNewCode = false): Promise<void> {
    const result = await this.#up(change, hasNewCode)
    await this.#record('settled', result)
  }

  async #up(change: Partial<Edition>, hasNewCode = false): Promise<Output> {
    const { project } = this
    this.#edition = { ...this.#edition, ...change }
    for (const image of Object.keys(project.model.services).flatMap(
      name => imageOf(project, name, this.#edition) ?? [],
    ))
      await this.#platform.provide(image)
    saveStandIns(project, this.#platform.rootOf(project), this.#edition)
    return this.#platform.up(project, hasNewCode)
  }

  /** Deploys a version whose migration, or else whose application, exits at once, and then the good one again. */
  async #break(application: string): Promise<void> {
    const { model } = this.project
    const isAwaited = (name: string): boolean => dependentsOf(model, name, 'service_completed_successfully').length > 0
    await this.#record(
      'disturbed',
      await this.#up({ broken: Object.keys(model.services).find(isAwaited) ?? application }),
    )
    if (!this.hasEnded) await this.#deploy({ broken: undefined })
  }

  /** An application that hangs without its dependency gets the time to restart, and to do so. */
  async #stayAway(application: string): Promise<void> {
    const mayHang = habitsOf(this.project.model, application).includes('hangs-alone')
    const hangs = async (): Promise<boolean> =>
      (await this.#observer.glance())[application]?.['state']?.includes('hangs') === true
    await sleep(AWAY_MS)
    for (let waited = AWAY_MS; mayHang && waited < AWAY_MS_MAX && !(await hangs()); waited += POLL_MS)
      await sleep(POLL_MS)
  }

  /** Records what heals by itself, and then does what a user would. */
  async #recover(): Promise<void> {
    const facts = await this.#record('disturbed')
    if (this.hasEnded) return
    const { model } = this.project
    const servers = serversOf(model)
    const isWhole = servers.every(name => /^(serves|hangs)/.test(facts[name]?.['state'] ?? ''))
    await this.#resumeHanging(await this.#observer.glance())
    // Under Compose, a sidecar stays in the network of its owner's dead container.
    const sidecars = servers.filter(
      name => this.#isCompose && model.services[name]?.network_mode?.startsWith('service:'),
    )
    await this.#observer.tell(sidecars, 'crash')
    await this.#record('settled', isWhole && sidecars.length === 0 ? undefined : await this.#up({}), true)
  }

  /** @returns whether any service was hanging */
  async #resumeHanging(facts: Facts): Promise<boolean> {
    const hanging = Object.keys(facts).filter(name => facts[name]?.['state']?.includes('hangs'))
    if (hanging.length > 0) await this.#observer.tell(hanging, 'resume')
    return hanging.length > 0
  }

  get #isCompose(): boolean {
    return this.#underCompose === undefined
  }

  async #record(phase: Moment['phase'], result?: Output, isRepair = false): Promise<Facts> {
    const first = await this.#observer.glance()
    const outcome = result === undefined ? 'is up' : this.#outcomeOf(result, first)
    const momentOf = (facts: Facts): Moment => ({
      steps: this.#steps,
      phase,
      facts: { ...facts, '': { outcome } },
      output: result?.stdout ?? this.moments.at(-1)?.output ?? '',
    })
    const hasFailed = phase === 'settled' && outcome === 'failed'
    const isOver = hasFailed || (this.#isCompose && phase === 'disturbed' && result !== undefined)
    const states = isOver ? this.#statesIn(first) : await this.#settle(first, momentOf)
    let moment = momentOf(states)
    const isAstray = this.#judge(moment).some(({ subject }) => subject === 'state')
    if (phase === 'settled' && !hasFailed && !isAstray) moment = await this.#look(momentOf, isRepair)
    // After a failure, the other facts only follow from it.
    const found = this.#judge(moment).filter(
      ({ subject }) => subject === 'outcome' || (!hasFailed && (subject === 'state' || !isAstray)),
    )
    for (const each of found) this.differences.set(keyOf(each), this.differences.get(keyOf(each)) ?? each)
    this.hasEnded = hasFailed || isAstray
    this.moments.push(moment)
    const where = this.#platform.rootOf(this.project)
    debug('%d s: %s: %s, %s: %s', Math.round(process.uptime()), where, this.#steps.at(-1) ?? 'up', phase, outcome)
    if (phase === 'settled') this.#before = moment.facts
    return moment.facts
  }

  /** Waits until no service is on its way: under Compose by their states, under Shoal until they are the expected. */
  async #settle(first: Facts, momentOf: (facts: Facts) => Moment): Promise<Facts> {
    const began = performance.now()
    for (let facts = first; ; facts = await this.#observer.glance()) {
      const states = this.#statesIn(facts)
      const { phase } = momentOf(states)
      // After a repair, a service can still begin to hang for lack of one that was hanging.
      if (this.#isCompose && phase === 'settled' && (await this.#resumeHanging(facts))) continue
      const isSettled = this.#isCompose
        ? !Object.values(states).some(({ state }) => state?.includes('starts'))
        : !this.#judge(momentOf(states)).some(({ subject }) => subject === 'state')
      const waited = performance.now() - began
      if (isSettled || waited > Math.min(SETTLE_MS[phase], this.waitMsMax)) return states
      await sleep(Math.min(POLL_MS + waited / 4, POLL_MS_MAX))
    }
  }

  /** Under Compose, a service that restarts for lack of a dependency would never settle. */
  #statesIn(facts: Facts): Facts {
    const isGone = (name: string): boolean =>
      /stopped|hangs/.test(facts[name]?.['state'] ?? '') || lacksDependency(name)
    const lacksDependency = (name: string): boolean =>
      /starts|hangs/.test(facts[name]?.['state'] ?? '') && needsOf(this.project.model, name).some(isGone)
    const stateOf = (name: string): string =>
      this.#isCompose && lacksDependency(name) ? 'lacks a dependency' : (facts[name]?.['state'] ?? '')
    return Object.fromEntries(Object.keys(facts).map(name => [name, { state: stateOf(name) }]))
  }

  async #look(momentOf: (facts: Facts) => Moment, isRepair: boolean): Promise<Moment> {
    for (let looks = 1; ; looks++) {
      const facts = await this.#observer.look(this.#steps.length)
      const moment = momentOf(isRepair ? facts : this.#withStarts(facts))
      const isDoubtful = this.#isCompose
        ? this.#lacksAnswers(facts)
        : this.#judge(moment).some(each => !this.differences.has(keyOf(each)))
      if (!isDoubtful || looks === LOOKS_MAX) return moment
      await sleep(POLL_MS)
    }
  }

  #lacksAnswers(facts: Facts): boolean {
    const { model } = this.project
    const servers = serversOf(model)
    return servers.some(
      caller =>
        facts[caller]?.['@started'] === undefined ||
        servers.some(server => canCall(model, caller, server) && facts[caller]?.[`answer of ${server}`] !== server),
    )
  }

  /** Adds whether an unchanged `up` restarted a service, and whether one started before what it waits for. */
  #withStarts(facts: Facts): Facts {
    const earliest = (name: string, stamp: string): number => Number.parseFloat(facts[name]?.[stamp] ?? '')
    const isUnchanged = ['unchanged', 'upgrade'].includes(this.#steps.at(-1) ?? '')
    const startsOf = (name: string): ServiceFacts => {
      if (isUnchanged) return { restarted: this.#isRestarted(facts, name) ? 'yes' : 'no' }
      const awaited = Object.entries(this.project.model.services[name]?.depends_on ?? {})
      const missed = awaited.filter(
        ([other, { condition }]) =>
          condition !== 'service_started' &&
          this.#isRestarted(facts, name) &&
          earliest(name, '@started') < earliest(other, '@ready'),
      )
      const wordOf = (condition: string): string => (condition === 'service_healthy' ? 'healthy' : 'completed')
      return Object.fromEntries(
        missed.map(([other, { condition }]) => [`start after ${wordOf(condition)} ${other}`, 'no']),
      )
    }
    return Object.fromEntries(Object.keys(facts).map(name => [name, { ...facts[name], ...startsOf(name) }]))
  }

  #isRestarted(facts: Facts, name: string): boolean {
    return facts[name]?.['@started'] !== this.#before[name]?.['@started']
  }

  /** "is up" or "failed", if the exit status and Shoal's last line agree with each other and with the containers. */
  #outcomeOf({ status, stdout }: Output, facts: Facts): string {
    if (this.#isCompose) return status === 0 ? 'is up' : 'failed'
    const { name, model } = this.project
    const said = stdout.split('\n').findLast(line => line.startsWith(`${name} is `)) ?? ''
    const saysUp = /^\S+ is up( to date)?( \(|$|:|\.)/.test(said)
    if (status !== 0) return saysUp ? `status ${status}, but "${said}"` : 'failed'
    if (!saysUp) return `status 0, but "${said}"`
    const servers = serversOf(model)
    const unready = servers.find(server => {
      const service = model.services[server] ?? {}
      const isWatched = hasHealthCheck(service) || service.ports?.some(({ protocol }) => protocol === 'tcp') === true
      return isWatched && !facts[server]?.['state']?.includes('serves')
    })
    if (unready !== undefined) return `"${said}", but ${unready} does not serve`
    const isEdit = this.moments.at(-1)?.phase === 'settled' && said.includes('up to date')
    const restarted = servers.find(server => isEdit && this.#isRestarted(facts, server))
    return restarted === undefined ? 'is up' : `"${said}", but ${restarted} was restarted`
  }

  #judge(moment: Moment): readonly Difference[] {
    const theirs = this.#underCompose?.[this.moments.length]?.facts
    return theirs ? differencesAt(this.project, this.#platform.hosts.length, moment, theirs, this.#before) : []
  }

  #editEnvFiles(): void {
    const folder = join(this.#platform.rootOf(this.project), this.project.folder)
    for (const entry of readdirSync(folder, { withFileTypes: true }))
      if (entry.isFile() && entry.name.endsWith('.env'))
        appendFileSync(join(folder, entry.name), `\nSTAND_IN_EDIT=${this.#steps.length}\n`)
  }

  /** Edits each mounted file, builds each site anew, and adds a file to each other folder that has some. */
  #editMounts(): void {
    const { project } = this
    const edit = `edit-${this.#steps.length}`
    const mounts = Object.values(project.model.services).flatMap(({ volumes = [] }) => volumes)
    const sources = mounts.filter(mount => kindOf(project, mount) === 'shipped').map(({ source = '' }) => source)
    for (const source of new Set(sources)) {
      const path = join(this.#platform.rootOf(project), pathIn(project, source) ?? '')
      if (statSync(source).isFile()) {
        if (statSync(source).size > 0) appendFileSync(path, `\n# ${edit}\n`)
      } else if (existsSync(join(source, 'index.html'))) {
        rmSync(join(path, 'assets'), { recursive: true, force: true })
        mkdirSync(join(path, 'assets'))
        writeFileSync(join(path, `assets/${edit}.js`), edit)
        writeFileSync(join(path, 'index.html'), edit)
      } else if (readdirSync(source).some(name => !name.startsWith('.')))
        writeFileSync(join(path, `${edit}.conf`), edit)
    }
  }
}
