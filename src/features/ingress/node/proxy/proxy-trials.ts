import type { ProxyServer } from '../../../../../agent/haproxy/proxy-control.ts'
import { ShoalError } from '../../../../base/errors.ts'
import { howToInstall, whyTooOld } from '../../../../../agent/kernel/host-programs.ts'
import type { KernelProcesses } from '../../../../../agent/kernel/kernel.ts'
import type { IngressFiles } from './ingress-files.ts'
import type { IngressState } from './ingress-state.ts'
import { proxyFiles, type ProxyFiles, type ProxyPaths } from './proxy-config.ts'

/** A check binds nothing, but has none of the keeper's sockets. */
const UNBOUND = { http: '127.0.0.1:80', https: '127.0.0.1:443' }
const CONFIG = 'haproxy.cfg'
const REASON_MAX = 1_000
const ALERT = /^\[ALERT\][^:]*: (?:config : )?/
const SUMMARY = /Error\(s\) found in configuration|Fatal errors found in configuration/

/** What HAProxy has said to a configuration that it refuses. */
interface Refusal {
  readonly reason: string
  /** Reasons by the ids of the parts whose lines it names. */
  readonly blamed: ReadonlyMap<string, string>
}

/**
 * Lets HAProxy check each route and certificate before it enters the proxy's files, since it refuses a configuration
 * only as a whole. Its verdict on a part is kept until that part changes.
 */
export class ProxyTrials {
  readonly #processes: Pick<KernelProcesses, 'run'>
  readonly #files: IngressFiles
  readonly #passed = new Set<string>()
  /** Reasons, by the id of a part. */
  readonly #refused = new Map<string, string>()
  /** Of the last configuration that passed. */
  #digest: string | undefined
  #isTrusted = true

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
    const render = (): ProxyFiles => proxyFiles(state, paths, before, id => this.#refused.get(id))
    let next = render()
    const ids = new Set(next.parts.map(({ id }) => id))
    for (const known of [this.#passed, this.#refused]) for (const id of known.keys()) if (!ids.has(id)) known.delete(id)
    const fresh = [...ids].filter(id => !this.#passed.has(id) && !this.#refused.has(id))
    if (fresh.length === 0 && next.digest === this.#digest) return next
    if (this.#digest === undefined) await this.#refuseOldProxy()
    const refusedBefore = this.#refused.size
    // Loading all certificates and passwords again would double the time of a reload.
    await this.#judge(state, this.#isTrusted ? fresh : [...this.#passed, ...fresh])
    if (this.#refused.size > refusedBefore) next = render()
    this.#digest = next.digest
    this.#isTrusted = true
    return next
  }

  /** HAProxy has not loaded what passed: parts may be at fault only together, so the next trial has them all. */
  distrust(): void {
    this.#digest = undefined
    this.#isTrusted = false
  }

  /**
   * Has the HAProxy that is installed now check all that an earlier one has passed.
   * @throws `http-proxy-missing`, `http-proxy-failed`
   */
  async recheck(state: IngressState): Promise<void> {
    await this.#refuseOldProxy()
    const refusal = await this.#try(state, [...this.#passed])
    if (refusal !== undefined) throw proxyFailed(refusal.reason)
  }

  /** An old HAProxy may take the configuration, and fail only at requests. */
  async #refuseOldProxy(): Promise<void> {
    const reason = await whyTooOld(this.#processes, 'haproxy')
    if (reason !== undefined)
      throw proxyMissing(`${reason}, or serve from other nodes (shoal swarm update --http-nodes)`)
  }

  /** Of parts that are refused only together, the earlier ones pass. */
  async #judge(state: IngressState, ids: readonly string[]): Promise<void> {
    const refusal = await this.#try(state, ids)
    const general = refusal === undefined || ids.length === 0 ? refusal : await this.#try(state, [])
    if (general !== undefined) throw proxyFailed(general.reason)
    for (const id of refusal === undefined ? ids : await this.#search(state, [], ids, refusal)) this.#passed.add(id)
  }

  /** Refuses those of the suspects that HAProxy does not take beside the good parts; returns all good ones. */
  async #search(
    state: IngressState,
    good: readonly string[],
    suspects: readonly string[],
    known?: Refusal,
  ): Promise<readonly string[]> {
    if (suspects.length === 0) return good
    const refusal = known ?? (await this.#try(state, [...good, ...suspects]))
    if (refusal === undefined) return [...good, ...suspects]
    const guilty = suspects.filter(id => suspects.length === 1 || refusal.blamed.has(id))
    for (const id of guilty) {
      this.#passed.delete(id)
      this.#refused.set(id, `HAProxy refuses it: ${refusal.blamed.get(id) ?? refusal.reason}`)
    }
    const rest = suspects.filter(id => !this.#refused.has(id))
    if (guilty.length > 0) return this.#search(state, good, rest)
    const half = Math.ceil(rest.length / 2)
    return this.#search(state, await this.#search(state, good, rest.slice(0, half)), rest.slice(half))
  }

  /** Has HAProxy check a configuration with these parts, and all others closed. */
  async #try(state: IngressState, ids: readonly string[]): Promise<Refusal | undefined> {
    const folder = this.#files.trialFolder
    const open = new Set(ids)
    const paths = { folder, controlSocket: `${folder}/c.sock`, listen: UNBOUND }
    const rendered = proxyFiles(state, paths, new Map(), id => (open.has(id) ? undefined : 'not on trial'))
    const said = await this.#files.withTrial(rendered.files, async () => {
      const first = await this.#check(`${folder}/${CONFIG}`)
      // One that ends without a reason may have been killed.
      return first?.some(line => ALERT.test(line)) === false ? this.#check(`${folder}/${CONFIG}`) : first
    })
    return said === undefined ? undefined : { reason: reasonIn(said, folder), blamed: blame(said, rendered, folder) }
  }

  /** What HAProxy prints if it refuses the file. */
  async #check(path: string): Promise<readonly string[] | undefined> {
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
export function reasonIn(said: readonly string[], folder: string): string {
  const alerts = said.flatMap((line, at) => {
    if (!ALERT.test(line) || SUMMARY.test(line)) return []
    const next = said[at + 1] ?? '['
    return next.startsWith('[') ? line : `${line} ${next.trim()}`
  })
  const text = (alerts.length > 0 ? alerts : said)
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
function blame(said: readonly string[], { files, parts }: ProxyFiles, folder: string): ReadonlyMap<string, string> {
  const config = (files[CONFIG] ?? '').split('\n')
  const blamed = new Map<string, string>()
  for (const [at, line] of said.entries()) {
    if (!ALERT.test(line)) continue
    const number = Number(/haproxy\.cfg:(\d+)\]/.exec(line)?.[1] ?? 0)
    const section = config.slice(0, number).findLast(text => !text.startsWith(' ')) ?? ''
    const next = said[at + 1] ?? '['
    const reason = reasonIn(next.startsWith('[') ? [line] : [line, next], folder)
    for (const { id, sections, file } of parts)
      if (sections.includes(section) || (file !== undefined && line.includes(`${folder}/${file}'`)))
        if (!blamed.has(id)) blamed.set(id, reason)
  }
  return blamed
}
