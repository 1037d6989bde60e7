import { make } from '../../src/api/codec/codec.ts'
import { replicasOf } from '../../src/api/swarm/defaults.ts'
import { ServiceRoutes } from '../../src/api/swarm/http/service-routes.ts'
import { orReason } from '../../src/api/swarm/labels/label-values.ts'
import { misplacedLabels, misplacedText } from '../../src/api/swarm/labels/container-labels.ts'
import type { Service, Volume } from '../../src/api/generated/objects.ts'
import { isComposeService, stackOf } from '../../src/api/swarm/stack.ts'
import { taskContext } from '../../src/api/swarm/task-context.ts'
import { expandTemplate } from '../../src/api/swarm/template.ts'
import { isPerSlot } from '../../src/api/swarm/volume/sticky-mounts.ts'
import { FOLLOW_LABEL, SINGLE_WRITER_LABEL, volumeName } from '../../src/api/swarm/volume/volume-labels.ts'
import type { AdmissionHooks } from '../store/admission-hooks.ts'
import type { StoreView } from '../store/object-store.ts'
import { nodeOfGroup, serviceGroups } from '../store/groups/service-groups.ts'
import { compareClaims, hostOfVolume } from '../store/volume-records.ts'
import { oldValuesIn, wouldRunAgain } from './blob-values.ts'
import { firstStartWarnings } from './database-sharing.ts'
import { httpWarnings } from './http-warnings.ts'
import { mayCollide, volumeUses, type VolumeUse } from './volume-sharing.ts'
import { unresolvedVariables } from './check-secret-variables.ts'

/** Warns of surprising behaviour of a new or changed service. Most warnings are skipped if they applied before. */
export function serviceWarnings(
  view: StoreView,
  hooks: readonly AdmissionHooks[],
  service: Service,
  nowMs: number,
  routeCache = new ServiceRoutes(),
): readonly string[] {
  const { previousSpec } = service
  const before = previousSpec === undefined ? undefined : { ...service, spec: previousSpec }
  const earlierWarnings = before === undefined ? [] : warningsOf(view, hooks, before)
  const warnings = warningsOf(view, hooks, service).filter(warning => !earlierWarnings.includes(warning))
  const changes =
    before === undefined
      ? []
      : [...mountChangeWarnings(view, before, service), ...firstStartWarnings(view, before, service)]
  return [
    ...new Set([
      ...warnings,
      ...changes,
      ...oldValueWarnings(view, service),
      ...unresolvedVariables(service.spec),
      ...splitGroupWarnings(view, service),
      ...httpWarnings(view, service, routeCache, nowMs),
    ]),
  ]
}

function oldValueWarnings(view: StoreView, service: Service): readonly string[] {
  const old = oldValuesIn(view, service.spec?.task)
  if (old.length === 0 || wouldRunAgain(view, service)) return []
  return [`it has the old value of ${old.join(' and ')}; a restart gives it the new one`]
}

/** Tasks stay with their data, so volumes from before a group was formed can keep its members apart. */
function splitGroupWarnings(view: StoreView, { id }: Service): readonly string[] {
  const group = serviceGroups(view).get(id)
  if (group === undefined) return []
  const [nodeId, volumes] = [nodeOfGroup(view, group), group.volumes.flatMap(name => view.volumesNamed(name))]
  const atHome = volumes.find(volume => volume.nodeId === nodeId)
  return volumes
    .filter(
      volume =>
        volume.nodeId !== nodeId && volume.users.some(user => view.findByName('service', user.service)?.id === id),
    )
    .map(
      volume =>
        `volume ${volumeName(volume)} keeps it away from its group: ` +
        `shoal volume move ${volumeName(volume)} --to ${atHome && hostOfVolume(view, atHome)}`,
    )
}

function warningsOf(view: StoreView, hooks: readonly AdmissionHooks[], service: Service): readonly string[] {
  const { spec } = service
  const all = volumeUses(view, service)
  const uses = all.filter(([use]) => use.isSticky)
  const written = uses.find(([{ mount }]) => !mount.readOnly)?.[0].mount
  return [
    ...(spec?.replicated !== undefined && replicasOf(spec) > 1 ? replicaWarning(uses) : []),
    ...(written !== undefined && spec?.update?.order === 'start-first'
      ? [
          `with start-first, the old and the new task write volume ${written.source} at the same time; ` +
            'a database needs stop-first',
        ]
      : []),
    ...uses.flatMap(([use, others]) =>
      others
        .filter(other => mayCollide(use, other) && !areOfOneProject(service, other.service))
        .map(
          ({ name }) =>
            `service ${name} writes volume ${use.mount.source} too, which a database does not survive; if it was ` +
            `renamed, remove it. The label ${SINGLE_WRITER_LABEL}=false says that several writers are meant`,
        ),
    ),
    ...all.flatMap(([use]) => nonStickyWarning(view, use)),
    ...(spec?.task?.container?.host?.deviceRequests.some(({ options }) => 'share' in options) === true
      ? ['the device option share has no effect; did you mean shared?']
      : []),
    ...misplacedLabels(spec).map(misplacedText),
    ...hooks.flatMap(each => (spec && each.specWarnings?.(view, spec)) ?? []),
  ]
}

