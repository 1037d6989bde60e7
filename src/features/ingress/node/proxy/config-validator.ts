import type { ProxyServer } from '../../../../../agent/haproxy/proxy-control.ts'
import { howToInstall, whyTooOld } from '../../../../../agent/kernel/host-programs.ts'
import type { KernelProcesses } from '../../../../../agent/kernel/kernel.ts'
import { ShoalError } from '../../../../base/errors.ts'
import type { IngressFiles } from './ingress-files.ts'
import type { IngressState } from './ingress-state.ts'
import { proxyFiles, type ProxyFiles, type ProxyPaths } from './proxy-config.ts'

/** A check binds nothing, but has none of the keeper's sockets. */
const PLACEHOLDER_ADDRESSES = { http: '127.0.0.1:80', https: '127.0.0.1:443' }
const CONFIG = 'haproxy.cfg'
const REASON_MAX = 1_000
const ALERT = /^\[ALERT\][^:]*: (?:config : )?/
const SUMMARY = /Error\(s\) found in configuration|Fatal errors found in configuration/

/** What HAProxy has said to a configuration that it refuses. */
interface Rejection {
  readonly reason: string
  /** Reasons by the ids of the parts whose lines it names. */
  readonly blamed: ReadonlyMap<string, string>
}

/**
 * Lets HAProxy check each route and certificate before it enters the proxy's files, since it refuses a configuration
 * only as a whole. Its verdict on a part is kept until that part changes.
 */
export class ConfigValidator {
  readonly #processes: Pick<KernelProcesses, 'run'>
  readonly #files: IngressFiles
  readonly #passed = new Set<string>()
  /** Reasons, by the id of a part. */
  readonly #rejected = new Map<string, string>()
  /** Of the last configuration that passed. */
  #digest: string | undefined
  #isIncremental = true

  constructor(processes: Pick<KernelProcesses, 'run'>, files: IngressFiles) {
    this.#processes = processes
    this.#files = files
  }

