import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { NetworkTable } from '../../../../api/generated/dispatcher.ts'
import { groupBy } from '../../../../base/group-by.ts'
import { replaceFile } from '../../../../system/replace-file.ts'

const TASK_NAMES_FILE = 'task-names.json'
/** Maximum number of tasks remembered after they have left the network table. */
const FORMER_TASKS_MAX = 5_000

export interface TaskAddressRecord {
  readonly address: string
  readonly name: string
  readonly service: string
  /** When the task was added to the proxy. */
  readonly sinceMs: number
}

/** History of which task had which IP address. The access log records only addresses, and addresses are reused. */
export class TaskAddressHistory {
  readonly #path: string
  /** Current and former tasks, oldest first. */
  #tasks: readonly TaskAddressRecord[] = []
  #byAddress = new Map<string, TaskAddressRecord[]>()
  /** The tasks of the last table, by their service. */
  #serving: ReadonlyMap<string, readonly TaskAddressRecord[]> = new Map()
  #isSaved = true

  constructor(folder: string) {
    this.#path = join(folder, TASK_NAMES_FILE)
    try {
      this.#setTasks(JSON.parse(readFileSync(this.#path, 'utf8')) as readonly TaskAddressRecord[])
    } catch {
      // No proxy has run since the host was started.
    }
  }

  find(address: string, atMs: number): TaskAddressRecord | undefined {
    const tasks = this.#byAddress.get(address) ?? []
    return tasks.findLast(({ sinceMs }) => sinceMs <= atMs) ?? tasks[0]
  }

  /** The newest of the service's present tasks that the proxy had at that time. */
  servingAt(service: string, atMs: number): TaskAddressRecord | undefined {
    return this.#serving.get(service)?.find(({ sinceMs }) => sinceMs <= atMs)
  }

  /** The tasks of the last table by their service, newest first. */
  get serving(): ReadonlyMap<string, readonly TaskAddressRecord[]> {
    return this.#serving
  }

  /** Records the tasks of a network table. Call this before the table is applied to the proxy. */
  record({ services, endpoints }: NetworkTable, nowMs: number): void {
    const routed = new Map(
      services.filter(({ httpLabels }) => Object.keys(httpLabels).length > 0).map(each => [each.serviceId, each.name]),
    )
    const present = new Set<TaskAddressRecord>()
    const added: TaskAddressRecord[] = []
    for (const { serviceId, taskId, names, address: address4, address6 = '', ready } of endpoints) {
      const [service, address, name] = [routed.get(serviceId), address4 || address6, names[0] ?? taskId]
      if (service === undefined || !ready) continue
      const last = this.#byAddress.get(address)?.at(-1)
      if (last?.name === name) present.add(last)
      else added.push({ address, name, service, sinceMs: nowMs })
    }
    const newestFirst = [...present, ...added].sort((a, b) => b.sinceMs - a.sinceMs)
    this.#serving = groupBy(newestFirst, ({ service }) => service)
    if (added.length === 0) return
    let excess = this.#tasks.length - present.size - FORMER_TASKS_MAX
    this.#setTasks([...this.#tasks.filter(task => present.has(task) || excess-- <= 0), ...added])
    this.#isSaved = false
  }

  /** Saves the history, so that it survives a daemon restart. The proxy's folder must exist. */
  async save(): Promise<void> {
    if (this.#isSaved) return
    await replaceFile(this.#path, JSON.stringify(this.#tasks), { sync: false })
    this.#isSaved = true
  }

  /** Forgets all tasks, once the proxy's folder and access log have been removed. */
  clear(): void {
    this.#setTasks([])
  }

  #setTasks(tasks: readonly TaskAddressRecord[]): void {
    this.#tasks = tasks
    this.#byAddress = new Map()
    for (const task of tasks) this.#byAddress.set(task.address, [...(this.#byAddress.get(task.address) ?? []), task])
  }
}
