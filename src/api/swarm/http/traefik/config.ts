import type { Labels } from '../../labels/label-values.ts'
import { badLabelText, unknownName, type Label } from '../http-values.ts'
import type { LabelReport } from '../label-report.ts'
import { TraefikOptions } from './options.ts'

/** Traefik's labels of a service, by the names of its routers, services and middlewares in lower case. */
export interface TraefikConfig {
  readonly routers: ReadonlyMap<string, TraefikOptions>
  readonly services: ReadonlyMap<string, TraefikOptions>
  readonly middlewares: ReadonlyMap<string, TraefikOptions>
}

const SECTIONS = ['routers', 'services', 'middlewares'] as const

/** Traefik ignores the case of names. */
export function lowerCase(text: string): string {
  const lower = text.toLowerCase()
  // Some non-ASCII letters get longer in lower case, which would break offsets into the original label name.
  return lower.length === text.length ? lower : text.replaceAll(/[A-Z]/g, letter => letter.toLowerCase())
}

/** The name of a router, service or middleware without the provider suffix `@docker` or `@swarm`. */
export function nameWithoutProvider(text: string): string {
  return lowerCase(text.trim()).replace(/@(?:docker|swarm)$/, '')
}

/** Labels that begin with `prefix`, in the order of their names, with the rest of the name in lower case. */
export function labelsUnder(labels: Labels, prefix: string): readonly (readonly [rest: string, label: Label])[] {
  return Object.entries(labels)
    .filter(([name]) => name.slice(0, prefix.length).toLowerCase() === prefix)
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([name, value]) => [lowerCase(name.slice(prefix.length)), { name, value }])
}

/** @throws ShoalError `invalid-spec` for labels of TCP and UDP, and for unknown sections */
export function readTraefikConfig(labels: Labels, report: LabelReport): TraefikConfig {
  for (const protocol of ['tcp', 'udp']) {
    const [, label] = labelsUnder(labels, `traefik.${protocol}.`)[0] ?? []
    if (label !== undefined)
      throw badLabelText(label, `the ingress is for HTTP; publish the ${protocol.toUpperCase()} port of the service`)
  }
  const found = { routers: new Groups(), services: new Groups(), middlewares: new Groups() }
  for (const [rest, label] of labelsUnder(labels, 'traefik.http.')) {
    const [section = '', name = ''] = rest.split('.', 2)
    const option = rest.slice(section.length + name.length + 2)
    const group = SECTIONS.find(known => known === section)
    if (group === undefined) throw unknownName(label, section, SECTIONS)
    if (name === '' || option === '') throw badLabelText(label, 'its name is not whole: NAME.OPTION is missing')
    found[group].add(name, option, label)
  }
  return {
    routers: found.routers.options(report),
    services: found.services.options(report),
    middlewares: found.middlewares.options(report),
  }
}

class Groups {
  readonly #labels = new Map<string, Map<string, Label>>()

  add(name: string, option: string, label: Label): void {
    const group = this.#labels.get(name) ?? new Map<string, Label>()
    const same = group.get(option)
    if (same !== undefined) throw badLabelText(label, `it is the same as ${same.name}; leave one of them out`)
    this.#labels.set(name, group.set(option, label))
  }

  options(report: LabelReport): ReadonlyMap<string, TraefikOptions> {
    return new Map([...this.#labels].map(([name, labels]) => [name, new TraefikOptions(labels, report)]))
  }
}
