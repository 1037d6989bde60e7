import type { ProxyServer } from '../../../../../agent/haproxy/proxy-control.ts'
import { howToInstall, whyTooOld } from '../../../../../agent/kernel/host-programs.ts'
import type { KernelProcesses } from '../../../../../agent/kernel/kernel.ts'
import { ShoalError } from '../../../../base/errors.ts'
import type { IngressFiles } from './ingress-files.ts'
import type { DesiredProxyState } from './ingress-state.ts'
import { renderProxyConfig, type RenderedProxyConfig, type ProxyPaths } from './proxy-config.ts'

/** Placeholder addresses for `haproxy -c`, which does not inherit the listening sockets and never binds these. */
const PLACEHOLDER_ADDRESSES = { http: '127.0.0.1:80', https: '127.0.0.1:443' }
const CONFIG_FILE = 'haproxy.cfg'
const REASON_LENGTH_MAX = 1_000
const ALERT_LINE_PREFIX = /^\[ALERT\][^:]*: (?:config : )?/
const ERROR_SUMMARY_LINE = /Error\(s\) found in configuration|Fatal errors found in configuration/

/** HAProxy's errors for a configuration that it rejects. */
interface ConfigErrors {
  readonly reason: string
  /** Error messages by the id of the route or certificate that they point to. */
  readonly blamed: ReadonlyMap<string, string>
}

/**
 * Validates each route and certificate with `haproxy -c` before it goes live, since one invalid item would make HAProxy
 * reject the whole configuration. An item's result is cached until the item changes.
 */
export class ConfigValidator {
  readonly #processes: Pick<KernelProcesses, 'run'>
  readonly #files: IngressFiles
  readonly #passed = new Set<string>()
  /** Rejection reasons by item id. */
  readonly #rejected = new Map<string, string>()
  /** Digest of the last configuration that passed validation. */
  #digest: string | undefined
  #isIncremental = true

  constructor(processes: Pick<KernelProcesses, 'run'>, files: IngressFiles) {
    this.#processes = processes
    this.#files = files
  }

  /**
   * Renders a configuration that HAProxy accepts: rejected routes return 503, and rejected certificates are omitted.
   * @throws `http-proxy-missing`; `http-proxy-failed` if HAProxy rejects even a configuration without any items
   */
  async accepted(
    state: DesiredProxyState,
    paths: ProxyPaths,
    before: ReadonlyMap<string, readonly ProxyServer[]>,
  ): Promise<RenderedProxyConfig> {
    const render = (): RenderedProxyConfig => renderProxyConfig(state, paths, before, id => this.#rejected.get(id))
    let next = render()
    const ids = new Set(next.items.map(({ id }) => id))
    for (const known of [this.#passed, this.#rejected])
      for (const id of known.keys()) if (!ids.has(id)) known.delete(id)
    const fresh = [...ids].filter(id => !this.#passed.has(id) && !this.#rejected.has(id))
    if (fresh.length === 0 && next.digest === this.#digest) return next
    if (this.#digest === undefined) await this.#requireSupportedVersion()
    const rejectedBefore = this.#rejected.size
    // Normally validate only new items: loading all certificates and passwords again would double the reload time.
    await this.#validate(state, this.#isIncremental ? fresh : [...this.#passed, ...fresh])
    if (this.#rejected.size > rejectedBefore) next = render()
    this.#digest = next.digest
    this.#isIncremental = true
    return next
  }

  /**
   * Makes the next validation cover all items. Called after a failed load, since items may be invalid only together.
   */
  requireFullValidation(): void {
    this.#digest = undefined
    this.#isIncremental = false
  }

  /**
   * Validates all previously accepted items again, with the HAProxy binary that is installed now.
   * @throws `http-proxy-missing`, `http-proxy-failed`
   */
  async recheck(state: DesiredProxyState): Promise<void> {
    await this.#requireSupportedVersion()
    const rejection = await this.#checkItems(state, [...this.#passed])
    if (rejection !== undefined) throw proxyFailed(rejection.reason)
  }

  /** Throws if HAProxy is too old. An old version may accept the configuration and then fail on requests. */
  async #requireSupportedVersion(): Promise<void> {
    const reason = await whyTooOld(this.#processes, 'haproxy')
    if (reason !== undefined)
      throw proxyMissing(`${reason}, or serve from other nodes (shoal swarm update --http-nodes)`)
  }

  /** Marks each item as passed or rejected. If items conflict with each other, the earlier items pass. */
  async #validate(state: DesiredProxyState, ids: readonly string[]): Promise<void> {
    const rejection = await this.#checkItems(state, ids)
    const general = rejection === undefined || ids.length === 0 ? rejection : await this.#checkItems(state, [])
    if (general !== undefined) throw proxyFailed(general.reason)
    for (const id of rejection === undefined ? ids : await this.#bisect(state, [], ids, rejection)) this.#passed.add(id)
  }

  /**
   * Finds and rejects the suspects that HAProxy does not accept together with the good items. Returns all good items.
   */
  async #bisect(
    state: DesiredProxyState,
    good: readonly string[],
    suspects: readonly string[],
    known?: ConfigErrors,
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

  /** Validates a configuration in which only these routes and certificates are enabled. */
  async #checkItems(state: DesiredProxyState, ids: readonly string[]): Promise<ConfigErrors | undefined> {
    const folder = this.#files.stagingFolder
    const open = new Set(ids)
    const paths = { folder, controlSocket: `${folder}/c.sock`, listen: PLACEHOLDER_ADDRESSES }
    const rendered = renderProxyConfig(state, paths, new Map(), id =>
      open.has(id) ? undefined : 'not being validated',
    )
    const output = await this.#files.withStagedFiles(rendered.files, async () => {
      const first = await this.#checkFile(`${folder}/${CONFIG_FILE}`)
      // Retry once if HAProxy failed without an alert, since the process may have been killed.
      return first?.some(line => ALERT_LINE_PREFIX.test(line)) === false
        ? this.#checkFile(`${folder}/${CONFIG_FILE}`)
        : first
    })
    return output === undefined
      ? undefined
      : { reason: summarizeAlerts(output, folder), blamed: attributeErrors(output, rendered, folder) }
  }

  /** Runs `haproxy -c`. Returns the output if the file is invalid. */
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
    if (!ALERT_LINE_PREFIX.test(line) || ERROR_SUMMARY_LINE.test(line)) return []
    const next = output[at + 1] ?? '['
    return next.startsWith('[') ? line : `${line} ${next.trim()}`
  })
  const text = (alerts.length > 0 ? alerts : output)
    .map(line => line.replace(ALERT_LINE_PREFIX, ''))
    .join(' ')
    .replaceAll(`${folder}/`, '')
    .replaceAll(/(?:parsing )?\[haproxy\.cfg:\d+\] ?:? ?/g, '')
    .replaceAll(/error detected in \w+ '[^']*' /g, '')
    // Shorten long words: HAProxy quotes a whole rule before it says what is wrong.
    .replaceAll(/(\S{40})\S{20,}/g, '$1…')
  return text.slice(0, REASON_LENGTH_MAX) || 'it ends without a message'
}

/** Attributes HAProxy's alerts to routes and certificates, by line number or file name. */
function attributeErrors(
  output: readonly string[],
  { files, items }: RenderedProxyConfig,
  folder: string,
): ReadonlyMap<string, string> {
  const config = (files[CONFIG_FILE] ?? '').split('\n')
  const blamed = new Map<string, string>()
  for (const [at, line] of output.entries()) {
    if (!ALERT_LINE_PREFIX.test(line)) continue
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
