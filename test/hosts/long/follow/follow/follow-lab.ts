import assert from 'node:assert/strict'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { FollowJson, FollowResponse, FollowState } from '../../../../../src/features/follow/model/json.ts'
import type { TroubleJson, TroublesJson } from '../../../../../src/api/engine/trouble-json.ts'
import { ApiClient } from '../../../../../src/client/api-client.ts'
import { shoalOk } from '../../../../support/dashboard-lab.ts'
import { GitServer, labCertificate, type Repository } from '../../../../support/git-server.ts'
import { Lab, run } from '../../../../support/lab.ts'
import { eventually } from '../../../../support/until.ts'

export const LIMIT_MS = 150_000
/** Where tests may start one. */
export const REGISTRY = '127.0.0.1:5000'
const GATE_PORT = 7443

export const webFile = (port: number, more = ''): string => `services:
  web:
    build: .
    init: true
    ports: ["${port}:80"]
    deploy: { update_config: { monitor: 2s }, rollback_config: { monitor: 1s }, restart_policy: { delay: 1s } }
${more}`
/** One service that starts at once. */
export const sleeperFile = (keys = '', more = ''): string => `services:
  app:
    image: busybox
    init: true
    command: [sleep, "9999"]
    deploy: { update_config: { monitor: 100ms }, rollback_config: { monitor: 100ms } }
    ${keys}
${more}`

/** Managers that serve the dashboard, and a git server beside them. */
export class FollowLab implements AsyncDisposable {
  readonly lab: Lab
  readonly server: GitServer
  /** The manager that is asked. */
  host = 1
  readonly #folder: string

  private constructor(lab: Lab, server: GitServer, folder: string) {
    this.lab = lab
    this.server = server
    this.#folder = folder
  }

  static async up(name: string, managers: number): Promise<FollowLab> {
    const folder = mkdtempSync(join(tmpdir(), 'shoal-gate-'))
    const [cert, key] = labCertificate(folder, ['10.99.0.1', '10.99.0.2', '10.99.0.3'])
    const config = join(folder, 'daemon.json')
    writeFileSync(config, JSON.stringify({ builder: { deployerHosts: [REGISTRY] } }))
    const flags = ['--dashboard', `tcp://0.0.0.0:${GATE_PORT}`, '--dashboard-cert', cert, '--dashboard-key', key]
    const lab = await Lab.up(name, managers, { flags: [...flags, '--config-file', config, '--debug'] })
    const [server] = await Promise.all([GitServer.start(lab), lab.form(managers, managers)])
    // A deployer's builds do not see the images of a host.
    await shoalOk(lab, 1, 'machine', 'push', '--to', `unix://${lab.socket(1)}`, 'busybox')
    return new FollowLab(lab, server, folder)
  }

  async get<T>(path: string): Promise<T> {
    return new ApiClient({ kind: 'unix', path: this.lab.socket(this.host) }).get(path) as Promise<T>
  }

  /** @returns what the command has printed, which must end with this status */
  async shoal(status: number, args: readonly string[], input = ''): Promise<string> {
    const host = ['-H', `unix://${this.lab.socket(this.host)}`]
    const ended = await run('deploy/bin/shoal', [...host, ...args], { input, timeoutMs: LIMIT_MS })
    assert.equal(ended.status, status, `shoal ${args.join(' ')}\n${ended.stdout}${ended.stderr}`)
    return ended.stdout + ended.stderr
  }

  /** Over HTTPS, with a look each second unless the flags say otherwise. */
  async follow(stack: string, source: Repository | string, ...flags: readonly string[]): Promise<FollowResponse> {
    const login = ['-u', 'deploy', '--password-stdin', '--ca-cert', this.server.authority]
    const address = typeof source === 'string' ? source : source.https
    const args = ['stack', 'follow', '--format', 'json', '--interval', '1s', ...login, ...flags, stack, address]
    const said = await this.shoal(0, args, `${this.server.password}\r\n`)
    // A cluster's first followed stack gets a warning on standard error.
    return JSON.parse(said.replace(/^WARNING: .*/m, '')) as FollowResponse
  }

  async remove(stack: string): Promise<void> {
    await this.shoal(0, ['stack', 'unfollow', '-f', stack])
    await this.shoal(0, ['stack', 'rm', stack])
  }

  async status(stack: string): Promise<FollowJson> {
    return this.get(`/shoal/stacks/${stack}/follow`)
  }

  /** @param head the commit that it has tried last */
  async reaches(stack: string, state: FollowState, head?: string): Promise<FollowJson> {
    return eventually(`${stack} is ${state} at ${head}`, LIMIT_MS, async () => {
      const status = await this.status(stack)
      const { State, Head, Reason, Output = '' } = status
      assert(State === state && (head ?? Head?.ID) === Head?.ID, `${State} ${Head?.ID} ${Reason} ${Output.slice(-700)}`)
      return status
    })
  }

  async afterChecks(stack: string, count: number): Promise<void> {
    const { Checks } = await this.status(stack)
    const look = async () => (await this.status(stack)).Checks >= Checks + count || undefined
    await eventually(`${count} more looks at the branch of ${stack}`, LIMIT_MS, look, 250)
  }

  async troubles(stack: string): Promise<readonly TroubleJson[]> {
    return (await this.get<TroublesJson>('/shoal/troubles')).Troubles.filter(({ Subject }) => Subject.Name === stack)
  }

  async trouble(stack: string, kind: string): Promise<TroubleJson> {
    return eventually(`${stack} has ${kind}`, LIMIT_MS, async () =>
      (await this.troubles(stack)).find(({ Kind }) => Kind === kind),
    )
  }

  /** The ids of the tasks that are meant to run. */
  async tasks(stack: string): Promise<string> {
    return this.lab.ok(this.host, 'stack', 'ps', '-qf', 'desired-state=running', stack)
  }

  /** The commits of the revisions, newest first. */
  async history(stack: string): Promise<readonly string[]> {
    const lines = await this.shoal(0, ['stack', 'history', '--format', '{{.Revision}} {{.CommitID}}', stack])
    return lines.split('\n').flatMap(line => line.split(' ')[1] ?? [])
  }

  async sees(port: number, text: string): Promise<void> {
    await eventually(`port ${port} answers ${text}`, LIMIT_MS, async () => {
      assert.equal(await this.lab.fetch(this.host, port), text)
      return true
    })
  }

  /** A request to a manager's HTTPS gate from beside the hosts. @returns status and body */
  async atGate(host: number, path: string, ...curl: readonly string[]): Promise<readonly [number, string]> {
    const url = `https://10.99.0.${host}:${GATE_PORT}${path}`
    const { stdout } = await this.lab.lab('client', 'curl', '-sk', '--noproxy', '*', '-w', '%{http_code}', ...curl, url)
    return [Number(stdout.slice(-3)), stdout.slice(0, -3)]
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.server[Symbol.asyncDispose]()
    await this.lab[Symbol.asyncDispose]()
    rmSync(this.#folder, { recursive: true })
  }
}
