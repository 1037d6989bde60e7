/** Services that fit only on some nodes, or prefer some, and nodes that differ. */
import type { DeviceRequest } from '../../../../src/api/engine/engine-json.ts'
import type { NodeDescription } from '../../../../src/api/generated/objects.ts'
import { oneOf } from '../commands.ts'
import type { Container, ContainerEvent } from '../container.ts'
import { action, type Observer, type WorldFeature } from '../feature.ts'
import type { Host } from '../host.ts'
import { updateNode } from '../nodes/feature.ts'
import { updateCluster } from '../services.ts'
import { inContainer, inTask, withAnyExtra, withLabels, type Extra } from '../stack-file.ts'
import type { World } from '../world.ts'

const NEARLY_FULL_MS = 60_000

const constraint = (text: string): Extra => inTask({ Placement: { Constraints: [text] } })
const spread = (SpreadDescriptor: string): Extra =>
  inTask({ Placement: { Preferences: [{ Spread: { SpreadDescriptor } }] } })
const reserve = (Kind: string): Extra =>
  inTask({ Resources: { Reservations: { GenericResources: [{ DiscreteResourceSpec: { Kind, Value: 1 } }] } } })
const gpus = (request: DeviceRequest): Extra =>
  inContainer({ HostConfig: { DeviceRequests: [{ ...request, Capabilities: [['gpu']] }] } })

const NEEDS: Readonly<Record<string, Extra>> = {
  ...Object.fromEntries(
    [
      'service.name==web',
      'service.name==db',
      'service.name!=api',
      'service.name!=web within node.labels.zone',
      'service.labels.tier!=front',
    ].map(text => [`constraint="${text}"`, constraint(text)]),
  ),
  ...Object.fromEntries(
    ['node.labels.zone', 'node.role==worker', 'service.name==db', 'service.name!=web'].map(text => [
      `spread=${text}`,
      spread(text),
    ]),
  ),
  'cpus=1.5': inTask({ Resources: { Reservations: { NanoCPUs: 1.5e9 } } }),
  'gpu=1': reserve('gpu'),
  'gpus=1': gpus({ Count: 1 }),
  'gpus=all': gpus({ Count: -1 }),
  'gpus=device:1': gpus({ DeviceIDs: ['1'] }),
  'gpus=1,shared': gpus({ Count: 1, Options: { shared: 'true' } }),
  'licence=1': reserve('licence'),
  'platform=amd64': inTask({ Placement: { Platforms: [{ OS: 'linux', Architecture: 'amd64' }] } }),
  'platform=arm64': inTask({ Placement: { Platforms: [{ OS: 'linux', Architecture: 'arm64' }] } }),
  'volume-driver=nfs': inContainer({
    Mounts: [{ Type: 'volume', Target: '/shared', VolumeOptions: { DriverConfig: { Name: 'nfs' } } }],
  }),
  privileged: inContainer({ HostConfig: { Privileged: true } }),
}

export const PLACEMENT: WorldFeature = {
  name: 'placement',
  share: 0.4,
  decorate: (service, _stack, draft) => {
    const { dice } = draft
    const constraint = dice.pick([`node.hostname!=${draft.anyHost()}`, 'node.role==manager', 'node.labels.zone!=b'])
    return {
      ...service,
      ...(dice.chance(0.25) && { constraint }),
      ...(dice.chance(0.2) && service.mode === undefined && { maxPerNode: dice.between(1, 2) }),
      ...(dice.chance(0.2) && { memoryGb: dice.pick([1, 3, 5]) }),
    }
  },
  actions: [
    action<{ readonly host: string; readonly zone: string }>({
      kind: 'node update --label-add',
      weight: 1,
      draw: draft => ({ host: draft.anyHost(), zone: draft.dice.pick(['a', 'b']) }),
      tell: ({ host, zone }) => `docker node update --label-add zone=${zone} ${host}`,
      run: (world, { host, zone }) => labelNode(world, host, { zone }),
    }),
  ],
}

