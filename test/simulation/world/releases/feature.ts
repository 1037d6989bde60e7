/** Releases of a small stack by each kind of client, some of which leave early, while the registry may refuse. */
import type { CliContext } from '../../../../src/cli/cli-context.ts'
import { deployRequest } from '../../../../src/cli/stack/deploy-to-shoal.ts'
import { pinRequest } from '../../../../src/cli/stack/pin-request.ts'
import { make } from '../../../../src/api/codec/codec.ts'
import { action, type WorldFeature } from '../feature.ts'
import { commandContext, up } from '../follow/up.ts'
import { IMAGE_UPDATES } from '../image-updates/feature.ts'
import { killContainer, updateService } from '../services.ts'
import { contentOf, describeFile, inContainer, requestOf, type ServiceFile, type StackFile } from '../stack-file.ts'
import type { Draft } from '../story.ts'
import type { World } from '../world.ts'
import { ReleaseObserver } from './release-observer.ts'

const STACK = 'site'
const NS_PER_S = 1e9
/** Longer than the build, so that most interrupted commands have deployed. */
const INTERRUPT_MS = 9_000
const UP = { prune: true, isAgreed: true, isDryRun: false }

const CLIENTS = {
  'shoal up': (world, file) => up(world, contextOf(world), file, UP),
  'shoal up --detach': (world, file) => up(world, contextOf(world), file, { ...UP, wait: false }),
  'shoal up, and then Ctrl-C': (world, file) =>
    world.forAtMost(INTERRUPT_MS, signal => up(world, contextOf(world, signal), file, UP)),
  'shoal stack deploy': (world, file) => stackDeploy(contextOf(world), file, false),
  'shoal stack deploy --rollback-on-failure': (world, file) => stackDeploy(contextOf(world), file, true),
  'docker stack deploy': dockerDeploy,
} satisfies Record<string, (world: World, file: StackFile) => Promise<unknown>>

type Client = keyof typeof CLIENTS

/** What may be unusual about a release. The next release of the service is plain again. */
const QUIRKS: readonly (readonly [weight: number, quirk: Partial<ServiceFile>])[] = [
  [14, {}],
  [5, { image: 'crashes-2s' }],
  [2, { image: 'missing' }],
  [1, { image: 'unhealthy' }],
  [1.5, { constraint: 'node.platform.os==linx' }],
  [1, { memoryGb: 4096 }],
  [1, { image: 'lingering', extras: { 'stop_grace_period=2m': inContainer({ StopGracePeriod: 120 * NS_PER_S }) } }],
  [
    0.2,
    {
      image: 'slow',
      extras: {
        'start_period=15m': inContainer({ Healthcheck: { Test: ['CMD', 'check'], StartPeriod: 900 * NS_PER_S } }),
      },
    },
  ],
]

interface Release {
  readonly client: Client
  readonly file: StackFile
  /** The time since the last release has ended. */
  readonly pauseMs: number
  /** A task of the worker has just crashed. */
  readonly isHotfix?: true
  readonly isRegistryDown?: true
  readonly isUndone?: true
}

export const RELEASES: WorldFeature<ReleaseObserver> = {
  name: 'releases',
  share: 0,
  inEveryNthSeed: 5,
  actions: [
    action<Release>({
      kind: 'release',
      weight: 60,
      draw: draft => ({
        client: draft.dice.pick(Object.keys(CLIENTS) as Client[]) ?? 'shoal up',
        file: drawRelease(draft),
        pauseMs: draft.dice.pick([0, 3_000, 50_000, 50_000, 50_000]),
        ...(draft.dice.chance(0.3) && { isHotfix: true }),
        ...(draft.dice.chance(0.1) && { isRegistryDown: true }),
        ...(draft.dice.chance(0.2) && { isUndone: true }),
      }),
      tell: ({ client, file, pauseMs, isHotfix, isRegistryDown, isUndone }) =>
        `${pauseMs / 1000} s after the last release: ${isHotfix ? 'the worker crashes; ' : ''}${client}` +
        `${isRegistryDown ? ' while the registry refuses' : ''}${isUndone ? '; shoal stack rollback' : ''}` +
        describeFile(file),
      run: (world, args) => world.observerOf(RELEASES).turns.run(() => release(world, args)),
    }),
  ],
  observe: world => new ReleaseObserver(world),
}

function drawRelease(draft: Draft): StackFile {
  const { dice } = draft
  const first = (name: string): ServiceFile => ({
    ...{ name, image: `app:${draft.next()}`, restartDelayS: 20, labels: { 'shoal.update.progress-timeout': '90s' } },
    ...(dice.chance(0.25) ? { mode: 'global' } : { replicas: dice.pick([1, 1, 2, 4]) }),
    ...(dice.chance(0.4) && { order: 'start-first' }),
    ...(dice.chance(0.5) && { failureAction: 'rollback' }),
  })
  const next = (service: ServiceFile): ServiceFile => {
    if (dice.chance(service.name === 'web' ? 0.1 : 0.6)) return service
    const { constraint: _constraint, memoryGb: _memory, extras: _extras, ...plain } = service
    const [, quirk = {}] = (service.name === 'web' && dice.weighted(QUIRKS, ([weight]) => weight)) || []
    return { ...plain, ...quirk, image: `${quirk.image ?? 'app'}:${draft.next()}` }
  }
  const file = { name: STACK, services: draft.stacks.get(STACK)?.services.map(next) ?? ['web', 'worker'].map(first) }
  draft.stacks.set(STACK, file)
  return file
}

async function release(world: World, args: Release): Promise<void> {
  const { client, file, pauseMs } = args
  const { registry } = world.observerOf(IMAGE_UPDATES)
  await world.clock.sleep(pauseMs)
  if (args.isHotfix) await killContainer(world, `${STACK}_worker`)
  world.log(`${client} of ${file.services.map(({ image }) => image).join(' and ')}`)
  const outages = Number(args.isRegistryDown === true)
  registry.outages += outages
  const deploy = (): Promise<unknown> => CLIENTS[client](world, file).finally(() => (registry.outages -= outages))
  const promises = { rollsBack: /up|rollback/.test(client), keepsDigests: client.startsWith('shoal') }
  await world.observerOf(RELEASES).releases(file, promises, deploy)
  if (!args.isUndone) return
  await world.clock.sleep(pauseMs)
  world.log(`shoal stack rollback ${STACK}`)
  await world.control().deployStack(make('ChangeStackRequest', { name: STACK, client: 'shoal' }))
}

function contextOf(world: World, signal = new AbortController().signal): CliContext {
  return commandContext(world, world.control(), world.clock, signal)
}

async function stackDeploy(context: CliContext, file: StackFile, rollbackOnFailure: boolean): Promise<void> {
  const options = { resolveImage: undefined, withRegistryAuth: false, prune: true, wait: false, quiet: true }
  const request = await pinRequest(context, file.name, { request: requestOf(file), resolveImage: {} }, options)
  await deployRequest(context, file.name, request, { ...options, rollbackOnFailure })
}

/** Docker's client writes one service after another, and never says that it has finished. */
async function dockerDeploy(world: World, file: StackFile): Promise<void> {
  for (const spec of contentOf(file).services) {
    const name = spec.annotations?.name ?? ''
    if (world.view.findByName('service', name) === undefined) await world.control().create('service', spec)
    else await updateService(world, name, () => spec)
  }
}
