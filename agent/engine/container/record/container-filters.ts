import { ShoalError } from '../../../../src/base/errors.ts'
import { namePatterns } from '../../../../src/base/text/name-patterns.ts'
import { booleanFilter, checkFilters, matchesLabels } from '../../filters.ts'
import { portsOf } from './container-json.ts'
import { isTask, type ContainerRecord } from './container-record.ts'
import type { Filters } from '../../../../src/api/engine/filters.ts'

export const CONTAINER_FILTERS: readonly string[] = [
  'ancestor',
  'annotation',
  'before',
  'exited',
  'expose',
  'health',
  'id',
  'is-task',
  'isolation',
  'label',
  'name',
  'network',
  'publish',
  'since',
  'status',
  'volume',
]
const STATUSES: readonly string[] = ['created', 'running', 'paused', 'restarting', 'removing', 'exited', 'dead']
const HEALTHS: readonly string[] = ['none', 'starting', 'healthy', 'unhealthy']

/** Values that filters refer to, resolved once for a whole list. */
export interface FilterFacts {
  /** Image ids that `ancestor` resolves to. */
  readonly ancestors: ReadonlySet<string> | undefined
  /** Creation times of the containers named by `before` and `since`. */
  readonly beforeMs: number | undefined
  readonly sinceMs: number | undefined
  /** The compiled patterns of `name`. */
  readonly fitsName?: (name: string) => boolean
  /** The ids of the containers that `name` finds by another name than their own. */
  readonly namedIds?: ReadonlySet<string>
}

/** @throws `invalid-filter` (invalid-argument) */
export function checkContainerFilters(filters: Filters): void {
  checkFilters(filters, CONTAINER_FILTERS)
  const refuse = (key: string, what: string, known: readonly string[]): void => {
    const bad = filters[key]?.find(value => !known.includes(value))
    if (bad !== undefined)
      throw new ShoalError(
        'invalid-argument',
        'invalid-filter',
        `invalid filter '${key}=${bad}': invalid value for ${what} (${bad}): must be one of ${known.join(', ')}`,
      )
  }
  refuse('status', 'state', STATUSES)
  refuse('health', 'health', HEALTHS)
  const exited = filters['exited']?.find(value => !/^-?\d+$/.test(value))
  if (exited !== undefined)
    throw new ShoalError(
      'invalid-argument',
      'invalid-filter',
      `invalid filter 'exited=${exited}': strconv.Atoi: parsing ${JSON.stringify(exited)}: invalid syntax`,
    )
  for (const key of ['publish', 'expose']) for (const value of filters[key] ?? []) checkPort(key, value)
}

/** Values of one filter combine with OR, different filters with AND. */
export function matchesFilters(record: ContainerRecord, filters: Filters, facts: FilterFacts): boolean {
  const any = (key: string, test: (value: string) => boolean): boolean =>
    filters[key] === undefined || filters[key].length === 0 || filters[key].some(test)
  const created = Date.parse(record.created)
  const wantsTasks = booleanFilter(filters, 'is-task')
  const fitsName = facts.fitsName ?? namePatterns(filters['name'])
  return (
    any('id', value => record.id.startsWith(value)) &&
    (fitsName(`/${record.name}`) || fitsName(record.name) || facts.namedIds?.has(record.id) === true) &&
    matchesLabels(filters['label'], record.config.Labels) &&
    matchesLabels(filters['annotation'], record.hostConfig.Annotations) &&
    any('status', value => record.state.status === value) &&
    any('health', value => (record.state.health?.Status ?? 'none') === value) &&
    any('exited', value => record.state.status === 'exited' && record.state.exitCode === Number(value)) &&
    any('volume', value =>
      record.mounts.some(mount => mount.Name === value || mount.Destination === value || mount.Source === value),
    ) &&
    any('network', value => onNetwork(record, value)) &&
    portsMatch(record, filters['publish'] ?? [], filters['expose'] ?? []) &&
    (wantsTasks === undefined || wantsTasks === isTask(record)) &&
    (facts.ancestors === undefined || facts.ancestors.has(record.imageId)) &&
    (facts.beforeMs === undefined || created < facts.beforeMs) &&
    (facts.sinceMs === undefined || created > facts.sinceMs)
  )
}

function onNetwork(record: ContainerRecord, wanted: string): boolean {
  const endpoints = { ...record.endpoints, ...record.sandbox?.endpoints }
  const mode = record.hostConfig.NetworkMode === 'default' ? 'bridge' : record.hostConfig.NetworkMode
  return (
    wanted in endpoints ||
    (mode === wanted && record.hasLeftMode !== true) ||
    Object.values(endpoints).some(
      endpoint =>
        endpoint.NetworkID !== undefined && endpoint.NetworkID !== '' && endpoint.NetworkID.startsWith(wanted),
    )
  )
}

/** As in dockerd, publish and expose combine with OR, and match ports of running containers only. */
function portsMatch(record: ContainerRecord, publish: readonly string[], expose: readonly string[]): boolean {
  if (publish.length === 0 && expose.length === 0) return true
  return portsOf(record).some(
    ({ PublicPort, PrivatePort, Type }) =>
      publish.some(value => PublicPort !== undefined && portMatches(value, PublicPort, Type ?? 'tcp')) ||
      expose.some(value => PrivatePort !== undefined && portMatches(value, PrivatePort, Type ?? 'tcp')),
  )
}

/** @throws `invalid-filter` */
function checkPort(key: string, value: string): void {
  const refuse = (why: string): ShoalError => new ShoalError('invalid-argument', 'invalid-filter', why)
  if (value.includes(':')) throw refuse(`filter for '${key}' should not contain ':': ${value}`)
  const [range = '', protocol = 'tcp'] = value.split('/')
  const bad = range.split('-').find(port => !/^\d+$/.test(port))
  if (range === '') throw refuse(`error while looking up for ${key} ${value}: empty string specified for ports`)
  if (bad !== undefined)
    throw refuse(
      `error while looking up for ${key} ${value}: strconv.ParseUint: parsing ${JSON.stringify(bad)}: invalid syntax`,
    )
  const [from = '', to = from] = range.split('-')
  if (Number(to) < Number(from))
    throw refuse(`error while looking up for ${key} ${value}: invalid range specified for port: ${range}`)
  if (protocol === '') throw refuse(`error while looking up for ${key} ${value}: invalid proto: ${protocol}`)
}

/** Matches a port against a filter such as "80", "80/udp" or "80-90/tcp". */
function portMatches(pattern: string, port: number, protocol: string): boolean {
  const [range = '', wanted = 'tcp'] = pattern.split('/')
  const [from = '', to = from] = range.split('-')
  return wanted === protocol && port >= Number(from) && port <= Number(to)
}
