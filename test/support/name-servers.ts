import { spawn, type ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Lab } from './lab.ts'
import { eventually } from './until.ts'

const ADDRESS = '10.99.0.254'
const RESOLVER_PORT = 5353
const START_LIMIT_MS = 30_000

/**
 * DNS beside the hosts of a lab: Knot has the zone `test` and takes signed updates (RFC 2136). Unbound, the resolver
 * of Let's Encrypt, follows its delegations. Neither knows a server outside the lab.
 */
export class NameServers implements AsyncDisposable {
  static readonly PRIMARY = `${ADDRESS}:53`
  static readonly RESOLVER = `${ADDRESS}:${RESOLVER_PORT}`
  static readonly KEY = { name: 'update', secret: Buffer.from('the key of updates in this test.').toString('base64') }
  readonly #lab: Lab
  readonly #children: ChildProcess[] = []

  private constructor(lab: Lab) {
    this.#lab = lab
  }

  /** @param records lines of the zone file */
  static async start(lab: Lab, records: readonly string[]): Promise<NameServers> {
    const servers = new NameServers(lab)
    const folder = join(lab.folder, 'dns')
    mkdirSync(folder)
    const zone = ['$ORIGIN test.', '$TTL 1', '@ SOA ns nobody 1 3600 600 86400 1', '@ NS ns', `ns A ${ADDRESS}`]
    writeFileSync(join(folder, 'test.zone'), `${[...zone, ...records].join('\n')}\n`)
    writeFileSync(join(folder, 'knot.conf'), knotConfig(folder))
    writeFileSync(join(folder, 'unbound.conf'), unboundConfig(folder))
    servers.#spawn('knotd', '-c', join(folder, 'knot.conf'))
    await eventually(
      'the zone',
      START_LIMIT_MS,
      async () => (await servers.dig('ns.test', 'A', '-p', '53')) || undefined,
    )
    servers.#spawn('unbound', '-d', '-c', join(folder, 'unbound.conf'))
    await eventually('the resolver', START_LIMIT_MS, async () => (await servers.dig('ns.test', 'A')) || undefined)
    return servers
  }

  /** The records that the resolver finds, a line for each. */
  async dig(name: string, type: string, ...options: readonly string[]): Promise<string> {
    const server = [`@${ADDRESS}`, '-p', `${RESOLVER_PORT}`, ...options]
    const { status, stdout } = await this.#lab.lab('client', 'dig', '+short', '+tries=1', ...server, name, type)
    return status === 0 ? stdout.trim() : ''
  }

  /** @param record a line of a zone file, with full names and a TTL */
  async add(record: string): Promise<void> {
    const { name, secret } = NameServers.KEY
    const path = join(this.#lab.folder, 'dns', 'update')
    writeFileSync(path, `server ${ADDRESS}\nzone test.\nupdate add ${record}\nsend\n`)
    const { status, stderr } = await this.#lab.lab('client', 'nsupdate', '-y', `hmac-sha256:${name}:${secret}`, path)
    if (status !== 0) throw new Error(stderr)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const child of this.#children) if (child.kill()) await once(child, 'exit')
  }

  #spawn(...command: readonly string[]): void {
    const args = ['netns', 'exec', `${this.#lab.name}-lan`, ...command]
    this.#children.push(spawn('ip', args, { stdio: ['ignore', 'ignore', 'inherit'] }))
  }
}

function knotConfig(folder: string): string {
  const { name, secret } = NameServers.KEY
  return `server:
  rundir: ${folder}
  listen: ${ADDRESS}@53
database:
  storage: ${folder}
key:
  - id: ${name}
    algorithm: hmac-sha256
    secret: ${secret}
acl:
  - id: updates
    key: ${name}
    action: update
zone:
  - domain: test
    storage: ${folder}
    acl: updates
`
}

/** With names in mixed case, as Let's Encrypt asks. */
function unboundConfig(folder: string): string {
  return `server:
  interface: ${ADDRESS}@${RESOLVER_PORT}
  access-control: 10.99.0.0/24 allow
  directory: ${folder}
  chroot: ""
  username: ""
  pidfile: ""
  logfile: unbound.log
  verbosity: 0
  module-config: iterator
  do-ip6: no
  use-caps-for-id: yes
  infra-host-ttl: 1
  local-zone: test. nodefault
stub-zone:
  name: test.
  stub-addr: ${ADDRESS}
stub-zone:
  name: .
  stub-addr: ${ADDRESS}
`
}
