import { resolve } from 'node:path'
import type { Mount, MountType } from '../../api/engine/engine-json.ts'
import { parseBinarySize } from '../../base/human-size.ts'
import { withSlashes } from '../local-files.ts'
import { badValue, parseBooleanField, objectOf, pairsOf } from './values.ts'

/** Options of the API for `bind-recursive`. */
const RECURSIVE: Readonly<Record<string, NonNullable<Mount['BindOptions']>>> = {
  enabled: {},
  disabled: { NonRecursive: true },
  writable: { ReadOnlyNonRecursive: true },
  readonly: { ReadOnlyForceRecursive: true },
}
/** Applies one field of `--mount` to a mount. `value` is that field's value, and `given` the whole flag argument. */
type Change = (mount: Mount, value: string, given: string) => Mount

const bind =
  (change: (value: string, given: string) => Mount['BindOptions']): Change =>
  (mount, value, given) => ({ ...mount, BindOptions: { ...mount.BindOptions, ...change(value, given) } })
const volume =
  (
    change: (value: string, given: string, before: NonNullable<Mount['VolumeOptions']>) => Mount['VolumeOptions'],
  ): Change =>
  (mount, value, given) => ({
    ...mount,
    VolumeOptions: { ...mount.VolumeOptions, ...change(value, given, mount.VolumeOptions ?? {}) },
  })
const target: Change = (mount, value) => ({ ...mount, Target: value })
const source: Change = (mount, value) => ({ ...mount, Source: value })
const readOnly: Change = (mount, value, given) => ({
  ...mount,
  ReadOnly: parseBooleanField('mount', 'readonly', value || given),
})

/** The effect of each field of `--mount`. */
const FIELDS: Readonly<Record<string, Change>> = {
  // The daemon checks the type.
  type: (mount, value) => ({ ...mount, Type: value.toLowerCase() as MountType }),
  source,
  src: source,
  target,
  dst: target,
  destination: target,
  readonly: readOnly,
  ro: readOnly,
  consistency: (mount, value) => ({ ...mount, Consistency: value.toLowerCase() }),
  'bind-propagation': bind(value => ({ Propagation: value.toLowerCase() as 'private' })),
  'bind-create-src': bind(value => ({ CreateMountpoint: parseBooleanField('mount', 'bind-create-src', value) })),
  'bind-nonrecursive': bind(value => ({ NonRecursive: parseBooleanField('mount', 'bind-nonrecursive', value) })),
  'bind-recursive': bind((value, given) => {
    const options = RECURSIVE[value]
    if (options === undefined)
      throw badValue('mount', given, `bind-recursive is one of ${Object.keys(RECURSIVE).join(', ')}`)
    return options
  }),
  'volume-subpath': volume(value => ({ Subpath: value })),
  'volume-nocopy': volume(value => ({ NoCopy: parseBooleanField('mount', 'volume-nocopy', value) })),
  'volume-label': volume((value, _, { Labels }) => ({ Labels: { ...Labels, ...objectOf([value]) } })),
  'volume-driver': volume((value, _, { DriverConfig }) => ({ DriverConfig: { ...DriverConfig, Name: value } })),
  'volume-opt': volume((value, _, { DriverConfig }) => ({
    DriverConfig: { ...DriverConfig, Options: { ...DriverConfig?.Options, ...objectOf([value]) } },
  })),
  'image-subpath': (mount, value) => ({ ...mount, ImageOptions: { Subpath: value } }),
  'tmpfs-size': (mount, value, given) => {
    const SizeBytes = parseBinarySize(value)
    if (SizeBytes === undefined) throw badValue('mount', given, 'tmpfs-size is a size such as 64m')
    return { ...mount, TmpfsOptions: { ...mount.TmpfsOptions, SizeBytes } }
  },
  'tmpfs-mode': (mount, value, given) => {
    if (!/^[0-7]{1,5}$/.test(value)) throw badValue('mount', given, 'tmpfs-mode is octal, such as 1777')
    return { ...mount, TmpfsOptions: { ...mount.TmpfsOptions, Mode: Number.parseInt(value, 8) } }
  },
}
/** Fields that may have no value, which means true. */
const SWITCHES = ['readonly', 'ro', 'volume-nocopy', 'bind-nonrecursive', 'bind-create-src']
const OPTIONS_OF = {
  bind: 'BindOptions',
  volume: 'VolumeOptions',
  tmpfs: 'TmpfsOptions',
  image: 'ImageOptions',
} as const

/**
 * Parses `type=bind,source=./a,target=/b,readonly`, with CSV quotes around values with commas.
 * @param folder base of relative paths
 */
export function mountOf(given: string, folder: string): Mount {
  let mount: Mount = { Type: 'volume' }
  for (const [key, value] of pairsOf('mount', given)) {
    const change = Object.hasOwn(FIELDS, key) ? FIELDS[key] : undefined
    if (change === undefined) throw badValue('mount', given, `unknown field '${key}'`)
    if (value === undefined && !SWITCHES.includes(key)) throw badValue('mount', given, `'${key}' needs a value`)
    mount = change(mount, value ?? 'true', given)
  }
  if ((mount.Target ?? '') === '') throw badValue('mount', given, 'it needs target=PATH')
  for (const [type, options] of Object.entries(OPTIONS_OF))
    if (mount[options] !== undefined && mount.Type !== type)
      throw badValue('mount', given, `fields for type=${type} cannot be combined with type=${mount.Type ?? ''}`)
  const isRelativeBind = mount.Type === 'bind' && /^\.\.?(\/|$)/.test(withSlashes(mount.Source ?? ''))
  return isRelativeBind ? { ...mount, Source: resolve(folder, mount.Source ?? '') } : mount
}
