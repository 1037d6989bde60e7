import { isDeepStrictEqual } from 'node:util'
import type { Deployer } from '../../../src/api/generated/control.ts'
import type { Service } from '../../../src/api/generated/objects.ts'
import type { ServiceSpec } from '../../../src/api/generated/specs.ts'
import { checkInScope, isInScope, outOfScope, type StackScope } from '../../../src/api/swarm/stack-scope.ts'
import { STACK_LABEL, stackOf } from '../../../src/api/swarm/stack.ts'
import { ShoalError } from '../../../src/base/errors.ts'
import { blobNameOf, isBlobKind, isEarlierVersion, withVersions, type Blob } from '../../store/blob-versions.ts'
import { findObject } from '../../store/find-object.ts'
import type { ObjectKind, StoreTx, StoreView } from '../../store/object-store.ts'
import { provenVersion, versionIn } from '../blob-values.ts'
import { rollbackFaults, sharedVolumeFaults, valueFault } from './admin-rights.ts'
import { isBackupSecret, serviceFaults } from './check-service.ts'
import { Ownership, type Labelled } from './ownership.ts'
import {
  CONFIG_FIELDS,
  NETWORK_FIELDS,
  refusedFields,
  SECRET_FIELDS,
  SERVICE_FIELDS,
  serviceFieldFaults,
} from './spec-fields.ts'

const FIELDS = { service: SERVICE_FIELDS, network: NETWORK_FIELDS, secret: SECRET_FIELDS, config: CONFIG_FIELDS }

type Kind = keyof typeof FIELDS
const FAULTS_SHOWN = 20
const OF_ADMIN = 'it has that from an admin, so only an admin can deploy a change of its settings, image or folders'
const REMEDY = 'Change the file, or move such services to a stack that an admin deploys.'

interface Written {
  readonly kind: Kind
  readonly id: string
  readonly before: Labelled | undefined
}

interface Faults {
  /** What the object itself may not have. */
  readonly own: readonly string[]
  /** How it would change what a service with an admin's rights reads. */
  readonly ofReaders: readonly string[]
}

export interface ChangeRequest {
  /** Absent for an admin, who is not restricted. */
  readonly deployer?: Deployer | undefined
  /** The services in the request. */
  readonly services?: readonly (ServiceSpec | undefined)[] | undefined
}

/**
 * Runs a change, and rejects it if it wrote something that the deployer may not write. Checking the result instead of
 * the request covers every path: single objects, stacks and rollbacks.
 * @throws ShoalError `out-of-scope` (permission-denied), which discards the transaction
 */
export function confine<T>(tx: StoreTx, { deployer, services = [] }: ChangeRequest, change: (tx: StoreTx) => T): T {
  for (const spec of services) refuseExtendedName(tx, spec)
  if (deployer === undefined) return change(tx)
  const scope = deployer.stacks
  const written = new Map<string, Written>()
  const onWrite = (kind: ObjectKind, id: string): void => {
    // A stack object needs only the scope check: it is written here only to mark the revisions that contain a failed
    // service version when that version is replaced.
    if (kind === 'stack') return checkInScope(scope, id)
    // `resource` objects need no check: only features' admission hooks write them here, about objects that are checked
    // themselves.
    if (kind === 'resource') return
    if (!(kind in FIELDS)) throw outOfScope(`a deployer cannot change a ${kind}`)
    const before = tx.get(kind as Kind, id)
    if (written.has(`${kind}/${id}`)) return
    // Check the scope now, so that no later error reveals anything about the object.
    if (before !== undefined) checkInScope(scope, stackOf(before.spec?.annotations))
    written.set(`${kind}/${id}`, { kind: kind as Kind, id, before })
  }
  const result = change(interceptWrites(tx, onWrite))
  const logins = new Set(services.map(spec => spec?.task?.container?.registryAuth ?? ''))
  const all = [...written.values()].flatMap(each => faultsOf(tx, scope, each, logins) ?? [])
  // A service that is itself refused would be taken for a reader with an admin's rights, so those faults come first.
  const own = all.flatMap(each => each.own)
  const faults = [...new Set(own.length > 0 ? own : all.flatMap(each => each.ofReaders))]
  if (faults.length === 0) return result
  const rest = faults.length > FAULTS_SHOWN ? [`and ${faults.length - FAULTS_SHOWN} more`] : []
  throw outOfScope(['a deployer may not do this:', ...faults.slice(0, FAULTS_SHOWN), ...rest, REMEDY].join('\n'))
}

/**
 * Checks the target before an update or removal: a no-op passes confine(), but would still return the object.
 * @throws ShoalError `out-of-scope`; not-found also for an object outside the deployer's stacks
 */
export function checkTarget(view: StoreView, deployer: Deployer | undefined, kind: ObjectKind, ref: string): void {
  if (deployer === undefined) return
  if (!(kind in FIELDS)) throw outOfScope(`a deployer cannot change a ${kind}`)
  if (!isInScope(deployer.stacks, stackOf(findObject(view, kind as Kind, ref).spec?.annotations)))
    throw new ShoalError('not-found', 'object-not-found', `${kind} ${ref} not found`)
}

