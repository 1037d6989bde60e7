import { Mutex } from '../../../src/base/async/mutex.ts'
import type { Firewalld } from '../../kernel/host-firewalls.ts'

const ZONE = 'shoal'
/** Each policy accepts traffic forwarded from its first zone to its second. The engine's own tables still filter it. */
const POLICIES = { 'shoal-out': [ZONE, 'ANY'], 'shoal-in': ['ANY', ZONE] } as const
/** After the user's policies, whose default is -1, and the rules of zones, which have 0. */
const PRIORITY = 30_000
/** Exit statuses of firewall-cmd(1). */
const NAME_CONFLICT = 26
const INVALID_POLICY = 140

/**
 * Makes firewalld forward the packets of the engine's bridges, on hosts where only firewalld may change its table. The
 * zone and its policies are permanent, since firewalld has no runtime-only ones; the bridges' membership is not.
 */
export class FirewalldZone {
  readonly #firewalld: Firewalld
  readonly #mutex = new Mutex()

  constructor(firewalld: Firewalld) {
    this.#firewalld = firewalld
  }

  /**
   * Sets the zone's interfaces, skipping any that the user has put into another zone.
   * @param wanted returns the interfaces; called once earlier changes have finished
   * @throws `firewalld-failed`
   */
  async setInterfaces(wanted: () => readonly string[]): Promise<void> {
    await this.#mutex.run(async () => {
      const zones = parseActiveZones(await this.#firewalld.run(['--get-active-zones']))
      const [bridges, placed, members] = [wanted(), [...zones.values()].flat(), zones.get(ZONE) ?? []]
      const fresh = bridges.filter(name => !placed.includes(name))
      const stale = members.filter(name => !bridges.includes(name))
      if (fresh.length > 0 && members.length === 0) await this.#create()
      await this.#change('add', fresh)
      await this.#change('remove', stale)
    })
  }

  async #change(verb: 'add' | 'remove', names: readonly string[]): Promise<void> {
    if (names.length > 0)
      await this.#firewalld.run([`--zone=${ZONE}`, ...names.map(name => `--${verb}-interface=${name}`)])
  }

  /**
   * Creates the zone and policies. The last policy's target is set last, so an interrupted run is detected and
   * repeated.
   */
  async #create(): Promise<void> {
    const last = await this.#firewalld.run([`--info-policy=${Object.keys(POLICIES).at(-1)}`], [INVALID_POLICY])
    if (last.includes('target: ACCEPT')) return
    const save = (...args: readonly string[]) => this.#firewalld.run(['--permanent', ...args], [NAME_CONFLICT])
    await save(`--new-zone=${ZONE}`)
    for (const [name, [from, to]] of Object.entries(POLICIES)) {
      await save(`--new-policy=${name}`)
      const settings = [`--add-ingress-zone=${from}`, `--add-egress-zone=${to}`, `--set-priority=${PRIORITY}`]
      // firewall-cmd accepts only one of these settings per call.
      for (const setting of [...settings, '--set-target=ACCEPT']) await save(`--policy=${name}`, setting)
    }
    await this.#firewalld.run(['--reload'])
  }
}

/** Interfaces by zone. A zone's line may end in "(default)"; those of its members are indented. */
function parseActiveZones(text: string): ReadonlyMap<string, readonly string[]> {
  return new Map(
    text.split(/^(?=\S)/m).map(block => {
      const names = /^\s+interfaces: (.*)$/m.exec(block)?.[1]?.trim().split(' ') ?? []
      return [block.split(/\s/, 1)[0] ?? '', names]
    }),
  )
}
