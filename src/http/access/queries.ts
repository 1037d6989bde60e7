/** What roles below admin may ask. A filter runs before a view, so it would confirm guesses of hidden values. */
import { parseFilters } from '../convert/filters.ts'
import { Query } from '../server/query.ts'
import { OWN_LABEL } from './views.ts'

/** The first filter that compares something that views hide, without its value. */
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

/** The details of log lines are environment values and labels. */
export function withoutDetails(query: Query): Query {
  return withDetails(query, '0')
}

/** Clients need the ids of service, task and node among the details, to name the source of each line. */
export function withContextOnly(query: Query): Query {
  return withDetails(query, 'context')
}

function withDetails(query: Query, value: string): Query {
  if (!query.flag('details')) return query
  const params = new URLSearchParams(query.toString())
  params.set('details', value)
  return new Query(params.toString())
}