/** Wraps the transaction so that it calls `onWrite` before each write. */
function interceptWrites(tx: StoreTx, onWrite: (kind: ObjectKind, id: string) => void): StoreTx {
  return new Proxy(tx, {
    get: (_, name) => {
      const member: unknown = Reflect.get(tx, name)
      if (typeof member !== 'function') return member
      return (...given: [ObjectKind, string | { readonly id: string }]): unknown => {
        const [kind, object] = given
        if (name === 'create' || name === 'update' || name === 'remove')
          onWrite(kind, typeof object === 'string' ? object : object.id)
        return Reflect.apply(member, tx, given)
      }
    },
  })
}

function faultsOf(
  view: StoreTx,
  scope: StackScope,
  { kind, id, before }: Written,
  logins: ReadonlySet<string>,
): Faults | undefined {
  const object = view.get(kind, id)
  if (object?.spec === undefined) return undefined
  const { spec } = object
  const name = isBlobKind(kind) ? blobNameOf(object as Blob) : (spec.annotations?.name ?? '')
  const named = (faults: readonly (string | undefined)[]): readonly string[] =>
    faults.flatMap(fault => (fault === undefined ? [] : `${kind} ${name}: ${fault}`))
  const stack = stackOf(spec.annotations)
  if (stack === undefined)
    return { own: named([`it needs the label ${STACK_LABEL} with one of ${scope.join(', ')}`]), ofReaders: [] }
  checkInScope(scope, stack)
  if (kind === 'service' && isOnlyScaled(view, before as Service | undefined, object as Service)) return undefined
  const ownership = new Ownership(view, scope, stack)
  const nameFault = before === undefined ? ownership.nameFault(name) : undefined
  const own = [nameFault && `its name ${nameFault}`]
  if (kind === 'service') {
    const change = { spec: spec as ServiceSpec, before: (before as Service | undefined)?.spec, logins }
    const isAdmins = serviceFieldFaults(spec).some(fault => serviceFieldFaults(change.before ?? {}).includes(fault))
    return {
      own: named([
        ...own,
        ...serviceFieldFaults(spec),
        ...serviceFaults(ownership, change),
        isAdmins ? OF_ADMIN : undefined,
      ]),
      ofReaders: named([
        ...sharedVolumeFaults(ownership, change.spec),
        ...rollbackFaults(ownership, object as Service),
      ]),
    }
  }
  if (kind === 'secret' && isBackupSecret(view, name)) own.push('backups take their settings from it')
  const isNewValue = isBlobKind(kind) && hasNewValue(before as Blob | undefined, object as Blob)
  return {
    own: named([...own, ...refusedFields(FIELDS[kind], spec)]),
    ofReaders: isNewValue ? named([valueFault(ownership, kind, name)]) : [],
  }
}

/** Whether a version has become the newest of its secret or config, or is that and has other content. */
function hasNewValue(before: Blob | undefined, after: Blob): boolean {
  if (isEarlierVersion(after)) return false
  if (before === undefined || isEarlierVersion(before)) return true
  return !isDeepStrictEqual({ ...before.spec, annotations: {} }, { ...after.spec, annotations: {} })
}

/** A deployer may scale, pause or restart a service even if an admin gave it settings that deployers cannot set. */
function isOnlyScaled(view: StoreView, before: Service | undefined, after: Service): boolean {
  if (before?.spec === undefined || after.spec === undefined) return false
  // A restart takes the newest values, and a rollback those that have run well. valueFault() guards both.
  const spec = withVersions(after.spec, each =>
    [view.findByName(each.kind, each.name)?.id, provenVersion(view, before, each)].includes(each.id)
      ? versionIn(before.spec, each)
      : undefined,
  )
  const plain = (each: ServiceSpec): unknown => ({ ...each, replicated: {}, task: { ...each.task, forceUpdate: 0 } })
  return isDeepStrictEqual(plain(before.spec), plain(spec))
}

/**
 * Refuses a new stack whose name extends that of a deployer's stack, unless the deployer has both. For example, the
 * deployer of `shop` may already have created `shop_eu_data`, a volume name of the stack `shop_eu`.
 * @throws ShoalError `name-conflict`
 */
function refuseExtendedName(tx: StoreTx, spec: ServiceSpec | undefined): void {
  const stack = stackOf(spec?.annotations)
  if (stack?.includes('_') !== true || tx.get('stack', stack) !== undefined) return
  if (tx.list('service').some(service => stackOf(service.spec?.annotations) === stack)) return
  for (const { who, stacks: scope } of tx.hooks.flatMap(each => each.deployers?.(tx) ?? [])) {
    const shorter = scope.find(name => stack.startsWith(`${name}_`))
    if (shorter === undefined || isInScope(scope, stack)) continue
    const message =
      `the names of the stack ${stack} would begin with ${shorter}_, and ${who} may use such names for the stack ` +
      `${shorter}; choose another name, such as ${stack.replaceAll('_', '-')}`
    throw new ShoalError('already-exists', 'name-conflict', message)
  }
}
