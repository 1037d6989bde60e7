/** A Compose project under `shoal up`: a migration, a server that waits for it, and a worker behind the server. */
import { make } from '../../../../src/api/codec/codec.ts'
import type { ServiceModel } from '../../../../src/compose/model-service.ts'
import { HOST_LABEL } from '../../../../src/features/removed-services/model.ts'
import { action, type WorldFeature } from '../feature.ts'
import { projectOf } from '../follow/up.ts'
import { killContainer } from '../services.ts'
import type { Draft } from '../story.ts'
import type { World } from '../world.ts'
import { ComposeObserver, STACK } from './compose-observer.ts'
import { upProject } from './up-project.ts'

interface Edition {
  readonly version: number
  readonly migration: 'exits-2s' | 'exits-20s' | 'crashes-2s'
  readonly web: 'app' | 'crashes-2s'
  /** The same in all editions of a story. */
  readonly volumes?: keyof typeof LAYOUTS | undefined
}

const mounting = (...names: readonly string[]): ServiceModel => ({
  volumes: names.map(source => ({ type: 'volume', source, target: `/${source}` })),
})
/** What the services mount. With `tied`, the last service to start needs the volumes of the other two. */
const LAYOUTS = {
  shared: { migrate: {}, web: { ...mounting('media'), scale: 2 }, worker: {} },
  tied: { migrate: mounting('static'), web: mounting('media'), worker: mounting('static', 'media') },
  // The first volume must not go to the node that the scheduler prefers.
  constrained: {
    migrate: mounting('static'),
    web: { ...mounting('media'), deploy: { placement: { constraints: ['node.hostname!=h1'] } } },
    worker: mounting('static', 'media'),
  },
}

const UP = 'up of a Compose project'

export const COMPOSE: WorldFeature = {
  name: 'compose',
  covers: ['removed-services'],
  share: 0,
  inEveryNthSeed: 5,
  actions: [
    action<Edition>({
      kind: UP,
      weight: 60,
      draw: draft => (draft.dice.chance(0.2) ? lastEdition(draft) : undefined) ?? drawEdition(draft),
      tell: ({ version, migration, web, volumes = 'no' }) =>
        `shoal up -p ${STACK}: migrate ${migration}:${version}, web ${web}:${version}, ${volumes} volumes`,
      run: up,
    }),
    action<object>({
      kind: 'rollback of a Compose project',
      weight: 10,
      draw: draft => lastEdition(draft) && {},
      tell: () => `shoal stack rollback ${STACK}`,
      run: async world =>
        void (await world.control().deployStack(make('ChangeStackRequest', { name: STACK, client: 'shoal' }))),
    }),
    action<{ readonly service: string }>({
      kind: 'crash in a Compose project',
      weight: 15,
      draw: draft => lastEdition(draft) && { service: `${STACK}_${draft.dice.pick(['web', 'worker'])}` },
      tell: ({ service }) => `docker kill of a container of ${service}`,
      run: (world, { service }) => killContainer(world, service),
    }),
    action<object>({
      kind: 'removal in a Compose project',
      weight: 8,
      draw: draft => lastEdition(draft) && {},
      tell: () => `shoal service rm ${STACK}_worker`,
      run: world => world.control().remove('service', `${STACK}_worker`),
    }),
  ],
  observe: world => new ComposeObserver(world),
  plants: [
    {
      name: 'worker-before-migration',
      what: 'a job holds back only the services that wait for it directly',
      invariant: 'RunsOnce',
      edits: [
        {
          file: 'manager/start-order/start-order.ts',
          from: 'missing(transitiveJobs(options.view, directDependencies))',
          to: '[]',
        },
      ],
    },
    {
      name: 'rollback-reruns-migration',
      what: 'a rollback runs the old migration on the new schema',
      invariant: 'RunsOnce',
      edits: [{ file: 'manager/stack/restored-jobs.ts', from: '!isOfCompose ||', to: 'true ||' }],
    },
    {
      name: 'failed-migration-repeats',
      what: 'a migration that has failed halfway is restarted',
      invariant: 'RunsOnce',
      edits: [
        { file: 'src/compose/project/adapt-services.ts', from: "restart ?? 'no'", to: "restart ?? 'on-failure'" },
      ],
    },
    {
      name: 'replicas-split-volume',
      what: 'each replica of a Compose service gets a volume of its own',
      invariant: 'VolumeKeepsData',
      edits: [
        { file: 'manager/scheduler/volume-homes.ts', from: 'isComposeService(service.spec?.annotations) ||', to: '' },
      ],
    },
    {
      name: 'host-name-changes',
      what: 'each task of a replica with data gets a new host name',
      invariant: 'VolumeKeepsData',
      edits: [{ file: 'manager/store/replica-hostnames.ts', from: '!isStatefulReplica(task)', to: 'true' }],
    },
    {
      name: 'project-volumes-apart',
      what: 'two volumes that one service mounts are created on different nodes',
      invariant: 'Converges',
      edits: [{ file: 'manager/scheduler/project-volumes.ts', from: 'services.length === 1', to: 'true' }],
    },
  ],
}

function lastEdition({ steps }: Draft): Edition | undefined {
  return steps.findLast(({ kind }) => kind === UP)?.args as Edition | undefined
}

function drawEdition(draft: Draft): Edition {
  const { dice } = draft
  const last = lastEdition(draft)
  return {
    volumes: last === undefined ? dice.pick(['shared', 'tied', 'constrained', undefined] as const) : last.volumes,
    version: draft.next(),
    migration: dice.pick(['exits-2s', 'exits-2s', 'exits-20s', 'crashes-2s'] as const),
    web: dice.chance(0.2) ? 'crashes-2s' : 'app',
  }
}

async function up(world: World, { version, migration, web, volumes }: Edition): Promise<void> {
  const service = (image: string, more: ServiceModel): ServiceModel => ({
    image: `${image}:${version}`,
    pull_policy: 'never',
    ...more,
  })
  const layout = volumes && LAYOUTS[volumes]
  const plain = projectOf(STACK, {
    migrate: service(migration, { ...layout?.migrate }),
    web: service(web, {
      ...layout?.web,
      depends_on: { migrate: { condition: 'service_completed_successfully' } },
      restart: 'always',
    }),
    worker: service('app', {
      ...layout?.worker,
      deploy: { labels: { [HOST_LABEL]: `v${version}.test` } },
      depends_on: { web: { condition: 'service_started' } },
    }),
  })
  await upProject(world, { ...plain, model: { ...plain.model, volumes: { static: {}, media: {} } } })
}
