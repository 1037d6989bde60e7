import { wildcardOver } from '../../../../api/swarm/http/certificate-names.ts'
import { isAddress, readHost } from '../../../../api/swarm/http/http-values.ts'
import { TAKES_ROUTES_FROM } from '../../../../api/swarm/http/route-conflicts.ts'
import { readTraefikRule } from '../../../../api/swarm/http/traefik/rule.ts'
import { orReason } from '../../../../api/swarm/labels/label-values.ts'
import { HTTP_KEY, httpLabels } from '../../../../compose/http-labels.ts'
import type { KeyPath } from '../../../../compose/model.ts'
import type { PreviewRewriteContext } from './context.ts'
import { previewHost, type PreviewHost } from './hosts.ts'

const HOST_LABEL = /^shoal\.http(?:(?:\.routes\.[^.]+)?\.host)?$/
const TRAEFIK_RULE_LABEL = /^traefik\.http\.routers\.[^.]+\.rule$/i
/** Captures the last part of a `shoal.http.*` label's name. */
const HTTP_LABEL_SUFFIX = /^shoal\.http\.(?:routes\.[^.]+\.)?([a-z-]+)$/
/** Matches a host name, service name or secret name within a label's value. */
const NAME_IN_LABEL_VALUE = /(?:\*\.)?[\p{L}\p{N}_](?:[\p{L}\p{N}_.-]*[\p{L}\p{N}_])?/gu
const LABEL_WITH_NAMES = /^(?:shoal\.(?:http|depends-on$|up\.host$|reaches$|takes-routes-from$)|traefik\.)/i

/** A label and its key path in the Compose model. For `x-shoal-http`, the path is that of the equivalent key. */
interface LabelWithPath {
  readonly name: string
  readonly value: string
  readonly path: KeyPath
}

/** Gives the routes of all services the preview's host names. */
export class PreviewRouteRewriter {
  readonly #context: PreviewRewriteContext
  /** Maps production host names to preview host names. */
  readonly #hosts = new Map<string, PreviewHost>()
  /** The preview's host names, keyed by service. */
  readonly #served = new Map<string, PreviewHost[]>()