  /**
   * The files for a state, with the routes closed and the certificates left out that HAProxy refuses.
   * @throws `http-proxy-missing`; `http-proxy-failed` if it refuses a configuration without any of them too
   */
  async accepted(
    state: IngressState,
    paths: ProxyPaths,
    before: ReadonlyMap<string, readonly ProxyServer[]>,
  ): Promise<ProxyFiles> {
    const render = (): ProxyFiles => proxyFiles(state, paths, before, id => this.#rejected.get(id))
    let next = render()
    const ids = new Set(next.items.map(({ id }) => id))
    for (const known of [this.#passed, this.#rejected])
      for (const id of known.keys()) if (!ids.has(id)) known.delete(id)
    const fresh = [...ids].filter(id => !this.#passed.has(id) && !this.#rejected.has(id))
    if (fresh.length === 0 && next.digest === this.#digest) return next
    if (this.#digest === undefined) await this.#requireSupportedVersion()
    const rejectedBefore = this.#rejected.size
    // Loading all certificates and passwords again would double the time of a reload.
    await this.#validate(state, this.#isIncremental ? fresh : [...this.#passed, ...fresh])
    if (this.#rejected.size > rejectedBefore) next = render()
    this.#digest = next.digest
    this.#isIncremental = true
    return next
  }

  /** HAProxy has not loaded what passed: parts may be at fault only together, so the next trial has them all. */
  requireFullValidation(): void {
    this.#digest = undefined
    this.#isIncremental = false
  }

  /**
   * Has the HAProxy that is installed now check all that an earlier one has passed.
   * @throws `http-proxy-missing`, `http-proxy-failed`
   */
  async recheck(state: IngressState): Promise<void> {
    await this.#requireSupportedVersion()
    const rejection = await this.#checkItems(state, [...this.#passed])
    if (rejection !== undefined) throw proxyFailed(rejection.reason)
  }

  /** An old HAProxy may take the configuration, and fail only at requests. */
  async #requireSupportedVersion(): Promise<void> {
    const reason = await whyTooOld(this.#processes, 'haproxy')
    if (reason !== undefined)
      throw proxyMissing(`${reason}, or serve from other nodes (shoal swarm update --http-nodes)`)
  }

  /** Of parts that are refused only together, the earlier ones pass. */
  async #validate(state: IngressState, ids: readonly string[]): Promise<void> {
    const rejection = await this.#checkItems(state, ids)
    const general = rejection === undefined || ids.length === 0 ? rejection : await this.#checkItems(state, [])
    if (general !== undefined) throw proxyFailed(general.reason)
    for (const id of rejection === undefined ? ids : await this.#bisect(state, [], ids, rejection)) this.#passed.add(id)
  }

  /** Refuses those of the suspects that HAProxy does not take beside the good parts; returns all good ones. */
  async #bisect(
    state: IngressState,
    good: readonly string[],
    suspects: readonly string[],
    known?: Rejection,
  ): Promise<readonly string[]> {
    if (suspects.length === 0) return good
    const rejection = known ?? (await this.#checkItems(state, [...good, ...suspects]))
    if (rejection === undefined) return [...good, ...suspects]
    const invalid = suspects.filter(id => suspects.length === 1 || rejection.blamed.has(id))
    for (const id of invalid) {
      this.#passed.delete(id)
      this.#rejected.set(id, `HAProxy refuses it: ${rejection.blamed.get(id) ?? rejection.reason}`)
    }
    const rest = suspects.filter(id => !this.#rejected.has(id))
    if (invalid.length > 0) return this.#bisect(state, good, rest)
    const half = Math.ceil(rest.length / 2)
    return this.#bisect(state, await this.#bisect(state, good, rest.slice(0, half)), rest.slice(half))
  }

  /** Has HAProxy check a configuration with these parts, and all others closed. */
  async #checkItems(state: IngressState, ids: readonly string[]): Promise<Rejection | undefined> {
    const folder = this.#files.stagingFolder
    const open = new Set(ids)
    const paths = { folder, controlSocket: `${folder}/c.sock`, listen: PLACEHOLDER_ADDRESSES }
    const rendered = proxyFiles(state, paths, new Map(), id => (open.has(id) ? undefined : 'not on trial'))
    const output = await this.#files.withStagedFiles(rendered.files, async () => {
      const first = await this.#checkFile(`${folder}/${CONFIG}`)
      // One that ends without a reason may have been killed.
      return first?.some(line => ALERT.test(line)) === false ? this.#checkFile(`${folder}/${CONFIG}`) : first
    })
    return output === undefined
      ? undefined
      : { reason: summarizeAlerts(output, folder), blamed: blame(output, rendered, folder) }
  }

  /** What HAProxy prints if it refuses the file. */
  async #checkFile(path: string): Promise<readonly string[] | undefined> {
    try {
      const { code, stdout, stderr } = await this.#processes.run(['haproxy', '-c', '-f', path])
      return code === 0 ? undefined : Buffer.concat([stderr, stdout]).toString().trim().split('\n')
    } catch (cause) {
      throw proxyMissing(`the HTTP ingress needs HAProxy on this host: ${howToInstall('haproxy')}`, cause)
    }
  }
}

function proxyMissing(message: string, cause?: unknown): ShoalError {
  return new ShoalError('failed-precondition', 'http-proxy-missing', message, { cause })
}

export function proxyFailed(reason: string): ShoalError {
  return new ShoalError('internal', 'http-proxy-failed', `HAProxy does not serve the HTTP ingress: ${reason}`)
}

/** HAProxy's alerts without process ids, folders and line numbers, which mean nothing to users. */
export function summarizeAlerts(output: readonly string[], folder: string): string {
  const alerts = output.flatMap((line, at) => {
    if (!ALERT.test(line) || SUMMARY.test(line)) return []
    const next = output[at + 1] ?? '['
    return next.startsWith('[') ? line : `${line} ${next.trim()}`
  })
  const text = (alerts.length > 0 ? alerts : output)
    .map(line => line.replace(ALERT, ''))
    .join(' ')
    .replaceAll(`${folder}/`, '')
    .replaceAll(/(?:parsing )?\[haproxy\.cfg:\d+\] ?:? ?/g, '')
    .replaceAll(/error detected in \w+ '[^']*' /g, '')
    // It quotes whole rules, and says only then what is wrong with them.
    .replaceAll(/(\S{40})\S{20,}/g, '$1…')
  return text.slice(0, REASON_MAX) || 'it ends without a message'
}

/** The parts that alerts name by a line in one of their sections, or by their file. */
function blame(output: readonly string[], { files, items }: ProxyFiles, folder: string): ReadonlyMap<string, string> {
  const config = (files[CONFIG] ?? '').split('\n')
  const blamed = new Map<string, string>()
  for (const [at, line] of output.entries()) {
    if (!ALERT.test(line)) continue
    const number = Number(/haproxy\.cfg:(\d+)\]/.exec(line)?.[1] ?? 0)
    const section = config.slice(0, number).findLast(text => !text.startsWith(' ')) ?? ''
    const next = output[at + 1] ?? '['
    const reason = summarizeAlerts(next.startsWith('[') ? [line] : [line, next], folder)
    for (const { id, sections, file } of items)
      if (sections.includes(section) || (file !== undefined && line.includes(`${folder}/${file}'`)))
        if (!blamed.has(id)) blamed.set(id, reason)
  }
  return blamed
}
