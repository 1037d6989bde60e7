/** Plays episodes on a cluster under load, and checks the guarantees after each. */
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { dispose } from '../../../../support/dispose.ts'
import { underHttpLoad } from '../../../../support/http-load.ts'
import { checkCommand, readStored } from './check-deployments.ts'
import { removeStack } from './check-leftovers.ts'
import { checkRequests } from './check-requests.ts'
import { RowCheck } from './check-rows.ts'
import { HOSTS, untilPasses, type Cluster } from './cluster.ts'
import { give } from './commands.ts'
import { hostFor, inflict, untilBack, watchTakeover, type Outage } from './faults.ts'
import { describeStep, type Journal } from './journal.ts'
import { checkReplicas, untilSettled, untilStatusIsTrue } from './settle.ts'
import { WEB_PORT } from './stack-file.ts'
import type { Episode, Release } from './story.ts'
import { UpdateWatch } from './update-watch.ts'

const LOAD = {
  addresses: HOSTS.map(host => `10.99.0.${host}`),
  perSecond: 8,
  ports: { new: WEB_PORT, kept: WEB_PORT },
}

export class Player implements AsyncDisposable {
  readonly #cluster: Cluster
  readonly #journal: Journal
  readonly #rows: RowCheck
  readonly #updates: UpdateWatch
  #episodes = 0

  constructor(cluster: Cluster, journal: Journal) {
    this.#cluster = cluster
    this.#journal = journal
    this.#rows = new RowCheck(cluster, journal)
    this.#updates = new UpdateWatch(cluster, journal)
  }

  /** Deploys the stack, and waits until both clients are served. */
  async begin(release: Release): Promise<void> {
    const { status, stderr } = await give(this.#cluster, { kind: 'deploy', ...release })
    assert.equal(status, 0, stderr)
    await untilSettled(this.#cluster)
    await this.#rows.untilWritten()
    for (const host of HOSTS) await untilPasses(`h${host} answers`, async () => this.#cluster.lab.fetch(host, WEB_PORT))
  }

  /** Violations go to the journal, followed by the state of the cluster. */
  async play(episode: Episode): Promise<void> {
    const journal = this.#journal
    const known = journal.violations.length
    journal.note(`episode ${++this.#episodes}, ${this.#cluster.upgraded.size} of ${HOSTS.length} hosts upgraded`)
    journal.count(this.#cluster.isUpgraded ? 'episodes after the upgrade' : 'episodes before and during the upgrade')
    this.#updates.isDisturbed = episode.fault !== undefined || episode.commands.some(({ kind }) => kind === 'drain')
    await journal.check('requests', async () => {
      let outage: Outage | undefined
      const report = await underHttpLoad(this.#cluster.lab, LOAD, async () => {
        ;[outage] = await Promise.all([this.#inflict(episode.fault), this.#giveAll(episode.commands)])
        await this.#checkOutcome(outage)
      })
      checkRequests(journal, report, outage)
    })
    if (journal.violations.length > known) journal.note(`the cluster now:\n${await this.#cluster.describe()}`)
  }

  /** Stops the clients, and removes the stack. */
  async end(): Promise<void> {
    await this[Symbol.asyncDispose]()
    this.#journal.note('stack rm')
    await this.#journal.check('convergence', async () => removeStack(this.#cluster))
    await this.#journal.check('status', async () => untilStatusIsTrue(this.#cluster, undefined))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await dispose(this.#updates, this.#rows)
  }

  async #giveAll(commands: Episode['commands']): Promise<void> {
    for (const command of commands) {
      await sleep(command.afterMs)
      await this.#journal.check('deployments', async () => {
        const before = await readStored(this.#cluster)
        this.#journal.note(`command ${describeStep(command)}`)
        const output = await give(this.#cluster, command)
        this.#journal.count(`command ${command.kind}`)
        if ('version' in command) this.#journal.count(`version ${command.version.split('-')[0]}`)
        if (output.status !== 0) {
          this.#journal.count(`command ${command.kind}, refused or unanswered`)
          this.#journal.note(`  ${command.kind} says: ${output.stderr.trim().split('\n').at(-1)}`)
        }
        const after = await readStored(this.#cluster)
        // The rollback of a stack in 0.2.0 can return to a version that never ran.
        if (command.kind === 'rollback-stack' && !this.#cluster.isUpgraded) return
        checkCommand(command, { output, before, after, versionsRun: this.#updates.versionsRun })
      })
    }
  }

  async #inflict(fault: Episode['fault']): Promise<Outage | undefined> {
    if (fault === undefined) return undefined
    const cluster = this.#cluster
    await sleep(fault.afterMs)
    const host = await hostFor(cluster, fault)
    cluster.faulty = host
    this.#rows.writer.host = (host % HOSTS.length) + 1
    this.#journal.note(`fault ${describeStep(fault)} on h${host}`)
    this.#journal.count(`fault ${fault.kind}`)
    const fromMs = Date.now()
    const back = new AbortController()
    const takeover = watchTakeover(cluster, host, back.signal)
    await this.#journal.check('convergence', async () => {
      await inflict(cluster, fault, host)
      await untilBack(cluster, host)
      this.#journal.note(`h${host} is back`)
    })
    const toMs = Date.now()
    back.abort()
    cluster.faulty = undefined
    return { kind: fault.kind, host, fromMs, toMs, takeover: await takeover }
  }

  async #checkOutcome(outage: Outage | undefined): Promise<void> {
    const [cluster, journal] = [this.#cluster, this.#journal]
    await journal.check('convergence', async () => {
      const web = await untilSettled(cluster)
      journal.note('settled')
      // In 0.2.0 the rollback of a stack may bring secret data that never ran.
      if (cluster.isUpgraded) await journal.check('deployments', async () => checkReplicas(cluster, web))
      await journal.check('status', async () => untilStatusIsTrue(cluster, web))
    })
    await journal.check('rows', async () => this.#rows.check(outage))
  }
}
