/** A server under `shoal up` whose versions start slowly, hang, never become healthy, or cannot be reached. */
import { make } from '../../../../src/api/codec/codec.ts'
import type { ServiceModel } from '../../../../src/compose/model-service.ts'
import { ignoreFailure } from '../commands.ts'
import { upProject } from '../compose/up-project.ts'
import { action, type WorldFeature } from '../feature.ts'
import { projectOf } from '../follow/up.ts'
import type { Draft } from '../story.ts'
import type { World } from '../world.ts'
import { SERVICE, STACK, StartObserver } from './start-observer.ts'

/** The same in all versions of a story. */
interface Layout {
  readonly replicas: number
  readonly order: 'start-first' | 'stop-first'
  readonly entrance: 'port' | 'route'
  readonly hasVolume: boolean
}

interface Version {
  readonly image: string
  readonly layout: Layout
  /** Time since the command before has ended. */
  readonly pauseMs: number
  readonly isDetached?: true
  readonly isUndone?: true
}

const UP = 'up of a version that may not start'
const IMAGES = ['app', 'hangs', 'imports', 'imports', 'idles', 'idles', 'unreachable', 'unreachable'] as const
const ROUTE = { 'shoal.http': 'clinic.example.test', 'shoal.http.port': '80', 'shoal.http.tls': 'off' }

export const STARTS: WorldFeature<StartObserver> = {
  name: 'starts',
  share: 0,
  inEveryNthSeed: 11,
  actions: [
    action<Version>({
      kind: UP,
      weight: 40,
      draw: drawVersion,
      tell: ({ image, layout, pauseMs, isDetached, isUndone }) =>
        `${pauseMs / 1000} s after the last one: shoal up${isDetached ? ' --detach' : ''} -p ${STACK}: ${image}, ` +
        `${layout.replicas} replicas, ${layout.order}, a ${layout.entrance}${layout.hasVolume ? ', a volume' : ''}` +
        (isUndone ? '; shoal stack rollback' : ''),
      run: (world, version) => world.observerOf(STARTS).turns.run(() => deploy(world, version)),
    }),
  ],
  observe: world => new StartObserver(world),
  plants: [
    {
      name: 'deadline-stops-import',
      what: 'the progress timeout also applies to a task that works on its data',
      invariant: 'VolumeKeepsData',
      edits: [{ file: 'src/api/swarm/task-state.ts', from: 'task.status?.initializing === true', to: 'false' }],
    },
    {
      name: 'idle-initialises-for-ever',
      what: 'a node never takes back that its task is initialising',
      invariant: 'DeploysWhole',
      edits: [{ file: 'agent/task-manager.ts', from: "err: '', ...report", to: "err: '', initializing: true" }],
    },
    {
      name: 'unreachable-counts-as-running',
      what: 'a node reports a task as running after ten seconds, whether or not it accepts connections',
      invariant: 'DeploysWhole',
      edits: [
        {
          file: 'agent/task-manager.ts',
          from: 'await this.controller[op.action](step.signal, this.#clients())',
          to: `const done = this.controller[op.action](step.signal, this.#clients());
            const assumed = () => this.#clock.sleep(10_000).then(() => this.#status.initializing && done);
            await Promise.race([done, op.action === 'start' ? assumed() : done])`,
        },
      ],
    },
  ],
}

function drawVersion(draft: Draft): Version {
  const { dice } = draft
  const last = draft.steps.findLast(({ kind }) => kind === UP)?.args as Version | undefined
  return {
    image: `${last === undefined && dice.chance(0.7) ? 'hangs' : dice.pick(IMAGES)}:${draft.next()}`,
    layout: last?.layout ?? {
      replicas: dice.pick([1, 1, 2, 3]),
      order: dice.pick(['start-first', 'stop-first'] as const),
      entrance: dice.pick(['port', 'route'] as const),
      hasVolume: dice.chance(0.4),
    },
    pauseMs: dice.pick([0, 30_000, 70_000]),
    ...(dice.chance(0.25) && { isDetached: true }),
    ...(dice.chance(0.2) && { isUndone: true }),
  }
}

async function deploy(world: World, { image, layout, pauseMs, isDetached, isUndone }: Version): Promise<void> {
  const observer = world.observerOf(STARTS)
  await world.clock.sleep(pauseMs)
  world.log(`shoal up of ${image}`)
  const plain = projectOf(STACK, { [SERVICE]: serviceOf(image, layout) })
  const project = { ...plain, model: { ...plain.model, volumes: { records: {} } } }
  await upProject(world, project, { wait: isDetached !== true }).catch(ignoreFailure)
  if (isUndone !== true) return
  await world.clock.sleep(pauseMs)
  world.log(`shoal stack rollback ${STACK}`)
  await observer.rollsBack(() =>
    world.control().deployStack(make('ChangeStackRequest', { name: STACK, client: 'shoal' })),
  )
}

function serviceOf(image: string, { replicas, order, entrance, hasVolume }: Layout): ServiceModel {
  const labels = { 'shoal.update.progress-timeout': '150s', ...(entrance === 'route' && ROUTE) }
  return {
    ...{ image, pull_policy: 'never', restart: 'always', healthcheck: { test: ['CMD', 'check'] } },
    deploy: { replicas, labels, update_config: { order } },
    ...(entrance === 'port' && { ports: [{ target: 80, published: 7080 }] }),
    ...(hasVolume && { volumes: [{ type: 'volume', source: 'records', target: '/records' }] }),
  }
}
