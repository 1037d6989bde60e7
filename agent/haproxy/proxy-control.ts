import { ShoalError } from '../../src/base/errors.ts'
import type { KernelProcesses } from '../kernel/kernel.ts'

/** A place for a task in a backend. Free ones have no address. */
export interface ProxyServer {
  readonly name: string
  readonly address: string
  readonly port: number
  readonly weight: number
}

/** HAProxy's control socket: one connection for each group of commands. */
export class ProxyControl {
  readonly #processes: Pick<KernelProcesses, 'connect'>
  readonly path: string

  constructor(processes: Pick<KernelProcesses, 'connect'>, path: string) {
    this.#processes = processes
    this.path = path
  }

  /** @throws `connect-failed` while no proxy runs */
  async run(commands: readonly string[]): Promise<string> {
    const connection = await this.#processes.connect(this.path)
    try {
      connection.end(`${commands.join(';')}\n`)
      const parts: Buffer[] = []
      for await (const part of connection) parts.push(part as Buffer)
      return Buffer.concat(parts).toString()
    } finally {
      connection.destroy()
    }
  }

  /**
   * Runs commands of which some come with the text of a file.
   * @throws `http-proxy-failed` if the proxy refuses one
   */
  async runEach(commands: readonly string[]): Promise<void> {
    for (const command of commands) {
      const answer = (await this.run([command])).trim()
      if (
        answer !== '' &&
        !/^Transaction created|^New empty certificate|Success!|deleted(?:!| in crtlist)/.test(answer)
      )
        throw new ShoalError(
          'internal',
          'http-proxy-failed',
          `HAProxy refuses "${command.split(' <<')[0] ?? ''}": ${answer}`,
        )
    }
  }

  /** The `description` of the running configuration; undefined while none runs. */
  async description(): Promise<string | undefined> {
    return (await this.serving())?.description
  }

  /** The process that takes new connections; undefined while none runs. */
  async serving(): Promise<{ readonly pid: number; readonly description: string } | undefined> {
    try {
      const info = await this.run(['show info'])
      const field = (name: string): string => new RegExp(`^${name}: (.*)$`, 'm').exec(info)?.[1] ?? ''
      return { pid: Number(field('Pid')), description: field('description') }
    } catch {
      return undefined
    }
  }
}

/**
 * Commands that bring the places of a backend from one state to another. New tasks come before old ones go, or there
 * would be none for a moment.
 */
export function serverCommands(
  backend: string,
  before: readonly ProxyServer[],
  after: readonly ProxyServer[],
): readonly string[] {
  const slots = [...after.entries()]
  const isFree = ([, { address }]: (typeof slots)[number]): boolean => address === ''
  return [...slots.filter(slot => !isFree(slot)), ...slots.filter(isFree)].flatMap(([at, server]) => {
    const old = before[at]
    const name = `${backend}/${server.name}`
    if (old !== undefined && old.address === server.address && old.port === server.port && old.weight === server.weight)
      return []
    // `maint`, because `drain` would still send clients with a cookie to the task that stops.
    if (server.address === '') return [`set server ${name} state maint`]
    return [
      ...(old?.address === server.address && old.port === server.port
        ? []
        : [`set server ${name} state maint`, `set server ${name} addr ${server.address} port ${server.port}`]),
      `set server ${name} weight ${server.weight}`,
      `set server ${name} state ready`,
    ]
  })
}
