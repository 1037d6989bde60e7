import { isIP } from 'node:net'
import { PORT_MAX, portRange, shortPorts } from '../../short-ports.ts'
import type { KeyPath } from '../../model.ts'
import type { PortModel } from '../../model-service.ts'
import { scalarText } from '../yaml/plain-scalar.ts'
import type { MapTree, Tree } from '../yaml/tree.ts'
import { deduplicate, joinLists, listWithPositions, object, reportRepeated } from './collections.ts'
import { choice, text, integer } from './scalars.ts'
import { refuse, composeOnly, type Reader, type Shape } from './shape.ts'

/**
 * How many values each port of a range counts as towards the stack's size limit. One range over all ports still fits.
 */
const SHORT_FORM_VALUES = 3

const longPort = object<PortModel>({
  target: integer({ to: PORT_MAX }),
  published: {
    read(tree, path, reader) {
      // A literal empty value means that the cluster assigns the port.
      if (tree.kind === 'scalar' && tree.value === '' && tree.isInterpolated !== true) return undefined
      return integer({ to: PORT_MAX }).read(tree, path, reader)
    },
  },
  protocol: text,
  mode: choice(['ingress', 'host'], true),
  host_ip: composeOnly({
    read(tree, path, reader) {
      const ip = text.read(tree, path, reader)
      if (ip === undefined || ip === '' || isIP(ip) !== 0) return ip
      reader.fault(tree.place, path, `"${ip}" is no IP address`)
      return undefined
    },
  }),
  name: composeOnly(text),
  app_protocol: composeOnly(text),
})

/** Ports in all forms, expanded to one item for each published port. */
export const ports: Shape<readonly PortModel[]> = {
  read(tree, path, reader) {
    if (tree.kind !== 'list') return refuse(tree, path, reader, 'a list')
    reportRepeated(tree.items, path, reader)
    const read = tree.items.flatMap((item, index) =>
      portsOf(item, [...path, index], reader).map(value => ({ value, place: item.place })),
    )
    return deduplicate(listWithPositions(read, reader.places), reader, portKey)
  },
  merge(earlier, later, places) {
    const laterPorts = new Set(later)
    const byNumber = new Map<number | undefined, PortModel[]>()
    for (const port of later)
      if (byNumber.get(port.published)?.push(port) === undefined) byNumber.set(port.published, [port])
    const successor = (port: PortModel): PortModel | undefined =>
      port.published === undefined ? undefined : byNumber.get(port.published)?.find(other => takesPlaceOf(other, port))
    return joinLists(earlier, later, places, port => portKey(laterPorts.has(port) ? port : (successor(port) ?? port)))
  },
  write: value => value.map(port => shortFormWithHostIp(port) ?? longPort.write?.(port)),
}

/** Version 3 files support a host address only in the short form. */
function shortFormWithHostIp({
  host_ip: ip,
  target,
  published,
  protocol,
  mode,
  ...more
}: PortModel): string | undefined {
  if (ip === undefined || mode !== 'ingress' || protocol === undefined || Object.keys(more).length > 0) return undefined
  return `${ip.includes(':') ? `[${ip}]` : ip}:${published ?? ''}:${target ?? ''}/${protocol}`
}

function portKey(port: PortModel): string {
  return [port.host_ip, port.published, port.target, port.protocol ?? 'tcp', port.mode ?? 'ingress'].join(' ')
}

/** A published port has one target, so a later file overrides it. */
function takesPlaceOf(later: PortModel, earlier: PortModel): boolean {
  const isSame =
    later.published !== undefined &&
    later.published === earlier.published &&
    (later.protocol ?? 'tcp') === (earlier.protocol ?? 'tcp')
  const [one = '', other = ''] = [later.host_ip, earlier.host_ip]
  return isSame && (one === other || one === '' || other === '')
}

/** Expands a published range to one mapping per port. `docker stack deploy` supports ranges only in the short form. */
function expandRange(tree: MapTree, reader: Reader): readonly MapTree[] {
  const published = tree.entries.find(entry => entry.key === 'published')?.value
  const text = published?.kind === 'scalar' ? scalarText(published.value) : ''
  const range = text.includes('-') ? portRange(text) : undefined
  if (range === undefined) return [tree]
  reader.markComposeOnly()
  spendOnRange(range.to - range.from, tree.entries.length, tree, reader)
  return Array.from({ length: range.to - range.from + 1 }, (_, index) => ({
    ...tree,
    entries: tree.entries.map(entry =>
      entry.value === published ? { ...entry, value: { ...published, value: range.from + index } as Tree } : entry,
    ),
  }))
}

function portsOf(tree: Tree, path: KeyPath, reader: Reader): readonly PortModel[] {
  if (tree.kind === 'map') {
    if (!tree.entries.some(entry => entry.key === 'target'))
      reader.warnOrFault(tree.place, path, 'the port of the containers is missing: target')
    return expandRange(tree, reader).flatMap(each => longPort.read(each, path, reader) ?? [])
  }
  const isShort = tree.kind === 'scalar' && ['string', 'number'].includes(typeof tree.value)
  if (!isShort) {
    refuse(tree, path, reader, 'a port such as "8080:80" or a mapping')
    return []
  }
  if (tree.isBroken === true) return []
  const source = scalarText(tree.value)
  const read = shortPorts(source)
  if (typeof read === 'string') {
    reader.fault(tree.place, path, `"${source}" is no port: ${read}`)
    return []
  }
  spendOnRange(read.length - 1, SHORT_FORM_VALUES, tree, reader)
  return read
}

function spendOnRange(copies: number, values: number, tree: Tree, reader: Reader): void {
  const texts =
    tree.kind === 'map' ? tree.entries.map(({ key, value }) => key + (value.kind === 'scalar' ? value.source : '')) : []
  const size = { values: copies * Math.max(values, SHORT_FORM_VALUES), bytes: copies * texts.join('').length }
  reader.budget.spend(size, 'port ranges', tree.place)
}
