import { make } from '../../../../src/api/codec/codec.ts'
import { messageOf, ShoalError } from '../../../../src/base/errors.ts'
import { isExcused } from '../excuses.ts'
import type { Observer } from '../feature.ts'
import type { Host } from '../host.ts'
import type { World } from '../world.ts'

/** Checks that acknowledged changes last and are read, and that no process has hit an error of its own. */
export class DurabilityObserver implements Observer {
  readonly #world: World
  readonly #acknowledged: string[] = []

  constructor(world: World) {
    this.#world = world
  }

  async writeAndRead(name: string): Promise<void> {
    await this.#world.control().create('config', make('ConfigSpec', { annotations: { name }, data: Uint8Array.of(1) }))
    this.#acknowledged.push(name)
    await Promise.all(this.#managers().map(host => this.#read(host)))
  }

  async atRest(): Promise<void> {
    for (const host of this.#managers()) await this.#read(host)
  }

  /** Also those whose creation got no answer. */
  async cleanUp(): Promise<void> {
    for (const { id, spec } of this.#world.view.list('config'))
      if (spec?.annotations?.name.startsWith('note') === true) await this.#world.control().remove('config', id)
  }

  atEnd(): void {
    for (const { name, manager } of this.#world.hosts)
      for (const { message, fields } of manager.logger.lines)
        if (isBug(fields['err'])) this.#world.violate('NoCrash', `${name}: ${message}: ${messageOf(fields['err'])}`)
  }

  #managers(): readonly Host[] {
    return this.#world.hosts.filter(({ manager }) => manager.isUp && !manager.time.isStopped)
  }

  /** An answer that is not marked as stale has all that was acknowledged before the request. */
  async #read(host: Host): Promise<void> {
    const expected = [...this.#acknowledged]
    const { signal } = new AbortController()
    const configs = await this.#world.control(host).list('config', {}, signal)
    if (
      isExcused('AcknowledgedLasts', {
        'A manager without a leader serves stale reads': this.#world.staleness.ofMs(signal) > 0,
      })
    )
      return
    const missing = expected.find(name => configs.every(({ spec }) => spec?.annotations?.name !== name))
    if (missing !== undefined) this.#world.violate('AcknowledgedLasts', `${host.name} does not list ${missing}`)
  }
}

function isBug(error: unknown): boolean {
  if (error instanceof ShoalError) return error.code === 'unexpected-value'
  return error instanceof Error && ['TypeError', 'RangeError', 'AssertionError'].includes(error.name)
}
