/** Releases of a small stack by each kind of client, some of which leave early, while the registry may refuse. */
import { make } from '../../../../src/api/codec/codec.ts'
import type { StackRequest } from '../../../../src/api/engine/stack-json.ts'
import { STACK_LABEL } from '../../../../src/api/swarm/stack.ts'
import type { CliContext } from '../../../../src/cli/cli-context.ts'
import { deployRequest } from '../../../../src/cli/stack/deploy-to-shoal.ts'
import { pinRequest } from '../../../../src/cli/stack/pin-request.ts'
import { stackContentFromJson } from '../../../../src/http/convert/stack.ts'
import { API_VERSION_MAX } from '../../../../src/http/server/api-version.ts'
import { action, type WorldFeature } from '../feature.ts'
import { commandContext, up } from '../follow/up.ts'
import { IMAGE_UPDATES } from '../image-updates/feature.ts'
import { killContainer, updateService } from '../services.ts'
import { describeFile, inContainer, requestOf, withExtra, type ServiceFile, type StackFile } from '../stack-file.ts'
import type { Draft } from '../story.ts'
import type { World } from '../world.ts'
import { ReleaseObserver } from './release-observer.ts'

const STACK = 'site'
const CONFIG = { Name: `${STACK}_settings`, Labels: { [STACK_LABEL]: STACK }, Data: 'eA==' }
const NS_PER_S = 1e9
/** Longer than the build, so that most interrupted commands have deployed. */
const INTERRUPT_MS = 9_000
const UP = { prune: true, acceptsRisks: true, isDryRun: false }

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
  [18, {}],
  [5, { image: 'crashes-2s' }],
  [4, { image: 'missing' }],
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
  inEveryNthSeed: 7,
  actions: [
    action<Release>({
      kind: 'release',
      weight: 150,
      draw: draft => {
        const [{ dice }, file] = [draft, drawRelease(draft)]
        // Bad releases are made in a hurry, and are the ones that people roll back.
        const haste = file.services.every(({ image }) => image.startsWith('app')) ? 0.05 : 0.7
        return {
          client: dice.pick(Object.keys(CLIENTS) as Client[]) ?? 'shoal up',
          file,
          pauseMs: dice.chance(0.8) ? 70_000 : dice.pick([0, 3_000]),
          ...(dice.chance(haste) && { isHotfix: true }),
          ...(dice.chance(haste) && { isUndone: true }),
          ...(dice.chance(0.1) && { isRegistryDown: true }),
        }
      },
      tell: ({ client, file, pauseMs, isHotfix, isRegistryDown, isUndone }) =>
        `${pauseMs / 1000} s after the last release: ${isHotfix ? 'the worker crashes; ' : ''}${client}` +
        `${isRegistryDown ? ' while the registry refuses' : ''}${isUndone ? '; shoal stack rollback' : ''}` +
        describeFile(file),
      run: (world, args) => world.observerOf(RELEASES).turns.run(() => release(world, args)),
    }),
  ],
  observe: world => new ReleaseObserver(world),
  plants: [
    {
      name: 'stop-without-successor',
      what: 'a task is stopped before its successor has a place',
      invariant: 'KeepsServing',
      edits: [{ file: 'manager/orchestrator/stop-gate.ts', from: '!this.#isPrepared(successor, task)', to: 'false' }],
    },
    {
      name: 'rollback-goes-too-far',
      what: 'a rollback returns to the oldest good revision',
      invariant: 'DeploysWhole',
      edits: [
        {
          file: 'manager/stack/rollback-target.ts',
          from: 'revision = revisions.findLast(',
          to: 'revision = revisions.find(',
        },
      ],
    },
  ],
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
  const services = draft.stacks.get(STACK)?.services.map(next) ?? ['web', 'worker'].map(first)
  const file = {
    name: STACK,
    services: services.map(each => withExtra(each, 'config', { stack: { Configs: [CONFIG] } })),
  }
  draft.stacks.set(STACK, file)
  return file
}

async function release(world: World, args: Release): Promise<void> {
  const { client, file, pauseMs } = args
  const { registry } = world.observerOf(IMAGE_UPDATES)
  await world.clock.sleep(pauseMs)
  world.observerOf(RELEASES).judgeAll(world.view)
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

function pinned(context: CliContext, file: StackFile): Promise<StackRequest> {
  const options = { resolveImage: undefined, withRegistryAuth: false }
  return pinRequest(context, file.name, { request: requestOf(file), resolveImage: {} }, options)
}

async function stackDeploy(context: CliContext, file: StackFile, rollbackOnFailure: boolean): Promise<void> {
  const options = { withRegistryAuth: false, prune: true, wait: false, quiet: true, rollbackOnFailure }
  await deployRequest(context, file.name, await pinned(context, file), options)
}

/** Docker's client writes one object after another, and never says that it has finished. */
async function dockerDeploy(world: World, file: StackFile): Promise<void> {
  const { configs, services } = stackContentFromJson(await pinned(contextOf(world), file), API_VERSION_MAX)
  for (const spec of configs) {
    const { id, meta } = world.view.findByName('config', CONFIG.Name) ?? {}
    if (id === undefined) await world.control().create('config', spec)
    else await world.control().update({ kind: 'config', id, version: meta?.version ?? 0, spec })
  }
  for (const spec of services) {
    const name = spec.annotations?.name ?? ''
    if (world.view.findByName('service', name) === undefined) await world.control().create('service', spec)
    else await updateService(world, name, () => spec)
  }
}