/** Services of one Compose file share a volume on purpose. Two database servers on one are refused anyway. */
function areOfOneProject(...services: readonly Service[]): boolean {
  const all = services.map(({ spec }) => spec?.annotations)
  return all.every(isComposeService) && new Set(all.map(stackOf)).size === 1
}

function replicaWarning(uses: readonly (readonly [VolumeUse, readonly VolumeUse[]])[]): readonly string[] {
  const common = uses.filter(([{ mount }]) => !mount.source.includes('{{'))
  const shared = common.find(
    ([{ mount, service }, others]) =>
      mount.readOnly || isComposeService(service.spec?.annotations) || others.some(({ isSticky }) => isSticky),
  )
  const name = (shared ?? common[0])?.[0].mount.source
  if (name === undefined) return []
  const hazard = shared?.[0].mount.readOnly ? '' : '; all write the same files, which the program must allow for'
  const what =
    shared === undefined
      ? `each node has its own volume ${name}, and a replica waits for its node when that is down`
      : `new replicas run on the node that has volume ${name}, and wait for it when it is down${hazard}`
  return [`${what}; the label ${FOLLOW_LABEL}=never lets replicas start anywhere, with an empty volume`]
}

/** Warns of a mount that has the name of a sticky volume, but may not get that volume's data. */
function nonStickyWarning(view: StoreView, { service, mount, isSticky, labels }: VolumeUse): readonly string[] {
  const { source } = mount
  if (service.spec?.replicatedJob !== undefined && isPerSlot(mount))
    return [`the first task of a job has its node's id as {{.Task.Slot}}, so ${source} is not the volume of a replica`]
  const data = volumeWithData(view, source)
  if (isSticky || data === undefined || FOLLOW_LABEL in labels) return []
  const where = `volume ${source} has its data on node ${hostOfVolume(view, data)}`
  if (Object.keys(mount.volume?.driver?.options ?? {}).length > 0)
    return [`${where}, where the new driver options have no effect; give the volume another name for them`]
  return [`${where}, but is not sticky in this service: tasks on other nodes get an empty volume of their own`]
}

/** Warns of mount changes that separate the program from its data. Name templates are expanded for slot 1. */
function mountChangeWarnings(view: StoreView, before: Service, service: Service): readonly string[] {
  const [old = [], mounts = []] = [before, service].map(each =>
    (each.spec?.task?.container?.mounts ?? [])
      .filter(({ type }) => type === 'volume')
      .map(({ source, target }) => ({ target, source: nameForFirstSlot(each, source) })),
  )
  return old.flatMap(({ source, target }) => {
    const data = volumeWithData(view, source)
    if (data === undefined || mounts.some(mount => mount.source === source && mount.target === target)) return []
    const moved = mounts.find(mount => mount.source === source)
    if (moved !== undefined)
      return (
        `volume ${source} moves from ${target} to ${moved.target}; ` +
        `a program that still uses ${target} starts without its data, and loses what it writes there`
      )
    const name = mounts.find(mount => mount.target === target)?.source ?? ''
    if (name === '') return []
    const host = hostOfVolume(view, data)
    if (volumeWithData(view, name) !== undefined)
      return `volume ${name} replaces ${source} at ${target}, with other data; that of ${source} stays on node ${host}`
    return (
      `volume ${name} replaces ${source} at ${target}, without its data, which stays on node ${host}; to take it ` +
      `along, deploy the new name with 0 replicas, run ` +
      `\`shoal volume use ${name} --node ${host} --source ${source}\`, and scale up again`
    )
  })
}

function nameForFirstSlot({ id, spec }: Service, source: string): string {
  if (!source.includes('{{')) return source
  if (/\.Node\b/.test(source)) return ''
  const task = make('Task', { serviceId: id, slot: 1, serviceAnnotations: spec?.annotations })
  const expanded = orReason(() => ({ name: expandTemplate(source, taskContext(task, undefined)) }))
  return typeof expanded === 'string' ? '' : expanded.name
}

function volumeWithData(view: StoreView, name: string): Volume | undefined {
  return view
    .volumesNamed(name)
    .toSorted(compareClaims)
    .find(({ hasData }) => hasData)
}
