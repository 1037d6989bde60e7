import { isDeepStrictEqual } from 'node:util'
import type { Deployer } from '../../../src/api/generated/control.ts'
import type { Service } from '../../../src/api/generated/objects.ts'
import type { ServiceSpec } from '../../../src/api/generated/specs.ts'
import { checkInScope, isInScope, outOfScope, type StackScope } from '../../../src/api/swarm/stack-scope.ts'
import { STACK_LABEL, stackOf } from '../../../src/api/swarm/stack.ts'
import { ShoalError } from '../../../src/base/errors.ts'
import { blobNameOf, type Blob, withNewestValues } from '../../store/blob-versions.ts'
import { findObject } from '../../store/find-object.ts'
import type { ObjectKind, StoreTx, StoreView } from '../../store/object-store.ts'
import { isBackupSecret, serviceFaults } from './check-service.ts'
import { Ownership, type Labelled } from './ownership.ts'
import { CONFIG_FIELDS, NETWORK_FIELDS, refusedFields, SECRET_FIELDS, SERVICE_FIELDS } from './spec-fields.ts'

const FIELDS = { service: SERVICE_FIELDS, network: NETWORK_FIELDS, secret: SECRET_FIELDS, config: CONFIG_FIELDS }

type Kind = keyof typeof FIELDS
const FAULTS_SHOWN = 20
const REMEDY = 'Change the file, or move such services to a stack that an admin deploys.'

interface Written {
  readonly kind: Kind
  readonly id: string
  readonly before: Labelled | undefined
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
  const faults = [...new Set([...written.values()].flatMap(each => faultsOf(tx, scope, each, logins)))]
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
): readonly string[] {
  const object = view.get(kind, id)
  if (object?.spec === undefined) return []
  const { spec } = object
  const name = kind === 'secret' || kind === 'config' ? blobNameOf(object as Blob) : (spec.annotations?.name ?? '')
  const stack = stackOf(spec.annotations)
  if (stack === undefined) return [`${kind} ${name}: it needs the label ${STACK_LABEL} with one of ${scope.join(', ')}`]
  checkInScope(scope, stack)
  if (kind === 'service' && isOnlyScaled(view, before as Service | undefined, object as Service)) return []
  const ownership = new Ownership(view, scope, stack)
  const nameFault = before === undefined ? ownership.nameFault(name) : undefined
  const faults = [
    ...(nameFault === undefined ? [] : [`its name ${nameFault}`]),
    ...refusedFields(FIELDS[kind], spec).map(fault => fault.replace(/^task\.(container\.(host\.)?)?/, '')),
    ...(kind === 'secret' && isBackupSecret(view, name) ? ['backups take their settings from it'] : []),
    ...(kind === 'service'
      ? serviceFaults(ownership, { spec: spec as ServiceSpec, before: (before as Service | undefined)?.spec, logins })
      : []),
  ]
  return faults.map(fault => `${kind} ${name}: ${fault}`)
}

/** A deployer may scale, pause or restart a service even if an admin gave it settings that deployers cannot set. */
function isOnlyScaled(view: StoreView, before: Service | undefined, after: Service): boolean {
  const plain = (service: Service): unknown => {
    // A restart takes the newest values of the same secrets and configs.
    const spec = service.spec && withNewestValues(view, service.spec)
    return { ...spec, replicated: {}, task: { ...spec?.task, forceUpdate: 0 } }
  }
  return before !== undefined && isDeepStrictEqual(plain(before), plain(after))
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
