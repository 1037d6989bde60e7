import { ShoalError } from '../../../src/base/errors.ts'
import type { CdiFile } from '../../engine/runtime/cdi-specs.ts'
import { optionFields, switchOf } from './mount-fields.ts'

/**
 * A RUN --device request for CDI devices. `name` is "vendor.com/kind=name", "vendor.com/kind=*" for all devices of that
 * kind, "vendor.com/kind" for the first of them, or a value of the CLASS annotation.
 */
export interface WantedDevice {
  readonly name: string
  readonly required: boolean
}

interface KnownDevice {
  /** "vendor.com/kind=name" */
  readonly name: string
  readonly annotations: Readonly<Record<string, string>>
}

const CLASS = 'org.mobyproject.buildkit.device.class'
/** With this annotation the host's administrator gives a device to all builds. */
const AUTO_ALLOW = 'org.mobyproject.buildkit.device.autoallow'

/** @throws `bad-dockerfile` (invalid-argument) */
export function parseDevice(option: string): WantedDevice {
  const invalid = (reason: string): ShoalError =>
    new ShoalError('invalid-argument', 'bad-dockerfile', `invalid --device=${option}: ${reason}`)
  const fields = optionFields(option)
  if (fields === undefined) throw invalid('quotes have to enclose a whole field')
  let name = ''
  let required: boolean | undefined = false
  for (const { key, value, text } of fields) {
    if (key === 'required') required = switchOf(value)
    else if (name === '') name = key === 'name' ? (value ?? text) : text
    else throw invalid(`unexpected field '${text}'`)
    if (required === undefined) throw invalid(`invalid value for required: ${value ?? ''}`)
  }
  return { name, required }
}

/**
 * The full names of the devices that a step gets.
 * @param entitlements "device" grants all devices, "device=NAME" the matching ones, and "device=NAME,alias=OTHER" also
 * gives them another name
 * @throws `no-such-device` (invalid-argument), `entitlement-denied` (permission-denied)
 */
export function grantedDevices(
  wanted: readonly WantedDevice[],
  entitlements: readonly string[],
  specs: readonly CdiFile[],
): readonly string[] {
  const known = knownDevices(specs)
  const grants = entitlements.flatMap(grantOf)
  const granted = new Set(grants.flatMap(({ name }) => (name === '' ? known : matching(known, name))))
  const devices = wanted.flatMap(({ name, required }) => {
    const found = matching(known, grants.find(({ alias }) => alias === name)?.name ?? name)
    if (found.length === 0 && required)
      throw new ShoalError('invalid-argument', 'no-such-device', `required device "${name}" is not registered`)
    return found
  })
  for (const device of devices)
    if (!granted.has(device) && switchOf(device.annotations[AUTO_ALLOW] ?? '') !== true)
      throw new ShoalError(
        'permission-denied',
        'entitlement-denied',
        `device ${device.name} is requested by the build but not allowed; grant it with --allow device=${device.name}`,
      )
  return [...new Set(devices.map(({ name }) => name))]
}

function grantOf(entitlement: string): readonly { readonly name: string; readonly alias: string | undefined }[] {
  if (!/^device(=|$)/.test(entitlement)) return []
  const [first, ...more] = optionFields(entitlement.slice('device='.length)) ?? []
  return first === undefined ? [] : [{ name: first.text, alias: more.find(({ key }) => key === 'alias')?.value }]
}

/** All CDI devices, sorted by name. For a duplicate name, the spec in the later folder wins. */
function knownDevices(specs: readonly CdiFile[]): readonly KnownDevice[] {
  const all = specs.flatMap(({ spec }) =>
    (spec?.devices ?? []).map(device => ({
      name: `${spec?.kind ?? ''}=${device.name ?? ''}`,
      annotations: { ...spec?.annotations, ...device.annotations },
    })),
  )
  return [...new Map(all.map(device => [device.name, device])).values()].sort((a, b) => (a.name < b.name ? -1 : 1))
}

function matching(known: readonly KnownDevice[], pattern: string): readonly KnownDevice[] {
  const [kind = '', name = ''] = pattern.split('=')
  const ofKind = known.filter(device => device.name.startsWith(`${kind}=`))
  const named = name === '' ? ofKind.slice(0, 1) : ofKind.filter(device => name === '*' || device.name === pattern)
  return named.length > 0 ? named : known.filter(({ annotations }) => annotations[CLASS] === pattern)
}
