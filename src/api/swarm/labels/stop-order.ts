import type { Annotations } from '../../generated/specs.ts'
import { readDependsOnLabel } from './depends-on.ts'
import { orReason } from './label-values.ts'
import { isComposeService, stackOf } from '../stack.ts'

/**
 * The services or tasks to stop first, in reverse `depends_on` order (`shoal up` only): the ones that no other depends
 * on. Empty only if `all` is.
 */
export function firstToStop<T>(all: readonly T[], serviceOf: (each: T) => Annotations | undefined): readonly T[] {
  const needed = new Set(all.flatMap(each => dependenciesOf(serviceOf(each))))
  const free = all.filter(each => !needed.has(serviceOf(each)?.name ?? ''))
  // Tasks of different versions can form a dependency cycle. Then all stop together.
  return free.length > 0 ? free : all
}

function dependenciesOf(service: Annotations | undefined): readonly string[] {
  const found = isComposeService(service) ? orReason(() => readDependsOnLabel(service?.labels ?? {})) : []
  return typeof found === 'string' ? [] : found.map(({ name }) => `${stackOf(service)}_${name}`)
}
