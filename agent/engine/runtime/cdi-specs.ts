import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { parse } from 'yaml'
import { ShoalError } from '../../../src/base/errors.ts'

/** Limit for a specification file; real ones have a few KiB. */
const SPEC_BYTES_MAX = 4 * 1024 * 1024

/** A specification file of the Container Device Interface, 0.3 to 1.1. */
export interface CdiSpec {
  readonly kind?: string
  readonly annotations?: Readonly<Record<string, string>>
  readonly containerEdits?: CdiEdits
  readonly devices?: readonly CdiDevice[]
}
export interface CdiDevice {
  readonly name?: string
  readonly annotations?: Readonly<Record<string, string>>
  readonly containerEdits?: CdiEdits
}
export interface CdiEdits {
  readonly env?: readonly string[]
  readonly deviceNodes?: readonly CdiNode[]
  readonly mounts?: readonly {
    readonly hostPath?: string
    readonly containerPath?: string
    readonly type?: string
    readonly options?: readonly string[]
  }[]
  readonly hooks?: readonly {
    readonly hookName?: string
    readonly path?: string
    readonly args?: readonly string[]
    readonly env?: readonly string[]
    readonly timeout?: number
  }[]
  readonly additionalGids?: readonly number[]
}
export interface CdiNode {
  readonly path?: string
  readonly hostPath?: string
  readonly type?: string
  readonly major?: number
  readonly minor?: number
  readonly fileMode?: number
  readonly permissions?: string
  readonly uid?: number
  readonly gid?: number
}

export interface CdiFile {
  readonly path: string
  /** Priority of the folder: devices in later folders override earlier ones. */
  readonly priority: number
  /** Undefined for an invalid file, which is ignored. */
  readonly spec: CdiSpec | undefined
}

/** Reads all specifications in these folders; a missing folder has none. */
export function readSpecs(folders: readonly string[]): readonly CdiFile[] {
  return folders.flatMap((folder, priority) =>
    listOf(folder).map(name => ({ path: join(folder, name), priority, spec: readSpec(join(folder, name)) })),
  )
}

function listOf(folder: string): readonly string[] {
  try {
    return readdirSync(folder)
      .filter(name => /\.(json|yaml|yml)$/.test(name))
      .sort()
  } catch (error) {
    // A folder that cannot be listed counts as one invalid file.
    return (error as NodeJS.ErrnoException).code === 'ENOENT' ? [] : ['.']
  }
}

function readSpec(path: string): CdiSpec | undefined {
  try {
    const text = readFileSync(path, 'utf8')
    if (text.length > SPEC_BYTES_MAX) return undefined
    const spec = (path.endsWith('.json') ? JSON.parse(text) : parse(text)) as CdiSpec | null
    return isWellFormed(spec) ? spec : undefined
  } catch {
    return undefined // Unreadable, or neither JSON nor YAML, so it describes no device.
  }
}

function isWellFormed(spec: CdiSpec | null): spec is CdiSpec {
  const isObjectList = (list: unknown): boolean => Array.isArray(list) && list.every(each => each instanceof Object)
  const devices = spec?.devices ?? []
  return (
    spec instanceof Object &&
    isObjectList(devices) &&
    devices.every(({ containerEdits }) => isObjectList(containerEdits?.deviceNodes ?? []))
  )
}

export interface FoundDevice {
  readonly file: CdiFile
  readonly spec: CdiSpec
  readonly device: CdiDevice
}

/**
 * Finds a device by kind and name.
 * @throws `invalid-device-description` (invalid-argument) if two files of one folder describe it
 */
export function findDevice(files: readonly CdiFile[], kind: string, name: string): FoundDevice | undefined {
  const found = files.flatMap(file =>
    file.spec?.kind === kind
      ? (file.spec.devices ?? [])
          .filter(device => device.name === name)
          .map(device => ({ file, spec: file.spec ?? {}, device }))
      : [],
  )
  const last = found.at(-1)
  const other = found.at(-2)
  if (last !== undefined && other?.file.priority === last.file.priority)
    throw invalidDescription(
      `conflicting device "${kind}=${name}": ${other.file.path} and ${last.file.path} both describe it; remove one`,
    )
  return last
}

type Fields = Readonly<Record<string, readonly string[] | undefined>>
/** Supported fields of containerEdits. */
const EDIT_FIELDS: Fields = {
  env: [],
  deviceNodes: ['path', 'hostPath', 'type', 'major', 'minor', 'fileMode', 'permissions', 'uid', 'gid'],
  mounts: ['hostPath', 'containerPath', 'type', 'options'],
  hooks: ['hookName', 'path', 'args', 'env', 'timeout'],
  additionalGids: [],
}
const SPEC_FIELDS = ['cdiVersion', 'kind', 'annotations', 'devices', 'containerEdits']
const DEVICE_FIELDS = ['name', 'annotations', 'containerEdits']
const REQUIRED_FIELDS: Fields = {
  deviceNodes: ['path'],
  mounts: ['hostPath', 'containerPath'],
  hooks: ['hookName', 'path'],
}
const HOOKS = ['prestart', 'createRuntime', 'createContainer', 'startContainer', 'poststart', 'poststop']

/**
 * Refuses a device with unsupported or missing fields. If they were ignored, it would fail later without an
 * explanation.
 * @throws `invalid-device-description` (invalid-argument)
 */
export function checkDescription({ file, spec, device }: FoundDevice): void {
  const faults = [
    ...unknownFields(spec, SPEC_FIELDS, ''),
    ...editFaults(spec.containerEdits ?? {}),
    ...unknownFields(device, DEVICE_FIELDS, ''),
    ...editFaults(device.containerEdits ?? {}),
  ]
  if (faults.length === 0) return
  const name = `${spec.kind ?? ''}=${device.name ?? ''}`
  throw invalidDescription(`"${name}" of ${file.path} cannot be used: ${[...new Set(faults)].join('; ')}`)
}

function editFaults(edits: CdiEdits): readonly string[] {
  return [
    ...unknownFields(edits, Object.keys(EDIT_FIELDS), 'containerEdits.'),
    ...Object.entries(EDIT_FIELDS).flatMap(([list, fields = []]) =>
      fields.length === 0
        ? []
        : ((edits[list as keyof CdiEdits] ?? []) as readonly object[]).flatMap(entry => [
            ...unknownFields(entry, fields, `containerEdits.${list}.`),
            ...(REQUIRED_FIELDS[list] ?? [])
              .filter(field => !(entry as Readonly<Record<string, unknown>>)[field])
              .map(field => `containerEdits.${list} has an entry without ${field}`),
          ]),
    ),
    ...(edits.hooks ?? [])
      .filter(({ hookName = '' }) => hookName !== '' && !HOOKS.includes(hookName))
      .map(({ hookName = '' }) => `there is no hook "${hookName}"`),
    ...(edits.deviceNodes ?? [])
      .filter(({ permissions = '' }) => !/^([rwm]*|none)$/.test(permissions))
      .map(({ permissions = '' }) => `the permissions "${permissions}" are neither "none" nor of r, w and m`),
  ]
}

function unknownFields(object: object, known: readonly string[], prefix: string): readonly string[] {
  return Object.keys(object)
    .filter(key => !known.includes(key))
    .map(key => `${prefix}${key} is not supported`)
}

function invalidDescription(reason: string): ShoalError {
  return new ShoalError('invalid-argument', 'invalid-device-description', `CDI device injection failed: ${reason}`)
}
