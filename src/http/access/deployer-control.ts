import { make } from '../../api/codec/codec.ts'
import type { Config, Node, Secret } from '../../api/generated/objects.ts'
import type { Annotations } from '../../api/generated/specs.ts'
import {
  checkInScope,
  isInScope,
  outOfScope,
  overlaps,
  scopeIn,
  SHARED_WITH,
  type StackScope,
} from '../../api/swarm/stack-scope.ts'
import { stackOf } from '../../api/swarm/stack.ts'
import { ShoalError } from '../../base/errors.ts'
import type { ControlBackend, ControlKind, ControlObjects } from '../routes/control-backend.ts'

type Visibility = { readonly [K in ControlKind]?: (object: ControlObjects[K]) => ControlObjects[K] | undefined }

/** The control backend for a deployer: reads return only the objects it may see, and the managers check its writes. */
export function deployerControl(control: ControlBackend, scope: StackScope): ControlBackend {
  const writer = control.asDeployer({ stacks: scope })
  const visibility = visibilityOf(scope)
  const visible = <K extends ControlKind>(kind: K, objects: readonly ControlObjects[K][]): ControlObjects[K][] =>
    objects.flatMap(object => visibility[kind]?.(object) ?? [])
  const refuse = (): never => {
    throw outOfScope('a deployer cannot do this')
  }
  return {
    get: async (kind, ref, signal) => {
      const [object] = visible(kind, [await control.get(kind, ref, signal)])
      if (object === undefined) throw new ShoalError('not-found', 'object-not-found', `${kind} ${ref} not found`)
      return object
    },
    list: async (kind, filters, signal) => visible(kind, await control.list(kind, filters, signal)),
    listWithStatuses: async (filters, signal, withVerdicts) => {
      const all = await control.listWithStatuses(filters, signal, withVerdicts)
      const services = visible('service', all.services)
      const ids = new Set(services.map(({ id }) => id))
      return { services, statuses: all.statuses.filter(({ serviceId }) => ids.has(serviceId)) }
    },
    create: writer.create.bind(writer),
    update: writer.update.bind(writer),
    remove: writer.remove.bind(writer),
    planStack: writer.planStack.bind(writer),
    deployStack: writer.deployStack.bind(writer),
    removeStack: writer.removeStack.bind(writer),
    reportRollout: async (request, signal) => {
      checkInScope(scope, request.name)
      return control.reportRollout(request, signal)
    },
    // These two need no filter, because their routes get the ids from the filtered get() and list().
    serviceStatuses: control.serviceStatuses.bind(control),
    subscribeLogs: control.subscribeLogs.bind(control),
    explainPlacement: refuse,
    forecastNodes: refuse,
    watch: refuse,
    asDeployer: refuse,
  }
}

function visibilityOf(scope: StackScope): Visibility {
  type Labelled = { readonly spec?: { readonly annotations?: Annotations } }
  const ifInScope = <T extends Labelled>(object: T): T | undefined =>
    isInScope(scope, stackOf(object.spec?.annotations)) ? object : undefined
  const ifInScopeOrShared = <T extends Labelled>(object: T): T | undefined =>
    overlaps(scope, scopeIn(object.spec?.annotations, SHARED_WITH)) ? object : ifInScope(object)
  const withOwnServices = <T extends Secret | Config>(blob: T): T => ({
    ...blob,
    outdatedServices: Object.fromEntries(
      Object.entries(blob.outdatedServices).filter(([, stack]) => isInScope(scope, stack || undefined)),
    ),
  })
  return {
    service: ifInScope,
    task: task => (isInScope(scope, stackOf(task.serviceAnnotations)) ? task : undefined),
    stack: stack => (isInScope(scope, stack.id) ? stack : undefined),
    network: ifInScopeOrShared,
    secret: secret => ifInScopeOrShared(withOwnServices(secret)),
    config: config => ifInScopeOrShared(withOwnServices(config)),
    node: minimalNode,
  }
}

/** A node reduced to the fields that show where a task runs. */
function minimalNode({ id, role, spec, description, status }: Node): Node {
  const { hostname, platform } = description ?? {}
  return make('Node', {
    ...{ id, role, description: { hostname, platform }, status: { state: status?.state } },
    spec: { role: spec?.role, availability: spec?.availability },
  })
}
