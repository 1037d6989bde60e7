import type { FileReferenceModel, Named, Texts, UlimitModel } from '../../model-parts.ts'
import type { AttachmentModel, DependencyModel, DeviceModel } from '../../model-service.ts'
import type { DeviceRequestModel } from '../../model-deploy.ts'
import type { MapTree, Tree } from '../yaml/tree.ts'
import { listWithPositions, list, named, object, textOrTexts, texts, type Keys } from './collections.ts'
import { options, textMap } from './pairs.ts'
import { choice, fileMode, isText, text, textOrNumber, integer, yesNo } from './scalars.ts'
import { nullable, refuse, composeOnly, type Reader, type Shape } from './shape.ts'

/** A mapping with a short form as plain text. */
export function orText<T>(
  long: Shape<T>,
  ofText: (text: string) => T,
  {
    isLongFormComposeOnly = false,
    plain = text,
  }: { readonly isLongFormComposeOnly?: boolean; readonly plain?: Shape<string> } = {},
): Shape<T> {
  return {
    ...long,
    read(tree, path, reader) {
      if (isText(tree)) {
        const value = plain.read(tree, path, reader)
        return value === undefined ? undefined : ofText(value)
      }
      if (isLongFormComposeOnly && tree.kind === 'map') reader.markComposeOnly()
      return long.read(tree, path, reader)
    },
  }
}

/** A mapping by name, for which a list of names is the short form. */
export function orNames<T extends object>(long: Shape<Named<T>>, ofName: () => T): Shape<Named<T>> {
  return {
    ...long,
    read(tree, path, reader) {
      if (tree.kind !== 'list') return long.read(tree, path, reader)
      const names = texts.read(tree, path, reader) ?? []
      const notes = [...reader.places.of(names)].map(([index, note]) => [names[Number(index)] ?? '', note] as const)
      return reader.places.withPositions(Object.fromEntries(names.map(name => [name, ofName()])), new Map(notes))
    },
  }
}

const fileReference = orText<FileReferenceModel>(
  object<FileReferenceModel>({ source: text, target: text, uid: text, gid: text, mode: fileMode }, { isLenient: true }),
  source => ({ source }),
)
/** References of a service to secrets or configs. */
export const fileReferences: Shape<readonly FileReferenceModel[]> = list(fileReference, {
  key: reference => reference.target ?? reference.source ?? '',
})

export const attachments: Shape<Named<AttachmentModel>> = orNames(
  named(
    nullable(
      object<AttachmentModel>({
        aliases: texts,
        driver_opts: options,
        interface_name: composeOnly(text),
        ipv4_address: text,
        ipv6_address: text,
        link_local_ips: composeOnly(texts),
        mac_address: composeOnly(text),
        priority: composeOnly(integer({ from: Number.MIN_SAFE_INTEGER })),
        gw_priority: composeOnly(integer({ from: Number.MIN_SAFE_INTEGER })),
      }),
    ),
  ),
  () => ({}),
)

const dependency = object<DependencyModel>({
  condition: choice(['service_started', 'service_healthy', 'service_completed_successfully']),
  required: yesNo,
  restart: yesNo,
})
const longDependencies: Shape<Named<DependencyModel>> = {
  ...named(dependency),
  read(tree, path, reader) {
    if (tree.kind === 'map') {
      reader.markComposeOnly()
      for (const { key, value } of tree.entries)
        if (value.kind === 'map' && !value.entries.some(entry => entry.key === 'condition'))
          reader.fault(value.place, [...path, key], 'the condition is missing: service_started, service_healthy, …')
    }
    return named(dependency).read(tree, path, reader)
  },
}
export const dependencies: Shape<Named<DependencyModel>> = {
  ...orNames(longDependencies, () => ({ condition: 'service_started' })),
  // Version 3 files only support a list.
  write: value =>
    Object.values(value).every(each => each.condition === 'service_started' && Object.keys(each).length === 1)
      ? Object.keys(value)
      : value,
}

