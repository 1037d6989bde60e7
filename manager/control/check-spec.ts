import { supports, versionNeeded, withVersions, type Ability } from '../../src/api/swarm/capability.ts'
import { ownersOf } from '../../src/api/swarm/host/sidecars.ts'
import { ASSETS_LABEL } from '../../src/api/swarm/http/own-assets.ts'
import { EARLY_NAMES_LABEL } from '../../src/api/swarm/labels/network-labels.ts'
import { ServiceRoutes } from '../../src/api/swarm/http/service-routes.ts'
import type { Service } from '../../src/api/generated/objects.ts'
import { portLabelsOf } from '../../src/api/swarm/labels/container-labels.ts'
import type { ServiceSpec } from '../../src/api/generated/specs.ts'
import { updateLabelNames } from '../../src/api/swarm/labels/update-labels.ts'
import { invalidSpec } from '../../src/api/swarm/validate-annotations.ts'
import { ShoalError } from '../../src/base/errors.ts'
import { refuseWaitingForItself } from '../start-order/dependencies.ts'
import type { AdmissionHooks } from '../store/admission-hooks.ts'
import type { StoreView } from '../store/object-store.ts'
import { managersWithout } from '../store/outdated-managers.ts'
import { checkHttpRoutes, type PlannedServices } from './check-http-routes.ts'
import { checkService } from './check-service.ts'
import { checkPowers } from './host-settings.ts'
import { refuseImpossible } from './refuse-impossible.ts'
import { sharingProblemsOf } from './volume-sharing.ts'
import { checkSecretVariables } from './check-secret-variables.ts'

/**
 * Validates a service's new spec against the cluster, whichever operation sets it.
 * @param before the current version of the service
 * @returns the spec with every network given by id
 * @throws see the features' hooks, checkService, refuseImpossible, checkHttpRoutes, checkPowers
 */
export function checkSpec(
  view: StoreView,
  hooks: readonly AdmissionHooks[],
  spec: ServiceSpec,
  before: Service | undefined,
  routeCache: ServiceRoutes,
  servicesAfterDeployment?: PlannedServices,
): ServiceSpec {
  for (const each of hooks) each.checkSpec?.(view, spec, before, routeCache)
  const checked = checkService(view, spec, before?.id ?? '')
  refuseImpossible(checked, before?.spec)
  checkHttpRoutes(view, checked, routeCache, before, servicesAfterDeployment)
  checkPowers(view, spec, before?.spec)
  checkLabelVersions(view, spec, before?.spec)
  checkSidecarVersions(view, spec, before?.spec)
  checkSecretVariables(view, spec, before?.spec)
  return checked
}

/** An older leader would place a sidecar away from its owner, where it never starts. */
function checkSidecarVersions(view: StoreView, spec: ServiceSpec, before: ServiceSpec | undefined): void {
  const [owner] = ownersOf(spec.task, spec.annotations)
  if (owner === undefined || ownersOf(before?.task, before?.annotations).length > 0) return
  const older = managersWithout(view, 'service-groups').filter(node => node.description)
  if (older.length > 0)
    throw invalidSpec(
      `service:${owner.name} needs ${versionNeeded('service-groups')} on all managers; upgrade ${withVersions(older)}`,
    )
}

/**
 * Refuses newly added labels while a node is too old to act on them. Update labels need support on all managers, since
 * any may become the leader; the others need it on all nodes.
 */
function checkLabelVersions(view: StoreView, spec: ServiceSpec, before: ServiceSpec | undefined): void {
  const [labels, known] = [spec.annotations?.labels ?? {}, { ...before?.annotations?.labels, ...portLabelsOf(before) }]
  const needs: readonly (readonly [names: readonly string[], ability: Ability, of: 'managers' | 'nodes'])[] = [
    [updateLabelNames(labels), 'update-labels', 'managers'],
    [Object.keys(portLabelsOf(spec)), 'closed-ports', 'nodes'],
    [EARLY_NAMES_LABEL in labels ? [EARLY_NAMES_LABEL] : [], 'early-names', 'nodes'],
    [ASSETS_LABEL in labels ? [ASSETS_LABEL] : [], 'kept-assets', 'nodes'],
    [
      Object.keys(labels).filter(name => /^shoal\.http\.(?:routes\.[^.]+\.)?verify$/.test(name)),
      'verified-backends',
      'nodes',
    ],
  ]
  for (const [names, ability, of] of needs) {
    const label = names.find(name => !(name in known))
    if (label === undefined) continue
    const without =
      of === 'managers' ? managersWithout(view, ability) : view.list('node').filter(node => !supports(node, ability))
    const older = without.filter(node => node.description)
    if (older.length > 0)
      throw invalidSpec(`label ${label} needs ${versionNeeded(ability)} on all ${of}; upgrade ${withVersions(older)}`)
  }
}

/**
 * Checks an earlier spec of a service like an update: what it names may be gone by now, or belong to another service.
 * @throws the errors of an update
 */
export function checkRollback(
  view: StoreView,
  hooks: readonly AdmissionHooks[],
  service: Service,
  earlier: ServiceSpec | undefined,
  routeCache = new ServiceRoutes(),
): void {
  if (earlier === undefined) return
  const rolledBack = { ...service, spec: earlier, previousSpec: service.spec }
  try {
    checkSpec(view, hooks, earlier, { ...service, previousSpec: earlier }, routeCache)
    refuseWaitingForItself(view, rolledBack)
    const known = sharingProblemsOf(view, service)
    const problem = sharingProblemsOf(view, rolledBack).find(each => !known.includes(each))
    if (problem !== undefined) throw invalidSpec(problem)
  } catch (cause) {
    if (!(cause instanceof ShoalError)) throw cause
    throw new ShoalError(cause.kind, cause.code, `cannot roll back to the previous spec: ${cause.message}`, { cause })
  }
}
