import { parseFilters } from '../convert/filters.ts'
import { Query } from '../server/query.ts'
import { OWN_LABEL } from './views.ts'

/**
 * The first filter on a field that views hide, without its value. Filters run before views, so such a filter would let
 * a role below admin confirm guesses of hidden values.
 */
export function hiddenFilter(query: Query): string | undefined {
  for (const [name, values] of Object.entries(parseFilters(query.text('filters'))))
    for (const value of values) {
      const [key = ''] = value.split('=', 1)
      if ((name === 'label' || name === 'label!') && !OWN_LABEL.test(key)) return `${name}=${key}`
      if (name === 'annotation' || name === 'volume') return name
      if (name === 'event' && /^exec_\w+:/.test(value)) return 'event with a command'
    }
  return undefined
}

/** Turns off the `details` of log lines, which contain environment values and labels. */
export function withoutDetails(query: Query): Query {
  return withDetails(query, '0')
}

/** Limits log `details` to the service, task and node ids, which clients need to name each line's source. */
export function withContextOnly(query: Query): Query {
  return withDetails(query, 'context')
}

function withDetails(query: Query, value: string): Query {
  if (!query.flag('details')) return query
  const params = new URLSearchParams(query.toString())
  params.set('details', value)
  return new Query(params.toString())
}
