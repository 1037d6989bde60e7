import { decodeStored, encode, type Draft } from '../../src/api/codec/codec.ts'
import type { MessageName, MessageTypes } from '../../src/api/generated/message-types.ts'
import type { Meta, Resource } from '../../src/api/generated/objects.ts'
import { validatePlainName } from '../../src/api/swarm/validate-annotations.ts'
import { ShoalError } from '../../src/base/errors.ts'
import { applyWrites } from './apply-writes.ts'
import type { StoreChange, StoreTx, StoreView, StoreWrite } from './object-store.ts'

const TYPE = /^[a-z]+(-[a-z]+)*$/
const PAYLOAD_BYTES_MAX = 2 ** 20
/** Every manager holds all objects in memory, and sends them in each snapshot. */
const KIND_BYTES_MAX = 64 * 2 ** 20

export interface ResourceDefinition<N extends MessageName> {
  /** Lower-case words with hyphens, as users read it in messages. It is stored, so it never changes. */
  readonly type: string
  /** The payload's message in proto/. */
  readonly message: N
  readonly countMax: number
  /** Maximum size of one encoded payload. */
  readonly bytesMax: number
}

export interface Stored<T> {
  readonly name: string
  readonly meta: Meta | undefined
  /** The payload. It keeps fields from newer Shoal versions, even when copied with a spread. */
  readonly value: T
}

/** Typed access to the objects of one type. Names follow the rules for secret names, and are case-sensitive. */
export interface ResourceKind<T> {
  readonly type: string
  get(view: StoreView, name: string): Stored<T> | undefined
  /** In order of name. */
  list(view: StoreView): readonly Stored<T>[]
  /**
   * Creates or replaces an object.
   * @throws ShoalError `invalid-spec`, `resource-too-large`, `too-many-resources`, `managers-outdated`
   */
  put(tx: StoreTx, name: string, value: Draft<T>): void
  /** @throws ShoalError `object-not-found` (not-found) */
  remove(tx: StoreTx, name: string): void
  /** put() and remove() as data, for a Reconciler. */
  putWrite(view: StoreView, name: string, value: Draft<T>): StoreWrite
  removeWrite(view: StoreView, name: string): StoreWrite
  /** For Reconciler.keysOf: the name of the changed object, if it is of this type. */
  namesIn(change: StoreChange): readonly string[]
}

/** @throws ShoalError `unexpected-value` (internal) for a malformed type, or limits beyond those of the store */
export function resourceKind<N extends MessageName>(definition: ResourceDefinition<N>): ResourceKind<MessageTypes[N]> {
  checkDefinition(definition)
  const { type, message } = definition
  const read = ({ name, meta, payload }: Resource) => ({ name, meta, value: decodeStored(message, payload) })
  const putWrite = (view: StoreView, name: string, value: Draft<MessageTypes[N]>): StoreWrite =>
    writeOf(view, definition, name, encode(message, value))
  const removeWrite = (view: StoreView, name: string): StoreWrite => {
    const id = idOf(type, name)
    if (view.get('resource', id) !== undefined) return { action: 'remove', kind: 'resource', id }
    throw new ShoalError('not-found', 'object-not-found', `${type} ${name} not found`)
  }
  return {
    type,
    get: (view, name) => {
      const resource = view.get('resource', idOf(type, name))
      return resource && read(resource)
    },
    list: view => view.resourcesOfType(type).map(read),
    put: (tx, name, value) => applyWrites(tx, [putWrite(tx, name, value)]),
    remove: (tx, name) => applyWrites(tx, [removeWrite(tx, name)]),
    putWrite,
    removeWrite,
    namesIn: ({ kind, object }) => (kind === 'resource' && object.type === type ? [object.name] : []),
  }
}

function writeOf(
  view: StoreView,
  definition: ResourceDefinition<MessageName>,
  name: string,
  payload: Uint8Array,
): StoreWrite {
  const { type, countMax, bytesMax } = definition
  validatePlainName({ name, labels: {} })
  if (payload.length > bytesMax)
    throw new ShoalError(
      'invalid-argument',
      'resource-too-large',
      `${type} ${name} has ${payload.length} bytes, and the limit is ${bytesMax}`,
    )
  const id = idOf(type, name)
  const old = view.get('resource', id)
  if (old !== undefined) return { action: 'update', kind: 'resource', object: { ...old, payload } }
  if (view.resourcesOfType(type).length >= countMax)
    throw new ShoalError(
      'resource-exhausted',
      'too-many-resources',
      `a cluster holds at most ${countMax} objects of the type ${type}: remove one first`,
    )
  return { action: 'create', kind: 'resource', object: { id, type, name, payload } }
}

function checkDefinition({ type, countMax, bytesMax }: ResourceDefinition<MessageName>): void {
  if (TYPE.test(type) && bytesMax <= PAYLOAD_BYTES_MAX && countMax * bytesMax <= KIND_BYTES_MAX) return
  throw new ShoalError(
    'internal',
    'unexpected-value',
    `the stored kind "${type}" needs a type of lower-case words, and limits of at most ${PAYLOAD_BYTES_MAX} bytes ` +
      `for one object and ${KIND_BYTES_MAX} for all`,
  )
}

function idOf(type: string, name: string): string {
  return `${type}/${name}`
}
