import type { Labels } from '../labels/label-values.ts'
import { badLabelText, shown, switchOf, unknownName, type Label } from './http-values.ts'
import { CLUSTER_LABELS } from './ingress-settings.ts'
import type { LabelReport } from './label-report.ts'
import { ASSETS_LABEL, readAssetSettings } from './own-assets.ts'
import { TRANSPORT_NAMES } from './own-transport.ts'

export const PREFIX = 'shoal.http.'
/** The label names that 0.1.0 knows. */
const NAMES_IN_0_1_0 = [
  ...(['host', 'port', 'path', 'strip', 'tls', 'redirect', 'www', 'sticky', 'weight', 'auth'] as const),
  ...(['forward-auth', 'forward-auth-headers', 'rate', 'body', 'allow', 'protocol'] as const),
]
const NAMES = [
  ...NAMES_IN_0_1_0,
  ...TRANSPORT_NAMES,
  ...(['cors', 'cors-methods', 'cors-headers', 'cors-expose', 'cors-credentials', 'cors-max-age'] as const),
  ...(['compress', 'redirect-paths', 'maintenance', 'maintenance-allow', 'assets'] as const),
]
export type Name = (typeof NAMES)[number]
/** Groups of labels that end with the name of a header. */
const HEADER_GROUPS = ['headers', 'request-headers'] as const
export type HeaderGroup = (typeof HEADER_GROUPS)[number]
/** By label name: the only boolean values that version 0.1.0 understands. */
const SWITCHES_IN_0_1_0: ReadonlyMap<string, RegExp> = new Map([
  ['tls', /^off$/],
  ['redirect', /^off$/i],
  ['sticky', /^(?:true|false)$/i],
])
const SETS_MAX = 50
const SET_LABEL = /^routes\.([\w-]{1,63})\.(.*)$/s

/** One set of `shoal.http.*` labels: some hosts and paths, with their port and settings. */
export class OwnLabelSet {
  /** The prefix of this set's labels, not counting inherited ones. */
  readonly prefix: string
  readonly #labels: ReadonlyMap<string, Label>
  /** @param labels keyed by name without the prefix */
  constructor(prefix: string, labels: ReadonlyMap<string, Label>) {
    this.prefix = prefix
    this.#labels = labels
  }

  label(name: Name): Label | undefined {
    return this.#labels.get(name)
  }

  /** Reads the value of a label; undefined when it is absent. */
  readonly read = <T>(name: Name, reader: (label: Label) => T): T | undefined => {
    const label = this.label(name)
    return label === undefined ? undefined : reader(label)
  }

  /**
   * Returns the label `name`, if set.
   * @throws ShoalError `invalid-spec` if it is absent, but this set has one of its `subOptions`
   */
  parentLabel(name: Name, subOptions: readonly Name[]): Label | undefined {
    const parent = this.label(name)
    const orphan = subOptions.map(each => this.label(each)).find(label => label?.name.startsWith(this.prefix) === true)
    if (parent === undefined && orphan !== undefined)
      throw badLabelText(orphan, `it needs the label ${this.prefix}${name} beside it`)
    return parent
  }

  headers(group: HeaderGroup): readonly (readonly [header: string, label: Label])[] {
    return [...this.#labels].flatMap(([rest, label]) =>
      rest.startsWith(`${group}.`) ? [[rest.slice(group.length + 1), label] as const] : [],
    )
  }
}

/**
 * Groups labels into the default set `shoal.http.*` and the named sets `shoal.http.routes.NAME.*`. Named sets inherit
 * the default set's labels, so that additional ports are equally protected; an empty value unsets an inherited label.
 * @throws ShoalError `invalid-spec` for an unknown label
 */
export function labelSets(labels: Labels, report: LabelReport): readonly OwnLabelSet[] {
  const common = new Map<string, Label>()
  const named = new Map<string, Map<string, Label>>()
  for (const [name, value] of Object.entries(labels)) {
    if (!name.startsWith(PREFIX)) continue
    const label = { name, value }
    const [, set, rest = name.slice(PREFIX.length)] = SET_LABEL.exec(name.slice(PREFIX.length)) ?? []
    checkName(label, rest)
    if (rest === 'assets' && set !== undefined)
      throw badLabelText(label, `it is for the whole service; write ${ASSETS_LABEL}`)
    if (rest === 'assets') readAssetSettings(labels)
    if (set !== undefined || !(isHeader(rest) || NAMES_IN_0_1_0.some(known => known === rest)))
      report.needsNewerNodes(label)
    if (switchOf(label) !== undefined && SWITCHES_IN_0_1_0.get(rest)?.test(value.trim()) === false)
      report.needsNewerNodes(label)
    if (set === undefined) common.set(rest, label)
    else named.set(set, (named.get(set) ?? new Map<string, Label>()).set(rest, label))
    if (named.size > SETS_MAX) throw badLabelText(label, `a service has at most ${SETS_MAX} named sets of routes`)
  }
  addShortHost(labels, common)
  const others = [...named.keys()].sort().map(set => {
    const all = new Map([...common, ...(named.get(set) ?? [])])
    for (const [rest, { value }] of named.get(set) ?? []) if (value === '' && !isHeader(rest)) all.delete(rest)
    return new OwnLabelSet(`${PREFIX}routes.${shown(set)}.`, all)
  })
  return common.has('host') || others.length === 0 ? [new OwnLabelSet(PREFIX, common), ...others] : others
}

function addShortHost(labels: Labels, common: Map<string, Label>): void {
  const value = labels['shoal.http']
  if (value === undefined) return
  const label = { name: 'shoal.http', value }
  if (common.has('host')) throw badLabelText(label, `it is short for ${PREFIX}host; leave one of them out`)
  common.set('host', label)
}

export function isOwnLabel(name: string): boolean {
  return name === 'shoal.http' || name.startsWith(PREFIX)
}

/** @param rest what follows `shoal.http.` */
export function isKnownName(rest: string): boolean {
  return isHeader(rest) || NAMES.some(known => known === rest)
}

function isHeader(rest: string): boolean {
  return HEADER_GROUPS.some(group => rest.startsWith(`${group}.`))
}

function checkName(label: Label, rest: string): void {
  if (isKnownName(rest)) return
  if (CLUSTER_LABELS.includes(label.name))
    throw badLabelText(label, 'it is for the cluster, not for a service; set it with shoal swarm update')
  const [first = ''] = rest.split('.', 1)
  if (first === 'routes') throw badLabelText(label, `write ${PREFIX}routes.NAME.port, with letters, digits, - and _`)
  const known = [...NAMES, ...[...HEADER_GROUPS, 'routes'].map(group => `${group}.NAME`)]
  throw unknownName(label, rest === first ? rest : `${first}.NAME`, known)
}
