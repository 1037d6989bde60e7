/** Cluster volumes of a CSI plugin: each kind of access, groups, topologies, and a storage that fails. */
import { make } from '../../../../src/api/codec/codec.ts'
import type { VolumeCreateOptions } from '../../../../src/api/engine/engine-json.ts'
import type { NodeAvailability } from '../../../../src/api/generated/specs.ts'
import { insist, oneOf, type Commands } from '../commands.ts'
import { action, type WorldFeature } from '../feature.ts'
import { withExtra, type ServiceFile } from '../stack-file.ts'
import type { Draft } from '../story.ts'
import type { World } from '../world.ts'
import { DRIVER, Storage } from './storage.ts'

const ACCESS_MODES = [
  { Scope: 'single', Sharing: 'none' },
  { Scope: 'single', Sharing: 'all' },
  { Scope: 'multi', Sharing: 'onewriter' },
  { Scope: 'multi', Sharing: 'readonly' },
  { Scope: 'multi', Sharing: 'all' },
] as const
const PAUSE_MS = 30_000

const COMMANDS: Commands = {
  'docker volume update --availability drain STACK_disk, and active later': (world, { stack }) =>
    makeUnavailable(world, `${stack}_disk`, 'drain'),
  'docker volume update --availability pause STACK_disk, and active later': (world, { stack }) =>
    makeUnavailable(world, `${stack}_disk`, 'pause'),
  'docker volume rm STACK_disk': (world, { stack }) => world.control().remove('clustervolume', `${stack}_disk`),
  'docker volume rm --force spare': world => world.control().remove('clustervolume', 'spare', { force: true }),
  'docker volume create --group STACK STACK_disk-NUMBER': (world, { stack, number }) =>
    create(world, `${stack}_disk-${number}`, { group: stack }),
  'docker volume create --secret key=STACK_secret --required-bytes 1G spare': (world, { stack }) =>
    create(world, 'spare', { secrets: { key: `${stack}_secret` }, requiredBytes: 2 ** 30 }),
  'docker volume create --driver missing spare': world => create(world, 'spare', { driver: { name: 'missing' } }),
}

export const CLUSTER_VOLUMES: WorldFeature<Storage> = {
  name: 'cluster volumes',
  share: 0.1,
  decorate: (service, { name }, draft) => (draft.dice.chance(0.75) ? withDisk(service, name, draft) : service),
  actions: [
    oneOf('cluster volume', 6, COMMANDS),
    action<{ readonly forMs: number }>({
      kind: 'storage outage',
      weight: 2,
      draw: ({ dice }) => ({ forMs: dice.wide(2_000, 60_000) }),
      tell: ({ forMs }) => `calls to the storage time out for ${(forMs / 1000).toFixed(1)} s, and some take effect`,
      run: (world, { forMs }) => world.during(() => world.observerOf(CLUSTER_VOLUMES).failFor(forMs), []),
    }),
  ],
  observe: world => new Storage(world),
  plants: [
    {
      name: 'detached-in-use',
      what: 'a cluster volume is detached before its node has unmounted it',
      invariant: 'VolumeKeepsData',
      edits: [
        {
          file: 'manager/csi/controller-steps.ts',
          from: "publication.state === 'pending-controller-unpublish'",
          to: "publication.state.endsWith('unpublish')",
        },
      ],
    },
  ],
}

function withDisk(service: ServiceFile, stack: string, { dice }: Draft): ServiceFile {
  const access = dice.pick<(typeof ACCESS_MODES)[number]>(ACCESS_MODES)
  const hasZone = dice.chance(0.2)
  const zone = hasZone ? { AccessibilityRequirements: { Requisite: [{ Segments: { zone: 'odd' } }] } } : {}
  const volume: VolumeCreateOptions = {
    ...{ Name: `${stack}_disk`, Driver: DRIVER },
    ClusterVolumeSpec: { Group: stack, AccessMode: { ...access, MountVolume: {} }, ...zone },
  }
  const Source = dice.pick([`${stack}_disk`, `${stack}_disk`, `group:${stack}`])
  const ReadOnly = dice.chance(access.Sharing === 'readonly' ? 0.9 : 0.2)
  const traits = [`${Source}${ReadOnly ? ':ro' : ''}`, access.Scope, access.Sharing, ...(hasZone ? ['zone=odd'] : [])]
  const Mounts = [{ Type: 'cluster' as const, Source, Target: '/disk', ReadOnly }]
  return withExtra(service, `cluster-volume=${traits.join()}`, {
    service: { TaskTemplate: { ContainerSpec: { Mounts } } },
    stack: { Volumes: [volume] },
  })
}

function create(world: World, name: string, more: Parameters<typeof make<'ClusterVolumeSpec'>>[1]): Promise<unknown> {
  return world
    .control()
    .create(
      'clustervolume',
      make('ClusterVolumeSpec', { annotations: { name }, driver: { name: DRIVER }, access: {}, ...more }),
    )
}

/** A drain stops the volume's tasks on request, which counts as a fault. */
function makeUnavailable(world: World, name: string, availability: NodeAvailability): Promise<void> {
  const update = async (availability: NodeAvailability): Promise<void> => {
    const control = world.control()
    const { id, meta, spec } = await control.get('clustervolume', name)
    await control.update({
      kind: 'clustervolume',
      id,
      version: meta?.version ?? 0,
      spec: spec && { ...spec, availability },
    })
  }
  return world.during(async () => {
    await insist(world, () => update(availability))
    await world.clock.sleep(PAUSE_MS)
    await insist(world, () => update('active'))
  })
}
