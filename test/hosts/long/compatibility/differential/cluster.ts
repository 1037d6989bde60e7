import type { ApiStep } from '../cases/case.ts'
import { eventually } from '../../../../support/until.ts'
import type { Answer, Command, Daemon, Place, Respondent } from './daemon.ts'

const TASK_STARTS_MS = 60_000
const REMOVED_MS = 30_000
/** In this order: what is used goes after its users. */
const KINDS = ['services', 'secrets', 'configs', 'networks'] as const

/** The hosts of one cluster; the first is a manager. */
export class Cluster implements Respondent {
  readonly #hosts: readonly Daemon[]

  constructor(hosts: readonly Daemon[]) {
    this.#hosts = hosts
  }

  async ask(step: Command | ApiStep, place: Place): Promise<Answer> {
    const daemon = this.#host(step.on ?? 1)
    const answer = await daemon.ask('api' in step ? step : await this.#withReferences(step, daemon), place)
    return { ...answer, stdout: withoutAllocations(answer.stdout), stderr: withoutAllocations(answer.stderr) }
  }

  async clean(prefix: string): Promise<void> {
    for (const kind of KINDS)
      await eventually(`${kind} of ${prefix} are gone`, REMOVED_MS, async () => {
        const found = (await this.#host(1).list(`/${kind}`)) as readonly Named[]
        const left = found.filter(each => (each.Spec?.Name ?? each.Name ?? '').includes(prefix))
        const removed = await Promise.all(
          left.map(async each => this.#host(1).call('DELETE', `/${kind}/${each.ID ?? each.Id ?? ''}`)),
        )
        return removed.every(({ status }) => status < 300 || status === 404) ? true : undefined
      })
    await Promise.all(this.#hosts.map(async host => host.clean(prefix)))
  }

  /**
   * `@web.1` is the container of that task, as soon as it runs, `%web.1` the id of the slot's newest task, `^worker`
   * the token of workers.
   */
  async #withReferences(step: Command, daemon: Daemon): Promise<Command> {
    const args = step.args.map(async word => {
      if (word === '^worker') return workerToken(this.#host(1))
      const [, sign, service = '', slot] = /^([@%])([\w-]+)\.(\d+)$/.exec(word) ?? []
      if (sign === undefined) return word
      return eventually(word, TASK_STARTS_MS, async () =>
        sign === '@' ? containerOf(daemon, `${service}.${slot}.`) : newestTask(this.#host(1), service, Number(slot)),
      )
    })
    return { ...step, args: await Promise.all(args) }
  }

  #host(number: number): Daemon {
    const host = this.#hosts[number - 1]
    if (host === undefined) throw new Error(`the cluster has no host ${number}`)
    return host
  }
}

interface Named {
  readonly ID?: string
  readonly Id?: string
  readonly Name?: string
  readonly Spec?: { readonly Name?: string }
}

async function containerOf(daemon: Daemon, name: string): Promise<string | undefined> {
  const filters = JSON.stringify({ name: [`^/?${name}`], status: ['running'] })
  const [found] = (await daemon.list(`/containers/json?filters=${encodeURIComponent(filters)}`)) as readonly Named[]
  return found?.Id
}

async function newestTask(manager: Daemon, service: string, slot: number): Promise<string | undefined> {
  const filters = JSON.stringify({ service: [service] })
  const tasks = (await manager.list(`/tasks?filters=${encodeURIComponent(filters)}`)) as readonly {
    readonly ID: string
    readonly Slot?: number
    readonly CreatedAt: string
  }[]
  return tasks
    .filter(task => task.Slot === slot)
    .sort((a, b) => b.CreatedAt.localeCompare(a.CreatedAt))
    .at(0)?.ID
}

async function workerToken(manager: Daemon): Promise<string> {
  const { JoinTokens } = (await manager.list('/swarm')) as { readonly JoinTokens: { readonly Worker: string } }
  return JoinTokens.Worker
}

/** Addresses and ports are given out in the order in which stories ask, which two runs do not agree on. */
function withoutAllocations(text: string): string {
  return text
    .replace(/\b10\.0\.\d+\.\d+\b/g, '<address>')
    .replace(/\b3[0-2]\d{3}\b/g, '<port>')
    .replace(/^[0-9a-z]{12}(?= )/gm, '<short>     ')
    .replace(/(?<=CURRENT STATE|<ago>) +/g, ' ')
    .replace(/\bSWMKEY-1-[\w+/]{43}/g, '<key>')
}
