/** The order in which the services of `shoal up` stop: the reverse of `depends_on`. */
import type { Annotations } from '../../generated/specs.ts'
import { readDependsOnLabel } from './depends-on.ts'
import { orReason } from './label-values.ts'
import { isComposeService, stackOf } from '../stack.ts'

/** Of services or tasks that are all to stop, those that none of the others depends on. Empty only if `all` is. */
export function firstToStop<T>(all: readonly T[], serviceOf: (each: T) => Annotations | undefined): readonly T[] {
  const needed = new Set(all.flatMap(each => dependenciesOf(serviceOf(each))))
  const free = all.filter(each => !needed.has(serviceOf(each)?.name ?? ''))
  // Tasks of different versions can depend on each other.
  return free.length > 0 ? free : all
}

function dependenciesOf(service: Annotations | undefined): readonly string[] {
  const found = isComposeService(service) ? orReason(() => readDependsOnLabel(service?.labels ?? {})) : []
  return typeof found === 'string' ? [] : found.map(({ name }) => `${stackOf(service)}_${name}`)
}
