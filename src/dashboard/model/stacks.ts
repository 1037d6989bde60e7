import { groupBy } from '../../base/group-by.ts'
import { HEALTH_TONES } from './health.ts'
import type { Overview, ServiceSummary } from './overview.ts'

export interface StackSummary {
  readonly name: string
  readonly services: readonly ServiceSummary[]
  /** Tasks of all its services. */
  readonly running: number
  readonly wanted: number
  /** The service with the worst health, which stands for the stack's. */
  readonly worst: ServiceSummary
}

/** The stacks that have services: unhealthy ones first, then by name. */
export function stackSummaries({ services: all }: Overview): readonly StackSummary[] {
  const levels = Object.keys(HEALTH_TONES)
  const rank = ({ health }: ServiceSummary): number => levels.indexOf(health.level)
  const urgency = ({ worst }: StackSummary): number => (worst.health.reason === '' ? levels.length : rank(worst))
  return [...groupBy([...all.values()], ({ service }) => service.stack)]
    .filter(([name]) => name !== '')
    .map(([name, services]): StackSummary => ({
      name,
      services,
      running: services.reduce((sum, { running }) => sum + running, 0),
      wanted: services.reduce((sum, { wanted }) => sum + wanted, 0),
      worst: services.reduce((worst, each) => (rank(each) < rank(worst) ? each : worst)),
    }))
    .sort((one, other) => urgency(one) - urgency(other) || one.name.localeCompare(other.name, 'en', { numeric: true }))
}

/** The path of a stack in the API. @param part such as `rollback` */
export function stackPath(name: string): `/shoal/stacks/${string}`
export function stackPath<Part extends string>(name: string, part: Part): `/shoal/stacks/${string}/${Part}`
export function stackPath(name: string, part?: string): string {
  return `/shoal/stacks/${encodeURIComponent(name)}${part === undefined ? '' : `/${part}`}`
}