  constructor(context: PreviewRewriteContext) {
    this.#context = context
    for (const service of Object.keys(context.model.services))
      for (const label of this.#labelsOf(service))
        for (const host of this.#hostsIn(label)) {
          const served = this.#served.get(service) ?? []
          this.#served.set(service, [...served, this.#mapHost(host, label)])
        }
  }

  /** The preview's host names by service, in the order of the file. */
  get served(): ReadonlyMap<string, readonly PreviewHost[]> {
    return this.#served
  }

  /** Finds the production host names that occur in a text. */
  mentionedIn(text: string): readonly string[] {
    return [...text.matchAll(NAME_IN_LABEL_VALUE)].flatMap(([word]) =>
      this.#hosts.has(word.toLowerCase()) ? word : [],
    )
  }

  /** The label's value in the preview; undefined if the preview does not have the label. */
  valueOf(service: string, label: LabelWithPath): string | undefined {
    const { name, value, path } = label
    if (this.#context.isOverridden(path)) return value
    if (/^caddy(?:_\d+)?(?:\.|$)/.test(name)) {
      this.#context.noteChange("no labels for Caddy, which have production's host names", service)
      return undefined
    }
    if (!LABEL_WITH_NAMES.test(name)) return value
    const setting = HTTP_LABEL_SUFFIX.exec(name)?.[1]
    // Drop the www redirect and Traefik's tls.domains: both would add host names that no wildcard covers.
    if (setting === 'www' || /^traefik\..*\.tls\.domains\[/i.test(name)) return undefined
    if (setting === 'tls' && value.trim().startsWith('secret:')) return this.certificateOf(service) ?? 'auto'
    if (setting === 'tls' && value.trim() === 'auto') return this.certificateOf(service) ?? value
    if (name === 'shoal.http.maintenance') return value
    const next = value.replace(
      NAME_IN_LABEL_VALUE,
      word => this.#hosts.get(normalizeHost(word))?.host ?? this.#objectName(word),
    )
    if (name === TAKES_ROUTES_FROM && next === value) return undefined
    if (setting === 'auth' && next === value && value !== '')
      this.#context.addError(
        path,
        `this secret is production's; set ${name} in ${this.#context.plan.file}, to the same or to another secret`,
      )
    return HOST_LABEL.test(name) ? [...new Set(next.split(/\s*,\s*/))].join(',') : next
  }

  /** The service's `shoal.http.tls` value, if all its hosts are under a wildcard certificate stored in one secret. */
  certificateOf(service: string): string | undefined {
    const [first, ...others] = new Set(this.#served.get(service)?.map(({ wildcard }) => wildcard?.tls))
    return others.length === 0 && first?.startsWith('secret:') === true ? first : undefined
  }

  /** Renames a service or secret of this stack for the preview: `shop_db` becomes `shop-pr-42_db`. */
  #objectName(word: string): string {
    const { model, plan, stack } = this.#context
    const secret = Object.entries(model.secrets).find(([key, { name }]) => (name ?? `${plan.of}_${key}`) === word)
    if (secret !== undefined) return secret[1].external === true ? word : `${stack}_${secret[0]}`
    const key = word.slice(plan.of.length + 1)
    return word.startsWith(`${plan.of}_`) && Object.hasOwn(model.services, key) ? `${stack}_${key}` : word
  }

  #labelsOf(name: string): readonly LabelWithPath[] {
    const service = this.#context.model.services[name] ?? {}
    const placed = (labels: Readonly<Record<string, string>> = {}, ...path: KeyPath): readonly LabelWithPath[] =>
      Object.entries(labels).map(([label, value]) => ({ name: label, value, path: [...path, label] }))
    return [
      ...httpLabels(service[HTTP_KEY]),
      ...placed(service.deploy?.labels, 'deploy', 'labels'),
      ...placed(service.labels, 'labels'),
    ].map(label => ({ ...label, path: ['services', name, ...label.path] }))
  }

  #hostsIn(label: LabelWithPath): readonly string[] {
    if (HOST_LABEL.test(label.name)) return label.value.split(/[\s,]+/).flatMap(word => normalizeHost(word) || [])
    if (!/^traefik\.(?:(?:http|tcp|udp)\.routers\.[^.]+|(?:[^.]+\.)?frontend)\.rule$/i.test(label.name)) return []
    const matches = TRAEFIK_RULE_LABEL.test(label.name) ? orReason(() => readTraefikRule(label)) : ''
    const hosts = typeof matches === 'string' ? [undefined] : matches.map(({ host }) => host)
    if (hosts.includes(undefined) && !this.#context.isOverridden(label.path))
      this.#context.addError(
        label.path,
        "this rule could match production's requests, since only Host(`…`) can be rewritten; give previews " +
          `another one in ${this.#context.plan.file}`,
      )
    return hosts.filter(host => host !== undefined)
  }

  #mapHost(host: string, { path }: LabelWithPath): PreviewHost {
    const { slug, domains, previewHosts = [], file } = this.#context.plan
    if (this.#context.isOverridden(path) || previewHosts.includes(host))
      return { host, wildcard: domains.wildcards.find(({ domain }) => `*.${domain}` === wildcardOver(host)) }
    if (isAddress(host) && domains.given === undefined)
      this.#context.addError(
        path,
        `a preview needs a host name, not an address: use --preview-domain, or set one in ${file}`,
      )
    const next = previewHost(host, slug, domains)
    this.#hosts.set(host, next)
    return next
  }
}

/** Returns the canonical form of a host name, or an empty string if the word is not a host name. */
function normalizeHost(word: string): string {
  const read = orReason(() => ({ host: readHost({ name: '', value: word }, word) }))
  return typeof read === 'string' ? '' : read.host
}
