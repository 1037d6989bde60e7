/** Sticky volumes: shared, read-only and for each slot, with one writer, copies and failover. */
import type { WorldFeature } from '../feature.ts'
import type { ServiceFile, StackFile } from '../stack-file.ts'
import type { Draft } from '../story.ts'
import { volumeCommands } from './commands.ts'
import { SINGLE_WRITER, SLOT } from './mounts.ts'
import { VOLUME_PLANTS } from './plants.ts'
import { RENAME, RESIZE } from './service-commands.ts'
import { VolumeObserver } from './volume-observer.ts'

export const VOLUMES: WorldFeature<VolumeObserver> = {
  name: 'volumes',
  share: 0.4,
  covers: ['volumes'],
  decorate: (service, stack, draft) => {
    // The volumes of global services are not sticky.
    if (service.mode?.startsWith('global') === true || draft.dice.chance(0.25)) return service
    // With its data on a worker, the cluster keeps its leader when that node fails.
    const constraint = draft.hosts.length > 2 && draft.dice.chance(0.5) ? { constraint: 'node.hostname!=h1' } : {}
    const replicas =
      service.replicas !== undefined && service.replicas > 1 && draft.dice.chance(0.4) ? { replicas: 1 } : {}
    return withSettings({ ...constraint, ...service, ...replicas, volumes: drawMounts(service, stack, draft) }, draft)
  },
  actions: [...volumeCommands(world => world.observerOf(VOLUMES)), RENAME, RESIZE],
  observe: world => new VolumeObserver(world),
  plants: VOLUME_PLANTS,
}

function drawMounts({ name }: ServiceFile, stack: StackFile, { dice }: Draft): ServiceFile['volumes'] {
  const own = `${stack.name}_${name}-data`
  const used = dice.pick(stack.services.flatMap(({ volumes = [] }) => volumes))
  if (used !== undefined && dice.chance(0.35)) {
    const shared = { name: used.name, ...(dice.chance(0.5) && { readOnly: true as const }) }
    return dice.chance(0.3) && used.name !== own ? [shared, { name: own }] : [shared]
  }
  if (dice.chance(0.2)) return [{ name: `${own}-${SLOT}` }]
  return dice.chance(0.2) ? [{ name: own }, { name: `${stack.name}_${name}-logs` }] : [{ name: own }]
}

function withSettings(service: ServiceFile, { dice, hosts }: Draft): ServiceFile {
  const hasCopies = dice.chance(hosts.length > 1 ? 0.55 : 0.1)
  const labels = {
    ...service.labels,
    ...(hasCopies && { 'shoal.volume.copies': dice.pick(['1', '1', '2']), 'shoal.volume.every': '1m' }),
    ...(hasCopies && dice.chance(0.7) && { 'shoal.volume.failover': '15s' }),
  }
  if (dice.chance(0.75))
    return { ...service, labels: { ...labels, ...(dice.chance(0.1) && { [SINGLE_WRITER]: 'false' }) } }
  // Most people who declare one writer also choose the settings that it needs.
  const { order: _order, ...stopsFirst } = service
  const replicas = Math.min(service.replicas ?? 1, 1)
  return {
    ...(dice.chance(0.9) ? { ...stopsFirst, replicas } : service),
    labels: { ...labels, [SINGLE_WRITER]: 'true' },
  }
}
