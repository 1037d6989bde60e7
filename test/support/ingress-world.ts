import { spawn, type ChildProcess, type ChildProcessByStdio } from 'node:child_process'
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Readable, Writable } from 'node:stream'
import { ProxyController } from '../../src/features/ingress/node/proxy/http-ingress.ts'
import { IngressFiles } from '../../src/features/ingress/node/proxy/ingress-files.ts'
import { createLinuxKernel } from '../../agent/kernel/linux/linux-kernel.ts'
import { make } from '../../src/api/codec/codec.ts'
import type { Secret } from '../../src/api/generated/objects.ts'
import { MemoryLogger } from '../../src/platform/log/memory-logger.ts'
import { SystemClock } from '../../src/platform/clock/system-clock.ts'
import { run } from './lab.ts'
import { MONITOR_PATH } from './monitor-path.ts'

/** A service by its host name, and the addresses of its tasks on port 8080. */
export type Services = Readonly<Record<string, readonly string[]>>

/** The HTTP ingress of a host without managers and containers, in a network namespace of its own. */
export class IngressWorld implements AsyncDisposable {
  readonly name: string
  ingress: ProxyController
  readonly folder = mkdtempSync(join(tmpdir(), 'shoal-ingress-'))
  readonly #children: ChildProcess[] = []

  private constructor(name: string) {
    this.name = name
    mkdirSync(this.files)
    this.ingress = this.#newController()
  }

  #newController(): ProxyController {
    const kernel = createLinuxKernel()
    return new ProxyController({
      kernel,
      files: new IngressFiles(this.files, kernel.mounts),
      monitorPath: MONITOR_PATH,
      netnsOf: () => `/run/netns/${this.name}`,
      clock: new SystemClock(),
      logger: new MemoryLogger(),
    })
  }

  static async start(name: string): Promise<IngressWorld> {
    await run('ip', ['netns', 'add', name])
    await run('ip', ['-n', name, 'link', 'set', 'lo', 'up'])
    return new IngressWorld(name)
  }

  /** Of the proxy. */
  get files(): string {
    return join(this.folder, 'http-ingress')
  }

  /** @param certificates in PEM, by host name */
  async serve(services: Services, certificates: Readonly<Record<string, string>> = {}): Promise<void> {
    const secrets = Object.entries(certificates).map(([host, pem]): readonly [string, Secret] => [
      host,
      make('Secret', {
        id: host,
        spec: { annotations: { name: host, labels: {} }, data: Buffer.from(pem) },
        certificate: { host },
      }),
    ])
    await this.ingress.apply(
      make('NetworkTable', {
        networkId: 'ingress',
        services: Object.entries(services).map(([host, backends]) =>
          make('NetworkService', {
            serviceId: host,
            name: host,
            backends,
            httpLabels: { 'shoal.http': host, 'shoal.http.port': '8080' },
          }),
        ),
      }),
      new Map(secrets),
    )
  }

  /** Replaces the controller, as a restart of the daemon does. The proxy keeps running. */
  async restartDaemon(meanwhile: () => void): Promise<void> {
    await this.ingress[Symbol.asyncDispose]()
    meanwhile()
    this.ingress = this.#newController()
  }

  /** Starts a program in the namespace; it ends with this world. */
  spawn(program: string, ...args: readonly string[]): ChildProcessByStdio<Writable, Readable, null> {
    const child = spawn('ip', ['netns', 'exec', this.name, program, ...args], { stdio: ['pipe', 'pipe', 'inherit'] })
    this.#children.push(child)
    return child
  }

  /** Processes of the proxy that HAProxy has begun since its start, one at each reload. */
  reloads(): number {
    return readFileSync(join(this.files, 'haproxy.log'), 'utf8').split('Reloading HAProxy').length - 1
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const child of this.#children) child.kill('SIGKILL')
    await this.ingress.end()
    await this.ingress[Symbol.asyncDispose]()
    await run('ip', ['netns', 'del', this.name])
    rmSync(this.folder, { recursive: true, force: true })
  }
}
