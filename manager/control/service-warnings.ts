import { replicasOf } from '../../src/api/swarm/defaults.ts'
import { misplacedLabels, misplacedText } from '../../src/api/swarm/misplaced-labels.ts'
import type { Service } from '../../src/api/swarm/objects.ts'
import { FOLLOW_LABEL, SINGLE_WRITER_LABEL } from '../../src/api/swarm/volume/volume-labels.ts'
import type { StoreView } from '../store/object-store.ts'
import { compareClaims, hostOfVolume } from '../store/volume-records.ts'
import { mayCollide, volumeUses, type VolumeUse } from './volume-sharing.ts'

/** What a new or changed service will do that its author may not expect, without what its previous spec did too. */
export function serviceWarnings(view: StoreView, service: Service): readonly string[] {
  const { previousSpec } = service
  const before = previousSpec === undefined ? undefined : { ...service, spec: previousSpec }
  const known = before === undefined ? [] : warningsOf(view, before)
  const warnings = warningsOf(view, service).filter(warning => !known.includes(warning))
  return [...new Set([...warnings, ...(before === undefined ? [] : replacedVolumes(view, before, service))])]
}

function warningsOf(view: StoreView, service: Service): readonly string[] {
  const { spec } = service
  const uses = volumeUses(view, service).filter(([use]) => use.isSticky)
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
        .filter(other => mayCollide(use, other))
        .map(
          ({ name }) =>
            `service ${name} writes volume ${use.mount.source} too, which a database does not survive; if it was ` +
            `renamed, remove it. The label ${SINGLE_WRITER_LABEL}=false says that several writers are meant`,
        ),
    ),
    ...misplacedLabels(spec).map(misplacedText),
  ]
}

function replicaWarning(uses: readonly (readonly [VolumeUse, readonly VolumeUse[]])[]): readonly string[] {
  const common = uses.filter(([{ mount }]) => !mount.source.includes('{{'))
  const shared = common.find(([{ mount }, others]) => mount.readOnly || others.some(({ isSticky }) => isSticky))
  const name = (shared ?? common[0])?.[0].mount.source
  if (name === undefined) return []
  const what =
    shared === undefined
      ? `each node has its own volume ${name}, and a replica waits for its node when that is down`
      : `new replicas run on the node that has volume ${name}, and wait for it when it is down`
  return [`${what}; the label ${FOLLOW_LABEL}=never lets replicas start anywhere, with an empty volume`]
}

/** A volume that gives its place to one that no service has used: often a rename, which takes no data along. */
function replacedVolumes(view: StoreView, before: Service, service: Service): readonly string[] {
  const [old = [], mounts = []] = [before, service].map(({ spec }) =>
    (spec?.task?.container?.mounts ?? []).filter(({ type }) => type === 'volume'),
  )
  return old.flatMap(({ source, target }) => {
    const [data] = view.volumesNamed(source).toSorted(compareClaims)
    const name = mounts.find(mount => mount.target === target)?.source ?? ''
    if (data === undefined || name === '' || view.volumesNamed(name).some(({ hasData }) => hasData)) return []
    if (name.includes('{{') || mounts.some(mount => mount.source === source)) return []
    const host = hostOfVolume(view, data)
    return (
      `volume ${name} replaces ${source} at ${target}, without its data, which stays on node ${host}; to take it ` +
      `along, scale the service to 0 and run \`shoal volume use ${name} --node ${host} --source ${source}\``
    )
  })
}
