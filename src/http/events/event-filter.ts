import type { EventMessage } from '../../api/engine/engine-json.ts'
import { matchesLabel } from '../convert/network-filter.ts'
import type { Filters } from '../../api/engine/filters.ts'

/** Filters by object type. Unknown filters are ignored, as in dockerd. */
const TYPES: readonly string[] = [
  'config',
  'container',
  'daemon',
  'network',
  'node',
  'plugin',
  'secret',
  'service',
  'volume',
]

/**
 * Applies the filters of GET /events. A filter named like an object type keeps only events of that type, by id or name
 * (or a prefix).
 */
export function matchesEvent(event: EventMessage, filters: Filters): boolean {
  return Object.entries(filters).every(([name, values]) => values.length === 0 || matchesOne(event, name, values))
}

function matchesOne(event: EventMessage, name: string, values: readonly string[]): boolean {
  const attributes = event.Actor?.Attributes ?? {}
  switch (name) {
    case 'event':
      return values.some(value => event.Action === value || event.Action?.startsWith(`${value}:`) === true)
    case 'type':
      return values.includes(event.Type ?? '')
    case 'scope':
      return values.includes(event.scope ?? '')
    case 'label':
      return values.every(value => matchesLabel(attributes, value))
    case 'image':
      return values.some(value =>
        [event.Type === 'image' ? event.Actor?.ID : undefined, attributes.image, attributes.name].some(image =>
          isImage(image, value),
        ),
      )
    default:
      return (
        !TYPES.includes(name) ||
        (event.Type === name &&
          values.some(
            value => event.Actor?.ID?.startsWith(value) === true || attributes.name?.startsWith(value) === true,
          ))
      )
  }
}

/** Compares with or without the tag. */
function isImage(image: string | undefined, wanted: string): boolean {
  return image !== undefined && (image === wanted || image.replace(/:[^:/]*$/, '') === wanted)
}
