/** A cluster in simulated time whose managers send alerts to a list. */
import assert from 'node:assert/strict'
import { make } from '../../src/api/codec/codec.ts'
import { ALERTS_RPC } from '../../src/api/generated/methods.ts'
import type { AlertMessage } from '../../src/api/generated/alerts.ts'
import { managerFeatures } from '../../src/features/manager.ts'
import { MemorySwarm } from './memory-swarm.ts'

export interface Sent {
  readonly by: string
  readonly atMs: number
  readonly message: AlertMessage
}

export class AlertSwarm implements AsyncDisposable {
  readonly sent: Sent[] = []
  /** Managers that cannot reach the channel. */
  readonly offline = new Set<string>()
  swarm!: MemorySwarm

  /** @param raftTickMs long ticks make simulated time cheap, and elections slow */
  static async start(managers: number, workers: number, raftTickMs: number): Promise<AlertSwarm> {
    const world = new AlertSwarm()
    world.swarm = await MemorySwarm.start({
      ...{ managers, workers, hasManagerAgents: true },
      managerOptions: by => ({
        raftTickMs,
        features: managerFeatures({
          sendAlert: async (_channel, message) => {
            if (world.offline.has(by)) return { error: 'no route' }
            world.sent.push({ by, atMs: world.swarm.clock.nowMs(), message })
            return undefined
          },
        }),
      }),
    })
    const channel = make('PutChannelRequest', { name: 'ops', kind: 'ntfy', address: 'ntfy://ops' })
    await world.swarm.during(() => world.swarm.local().unary(ALERTS_RPC.putChannel, channel))
    return world
  }

  /** A line for each news. */
  told(kind?: string): readonly string[] {
    return this.sent
      .flatMap(({ message }) => message.news)
      .filter(({ trouble }) => kind === undefined || trouble?.kind === kind)
      .map(({ change, trouble }) => `${change} ${trouble?.kind} ${trouble?.subject?.name}`.trim())
  }

  get leader(): string {
    return this.swarm.leader() ?? assert.fail('no leader')
  }

  async pass(seconds: number): Promise<void> {
    await this.swarm.clock.advance(seconds * 1000)
  }

  /** Ends the agents and managers of hosts. Their tasks go on. */
  async stop(...names: readonly string[]): Promise<void> {
    const { swarm } = this
    for (const name of names)
      await swarm.during(async () => {
        await swarm.killManager(name)
        await swarm.node(name).agent[Symbol.asyncDispose]()
      })
  }

  async resume(...names: readonly string[]): Promise<void> {
    for (const name of names) {
      if (name.startsWith('m')) await this.swarm.restartManager(name)
      await this.swarm.during(() => this.swarm.restartAgent(name))
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.swarm[Symbol.asyncDispose]()
  }
}