/** Even hosts have an Arm processor and plugins. Each has two cards, and a licence that it may lose. */
export const UNEQUAL_NODES: WorldFeature<Machines> = {
  name: 'unequal nodes',
  share: 0.15,
  decorate: (service, _stack, { dice }) => {
    const needing = withAnyExtra(withAnyExtra(service, NEEDS, dice, 0.7), NEEDS, dice, 0.2)
    return withAnyExtra(
      needing,
      { 'shoal.rebalance=10s': withLabels({ 'shoal.rebalance': '10s', tier: 'front' }) },
      dice,
      0.4,
    )
  },
  actions: [
    oneOf('change of a node', 6, {
      'the disk of HOST is nearly full for a minute': (world, { host }) =>
        world.observerOf(UNEQUAL_NODES).suffer(`${host} is nearly full`),
      'HOST loses its licence and half of its cores for a minute': (world, { host }) =>
        world.observerOf(UNEQUAL_NODES).suffer(`${host} is smaller`),
      'shoal swarm update --rebalance 10s': world => updateCluster(world, { labels: { 'shoal.rebalance': '10s' } }),
      'docker node update --label-add shoal.allow=devices HOST': (world, { host }) =>
        labelNode(world, host, { 'shoal.allow': 'devices' }),
      'each node gets a zone': async world => {
        for (const [at, { name }] of world.hosts.entries()) await labelNode(world, name, { zone: at < 2 ? 'a' : 'c' })
      },
    }),
  ],
  observe: world => new Machines(world),
}

function labelNode(world: World, host: string, labels: Readonly<Record<string, string>>): Promise<void> {
  return updateNode(world, host, spec => ({
    ...spec,
    annotations: { name: '', labels: { ...spec.annotations?.labels, ...labels } },
  }))
}

/** Describes the hosts, and checks that no two containers have the same card unless both ask to share it. */
class Machines implements Observer {
  readonly #world: World
  readonly #conditions = new Set<string>()

  constructor(world: World) {
    this.#world = world
  }

  async setUp(): Promise<void> {
    if (this.#world.mentions('Privileged'))
      await updateCluster(this.#world, { labels: { 'shoal.allow': 'privileged' } })
  }

  suffer(condition: string): Promise<void> {
    return this.#world.during(async () => {
      this.#conditions.add(condition)
      await this.#world.clock.sleep(NEARLY_FULL_MS)
      this.#conditions.delete(condition)
    })
  }

  describe({ name }: Host, description: NodeDescription): NodeDescription {
    const { resources, plugins } = description
    if (resources === undefined || !this.#world.mentions('"extras"')) return description
    const isSmaller = this.#conditions.has(`${name} is smaller`)
    const generic = [
      ...['a', 'b'].map((id, index) => ({ kind: 'gpu', named: `nvidia.com/gpu=GPU-${id}`, aliases: `${index}` })),
      ...(isSmaller ? [] : [{ kind: 'licence', discrete: 2 }]),
    ]
    return {
      ...description,
      resources: { ...resources, generic, nanoCpus: resources.nanoCpus / (isSmaller ? 2 : 1) },
      ...(Number(name.slice(1)) % 2 === 0 && {
        platform: { os: 'linux', architecture: 'aarch64' },
        plugins: [...plugins, { type: 'Volume', name: 'nfs' }],
      }),
      ...(this.#conditions.has(`${name} is nearly full`) && {
        diskPressure: { reason: '95 % used', isNearlyFull: true },
      }),
    }
  }

  onContainer(container: Container, event: ContainerEvent): void {
    const cardsOf = ({ task }: Container): readonly string[] =>
      task.genericResources.flatMap(({ named }) => named ?? [])
    if (event !== 'started' || cardsOf(container).length === 0 || !this.#world.hasRecovered) return
    const shares = ({ task }: Container): boolean =>
      task.spec?.container?.host?.deviceRequests.some(({ options }) => options['shared'] === 'true') === true
    const rivals = [...container.host.containers.values()].filter(other => !shares(other) || !shares(container))
    for (const other of rivals)
      if (other !== container && other.isRunning && cardsOf(other).some(card => cardsOf(container).includes(card)))
        this.#world.violate('OneOwner', `${other.name} and ${container.name} have the same card`)
  }
}
