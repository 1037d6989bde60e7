import { isAbsolute, posix, resolve } from 'node:path'
import type { KeyPath } from '../../model.ts'
import type { MountModel } from '../../model-service.ts'
import type { ScalarTree, Tree } from '../yaml/tree.ts'
import { deduplicate, joinLists, listWithPositions, object } from './collections.ts'
import { textMap } from './pairs.ts'
import { choice, fileMode, size, text, yesNo } from './scalars.ts'
import { refuse, composeOnly, type Reader, type Shape } from './shape.ts'

const PROPAGATIONS = ['rprivate', 'private', 'rshared', 'shared', 'rslave', 'slave']
/** A part between colons. A colon after a single letter belongs to a Windows path. */
const PART = /(?:^|:)((?:[a-z]:)?[^:]*)/gi
const FROM_PWD = /^\$\{?PWD\b/
const TYPES = ['volume', 'bind', 'tmpfs', 'cluster', 'npipe', 'image']

const longMount = object<Omit<MountModel, 'relative'>>({
  type: choice(TYPES, true),
  source: text,
  target: text,
  read_only: yesNo,
  consistency: text,
  bind: object<NonNullable<MountModel['bind']>>(
    {
      propagation: choice(PROPAGATIONS, true),
      create_host_path: yesNo,
      recursive: choice(['enabled', 'disabled', 'writable', 'readonly'], true),
      selinux: choice(['z', 'Z'], true),
    },
    { isLenient: true },
  ),
  volume: object<NonNullable<MountModel['volume']>>(
    { nocopy: yesNo, subpath: text, labels: textMap },
    { isLenient: true },
  ),
  tmpfs: object<NonNullable<MountModel['tmpfs']>>(
    { size: size({ acceptsNumber: true }), mode: fileMode },
    { isLenient: true },
  ),
  image: composeOnly(object<NonNullable<MountModel['image']>>({ subpath: text })),
})

/** Mounts of a service in short and long form. Later files replace mounts with the same target. */
export const mounts: Shape<readonly MountModel[]> = {
  read(tree, path, reader) {
    if (tree.kind !== 'list') return refuse(tree, path, reader, 'a list')
    const members = tree.items.map((item, index) => ({
      value: mountOf(item, [...path, index], reader),
      place: item.place,
    }))
    return deduplicate(listWithPositions(members, reader.places), reader, mountKey)
  },
  merge: (earlier, later, places) => joinLists(earlier, later, places, mountKey),
  write: value => value.map(mount => longMount.write?.(mount)),
}

function mountKey({ target = '' }: MountModel): string {
  return posix.normalize(target).replace(/(?<=.)\/$/, '')
}

function mountOf(tree: Tree, path: KeyPath, reader: Reader): MountModel | undefined {
  const mount =
    tree.kind === 'map'
      ? longMount.read(tree, path, reader)
      : tree.kind === 'scalar' && typeof tree.value === 'string'
        ? shortMount(tree, tree.value, path, reader)
        : refuse(tree, path, reader, 'a volume such as "data:/var/lib/data" or a mapping')
  if (mount === undefined) return undefined
  if (tree.kind === 'map') {
    const keys = tree.entries.map(entry => entry.key)
    if (!keys.includes('type')) reader.fault(tree.place, path, `the type is missing: ${TYPES.join(', ')}`)
    else if (!keys.includes('target'))
      reader.warnOrFault(tree.place, path, 'the path in the containers is missing: target')
  }
  if (mount.type !== 'bind') return mount
  if (mount.source === undefined || mount.source === '') {
    reader.fault(tree.place, path, 'a mount of type bind needs a source: a path of the hosts')
    return undefined
  }
  const source = hostPath(mount.source, reader)
  const written = tree.kind === 'map' ? tree.entries.find(({ key }) => key === 'source')?.value : tree
  const isRelative = source !== mount.source || (written?.kind === 'scalar' && FROM_PWD.test(written.source))
  const asksToWrite = mount.read_only === false || (tree.kind === 'scalar' && /[:,]rw(,[^:]*)?$/.test(tree.source))
  return reader.places.withPositions(
    { ...mount, source, ...(isRelative && { relative: { path: mount.source, asksToWrite } }) },
    reader.places.of(mount),
  )
}

/** A path on the client, made absolute. */
export const localPath: Shape<string> = {
  read(tree, path, reader) {
    const value = text.read(tree, path, reader)
    return value === undefined || value === '' ? value : hostPath(value, reader)
  },
}

/**
 * Makes a host path absolute: "~" is the client user's home, and relative paths start at the file's folder. A stack
 * file that was sent as text has no folder, so its paths stay unchanged.
 */
export function hostPath(path: string, reader: Pick<Reader, 'folder' | 'home'>): string {
  if (reader.folder === '') return path
  const full = path.startsWith('~') && reader.home !== undefined ? `${reader.home}${path.slice(1)}` : path
  return isAbsolute(full) || /^([a-z]:)?\\/i.test(full) || /^[a-z]:\//i.test(full) ? full : resolve(reader.folder, full)
}

/** "source:target:options", with optional source and options. */
function shortMount(tree: ScalarTree, source: string, path: KeyPath, reader: Reader): MountModel | undefined {
  const bad = (reason: string): undefined => {
    if (tree.isBroken !== true) reader.fault(tree.place, path, `"${source}" is no volume: ${reason}`)
    return undefined
  }
  if (source === '') return bad('it is empty')
  const parts = source.length < 3 ? [source] : [...source.matchAll(PART)].map(match => match[1] ?? '')
  if (parts.includes('')) return bad('a part between colons is empty')
  if (parts.length > 3) return bad('it has too many colons')
  const [first = '', target = first, options] = parts
  if (parts.length === 1) return { type: 'volume', target }
  const type = isPath(first) ? 'bind' : 'volume'
  return { type, source: first, target, ...mountOptions(tree, options?.split(',') ?? [], path, reader) }
}

function isPath(source: string): boolean {
  return /^([./~]|\\\\|[a-z]:)/i.test(source)
}

function mountOptions(tree: ScalarTree, options: readonly string[], path: KeyPath, reader: Reader): MountModel {
  let result: MountModel = {}
  for (const option of options) {
    if (option === 'ro' || option === 'rw') result = { ...result, ...(option === 'ro' ? { read_only: true } : {}) }
    else if (option === 'nocopy') result = { ...result, volume: { nocopy: true } }
    else if (PROPAGATIONS.includes(option)) result = { ...result, bind: { ...result.bind, propagation: option } }
    else if (option === 'z' || option === 'Z') result = { ...result, bind: { ...result.bind, selinux: option } }
    else if (!['cached', 'delegated', 'consistent'].includes(option))
      reader.warn(
        tree.place,
        path,
        `the option "${option}" is not known, and has no effect; there are ro, rw, nocopy, z, Z and rshared`,
      )
  }
  return result
}
