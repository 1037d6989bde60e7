import { ShoalError } from '../../src/base/errors.ts'
import type { KernelProcesses } from '../kernel/kernel.ts'

/** A server slot of an HAProxy backend, which holds one task. A free slot has an empty address. */
export interface ProxyServer {
  readonly name: string
  readonly address: string
  readonly port: number
  readonly weight: number
}

/** Client for HAProxy's runtime API (the control socket). Opens one connection for each batch of commands. */
export class ProxyControl {
  readonly #processes: Pick<KernelProcesses, 'connect'>
  readonly path: string

  constructor(processes: Pick<KernelProcesses, 'connect'>, path: string) {
    this.#processes = processes
    this.path = path
  }

  /**
   * Sends the commands and returns HAProxy's output.
   * @param bytesMax stop reading once the output is this long
   * @throws `connect-failed` if HAProxy is not running
   */
  async run(commands: readonly string[], bytesMax = Infinity): Promise<string> {
    const connection = await this.#processes.connect(this.path)
    try {
      connection.end(`${commands.join(';')}\n`)
      const parts: Buffer[] = []
      let bytes = 0
      for await (const part of connection as AsyncIterable<Buffer>) {
        parts.push(part)
        if ((bytes += part.length) >= bytesMax) break
      }
      return Buffer.concat(parts).toString()
    } finally {
      connection.destroy()
    }
  }

  /**
   * Runs commands one at a time, since some carry a file as their payload.
   * @throws `http-proxy-failed` if HAProxy rejects a command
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
 * Runtime API commands that update a backend's server slots. New tasks are added before old tasks are removed, so that
 * the backend is never empty.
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
