/** A Compose project whose services share a node: a VPN with a sidecar, a proxy with the socket, and a database. */
import { make } from '../../../../src/api/codec/codec.ts'
import type { ServiceModel } from '../../../../src/compose/model-service.ts'
import { Faults } from '../../../../src/compose/load/faults.ts'
import { withGroups } from '../../../../src/compose/project/service-groups.ts'
import { upProject } from '../compose/up-project.ts'
import { action, type WorldFeature } from '../feature.ts'
import { projectOf } from '../follow/up.ts'
import { updateNode } from '../nodes/feature.ts'
import { killContainer } from '../services.ts'
import type { Draft } from '../story.ts'
import type { World } from '../world.ts'
import { GroupObserver, STACK } from './group-observer.ts'

const MEMBERS = ['vpn', 'client', 'proxy', 'db'] as const
type Member = (typeof MEMBERS)[number]

interface Edition {
  readonly images: Readonly<Record<Member, string>>
  /** The members with a volume; the same in all editions. A story without this key has no model of volumes. */
  readonly volumes: readonly Member[]
}

const UP = 'up of a group'

export const GROUPS: WorldFeature = {
  name: 'groups',
  share: 0,
  inEveryNthSeed: 17,
  actions: [
    action<Edition>({
      kind: UP,
      weight: 30,
      draw: drawEdition,
      tell: ({ images, volumes }) =>
        `shoal up -p ${STACK}: ${Object.entries(images)
          .map(pair => pair.join(' '))
          .join(', ')}; ` + `volumes: ${volumes.join(', ') || 'none'}`,
      run: up,
    }),
    action<{ readonly service: string }>({
      kind: 'crash in a group',
      weight: 15,
      draw: draft => lastEdition(draft) && { service: `${STACK}_${draft.dice.pick(MEMBERS)}` },
      tell: ({ service }) => `docker kill of the container of ${service}`,
      run: (world, { service }) => killContainer(world, service),
    }),
    action<object>({
      kind: 'drain of a group',
      weight: 15,
      draw: draft => lastEdition(draft) && {},
      tell: () => `docker node update --availability drain of the node of ${STACK}_vpn, and active a minute later`,
      run: async world => {
        const host = world.containers.find(each => each.isRunning && each.name.startsWith(`${STACK}_vpn`))?.host.name
        if (host === undefined) return
        await updateNode(world, host, spec => ({ ...spec, availability: 'drain' }))
        await world.clock.sleep(60_000)
        await updateNode(world, host, spec => ({ ...spec, availability: 'active' }))
      },
    }),
    action<object>({
      kind: 'rollback of a group',
      weight: 5,
      draw: draft => lastEdition(draft) && {},
      tell: () => `shoal stack rollback ${STACK}`,
      run: async world =>
        void (await world.control().deployStack(make('ChangeStackRequest', { name: STACK, client: 'shoal' }))),
    }),
  ],
  observe: world => new GroupObserver(world),
  plants: [
    {
      name: 'group-is-spread',
      what: 'the label of a service with the Docker socket ties nothing',
      invariant: 'Converges',
      edits: [{ file: 'src/api/swarm/labels/beside.ts', from: "?.split(',')", to: "?.split(';')" }],
    },
    {
      name: 'group-volumes-part',
      what: 'a drain moves each volume of a group by itself',
      invariant: 'Converges',
      edits: [
        { file: 'manager/store/groups/volume-group.ts', from: 'services.slice(0, 1)', to: 'services.slice(0, 0)' },
      ],
    },
  ],
}

function lastEdition({ steps }: Draft): Edition | undefined {
  return steps.findLast(({ kind }) => kind === UP)?.args as Edition | undefined
}

function drawEdition(draft: Draft): Edition {
  const { dice } = draft
  const last = lastEdition(draft)
  const imageOf = (name: Member): string =>
    last !== undefined && dice.chance(0.6) ? last.images[name] : `app:${draft.next()}`
  return {
    images: { vpn: imageOf('vpn'), client: imageOf('client'), proxy: imageOf('proxy'), db: imageOf('db') },
    volumes: last?.volumes ?? MEMBERS.filter(() => dice.chance(0.3)),
  }
}

async function up(world: World, { images, volumes }: Edition): Promise<void> {
  const service = (name: Member, more: ServiceModel = {}): ServiceModel => ({
    ...{ image: images[name], pull_policy: 'never', restart: 'always' },
    ...(volumes.includes(name) && { volumes: [{ type: 'volume', source: name, target: '/data' }] }),
    ...more,
  })
  const plain = projectOf(STACK, {
    vpn: service('vpn', { healthcheck: { test: ['CMD', 'check'] } }),
    client: service('client', { network_mode: 'service:vpn', depends_on: { vpn: { condition: 'service_healthy' } } }),
    proxy: service('proxy', { use_api_socket: true }),
    db: service('db'),
  })
  const written = { ...plain.model, volumes: Object.fromEntries(volumes.map(name => [name, {}])) }
  const { model } = withGroups(written, written, { stack: STACK, nodeCount: 1 }, new Faults())
  await upProject(world, { ...plain, model })
}