const longUlimit = object<UlimitModel>({ soft: integer({ from: -1 }), hard: integer({ from: -1 }) })
const ulimit: Shape<UlimitModel> = {
  read(tree, path, reader) {
    if (tree.kind === 'map') {
      const limit = longUlimit.read(tree, path, reader)
      const hasBothLimits = ['soft', 'hard'].every(key => tree.entries.some(entry => entry.key === key))
      if (!hasBothLimits) reader.fault(tree.place, path, 'a limit has both soft and hard, or is one number')
      return hasBothLimits ? limit : undefined
    }
    const both = integer({ from: -1 }).read(tree, path, reader)
    return both === undefined ? undefined : { soft: both, hard: both }
  },
  write: ({ soft, hard }) => (soft === hard ? soft : { soft, hard }),
}
export const ulimits: Shape<Named<UlimitModel>> = named(ulimit, { names: /^[a-z]+$/, what: 'limit', isLenient: true })

/** `name:address`, or a mapping from names to one or more addresses. */
export const hosts: Shape<Texts> = {
  ...texts,
  read(tree, path, reader) {
    if (tree.kind !== 'map') {
      const lines = texts.read(tree, path, reader)
      return lines === undefined
        ? undefined
        : reader.places.withPositions(
            lines.map(line => line.replace(/^([^:=]*)=/, '$1:')).map(line => withoutBrackets(line, reader)),
            reader.places.of(lines),
          )
    }
    return listWithPositions(
      tree.entries.flatMap(({ key, place, value }) =>
        (textOrTexts.read(value, [...path, key], reader) ?? []).map(address => ({
          value: withoutBrackets(`${key}:${address}`, reader),
          place,
        })),
      ),
      reader.places,
    )
  },
}

/** Compose strips the brackets of "db:[fd00::1]", while `docker stack deploy` writes them into /etc/hosts. */
function withoutBrackets(line: string, { dialect }: Reader): string {
  return dialect === 'stack' ? line : line.replace(/:\[([^\]]*)\]$/, ':$1')
}

export const devices: Shape<readonly DeviceModel[]> = {
  ...list(
    orText<DeviceModel>(
      withRequiredKeys(object<DeviceModel>({ source: text, target: text, permissions: text }), 'source'),
      line => {
        const [source = '', target = source, permissions] = line.split(':')
        return permissions === undefined ? { source, target } : { source, target, permissions }
      },
      { isLongFormComposeOnly: true },
    ),
    { isSet: true, key: ({ source = '', target = source }) => target },
  ),
  write: value =>
    value.map(({ source, target, permissions }) =>
      [source, target, permissions].filter(part => part !== undefined).join(':'),
    ),
}

const ALL_DEVICES = -1
const deviceRequestKeys: Keys<DeviceRequestModel> = {
  capabilities: texts,
  count: {
    read: (tree, path, reader) =>
      isText(tree) && tree.value === 'all' ? ALL_DEVICES : integer({ from: -1 }).read(tree, path, reader),
    write: count => (count === ALL_DEVICES ? 'all' : count),
  },
  device_ids: texts,
  driver: text,
  options: textMap,
}
export const deviceRequests: Shape<readonly DeviceRequestModel[]> = list({
  ...object<DeviceRequestModel>(deviceRequestKeys),
  read(tree, path, reader) {
    if (tree.kind === 'map') needKey(tree, path, reader, 'capabilities', 'for example [gpu]')
    return object<DeviceRequestModel>(deviceRequestKeys).read(tree, path, reader)
  },
})
export const gpus: Shape<readonly DeviceRequestModel[]> = {
  ...list(object<DeviceRequestModel>(deviceRequestKeys)),
  read(tree, path, reader) {
    if (isText(tree) && tree.value === 'all') return [{ count: ALL_DEVICES }]
    if (tree.kind === 'list') return list(object<DeviceRequestModel>(deviceRequestKeys)).read(tree, path, reader)
    return refuse(tree, path, reader, '"all" or a list')
  },
}

export function withRequiredKeys<T>(shape: Shape<T>, ...keys: readonly string[]): Shape<T> {
  return {
    ...shape,
    read(tree, path, reader) {
      const value = shape.read(tree, path, reader)
      if (tree.kind !== 'map') return value
      for (const key of keys) needKey(tree, path, reader, key)
      return keys.every(key => tree.entries.some(entry => entry.key === key)) ? value : undefined
    },
  }
}

function needKey(tree: Tree, path: Parameters<Reader['fault']>[1], reader: Reader, key: string, hint = ''): void {
  const has = (tree as MapTree).entries.some(entry => entry.key === key)
  if (!has) reader.fault(tree.place, path, `the key ${key} is missing${hint === '' ? '' : `: ${hint}`}`)
}

export const numbersOrTexts: Shape<Texts> = list(textOrNumber, { isSet: true })
