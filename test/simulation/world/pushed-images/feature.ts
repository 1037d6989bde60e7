/** Images that only the cluster has, and their cleanup. Their blobs are not simulated. */
import { DISKS_RPC, PUSHED_IMAGES_RPC } from '../../../../src/api/generated/methods.ts'
import { streamOf } from '../../../../src/base/rpc.ts'
import { oneOf } from '../commands.ts'
import { action, type WorldFeature } from '../feature.ts'
import { updateService, withImage } from '../services.ts'
import { runsOnce } from '../stacks/edit-file.ts'
import type { World } from '../world.ts'
import { CatalogObserver } from './catalog-observer.ts'
import { IMAGE_BYTES, pushImage } from './push.ts'

const WATCH_MS = 20_000

type Maker = 'a user' | 'a build' | "a deployer's build"

export const PUSHED_IMAGES: WorldFeature<CatalogObserver> = {
  name: 'pushed images',
  share: 0.2,
  covers: ['pushed-images', 'disk-cleanup'],
  actions: [
    action<{ readonly service: string; readonly version: number; readonly by: Maker; readonly isBad: boolean }>({
      kind: 'machine push',
      weight: 14,
      draw: draft => {
        const { dice } = draft
        const args = draft.forService(service => !runsOnce(service))
        const by = dice.pick<Maker>(['a user', 'a build', "a deployer's build"])
        const isBad = draft.has('bad versions') && dice.chance(0.3)
        return args && { ...args, version: dice.chance(0.15) ? 0 : draft.next(), by, isBad }
      },
      tell: ({ service, version, by, isBad }) =>
        `${by} pushes ${isBad ? 'the bad ' : ''}version ${version} of the image ${service}, and that service gets it`,
      run: async (world, { service, version, by, isBad }) => {
        const stack = service.replace(/_.*/, '')
        const owner = {
          ...(by !== 'a user' && { stack }),
          ...(by.includes('deployer') && { deployer: { stacks: [stack] } }),
        }
        const image = await pushImage(world, { name: service, version, isBad, ...owner })
        await updateService(world, service, spec => withImage(spec, image))
      },
    }),
    oneOf('pull of a pushed image', 2, {
      'HOST looks up the image SERVICE, while the managers watch the catalog': (world, { host, service }) =>
        world.forAtMost(WATCH_MS, async signal => {
          const { agent } = world.host(host).daemon ?? {}
          await agent?.call(PUSHED_IMAGES_RPC.findNodeAddresses, { addresses: [host] })
          for await (const _change of world.stream(PUSHED_IMAGES_RPC.watch, streamOf({}), signal)) {
            const { image } = (await agent?.call(PUSHED_IMAGES_RPC.resolve, { reference: service })) ?? {}
            if (image?.superseded === true) world.violate('StatusIsTrue', `the tag ${service} names an earlier version`)
          }
        }),
    }),
    action<{ readonly service: string }>({
      kind: 'machine rmi',
      weight: 1.5,
      draw: draft => draft.forService(),
      tell: ({ service }) => `shoal machine rmi ${service}`,
      run: async (world, { service }) => {
        world.observerOf(PUSHED_IMAGES).named.push(service)
        await world.call(PUSHED_IMAGES_RPC.remove, { reference: service, force: false })
      },
    }),
    action<{ readonly host: string; readonly images: number }>({
      kind: 'disk cleanup',
      weight: 5,
      draw: draft => ({ host: draft.anyHost(), images: draft.dice.between(1, 10) }),
      tell: ({ host, images }) => `${host} cleans up its disk, and the managers drop up to ${images} spare images`,
      run: async (world, { host, images }) => {
        await world.observerOf(PUSHED_IMAGES).checkNeeded(host)
        await world.call(DISKS_RPC.dropPushedImages, { bytes: images * IMAGE_BYTES })
        await reportHeld(world)
      },
    }),
  ],
  observe: world => new CatalogObserver(world),
  plants: [
    {
      name: 'cleanup-forgets-revisions',
      what: 'the images of earlier revisions of a stack count as unused',
      invariant: 'CleanupKeepsNeeded',
      edits: [{ file: 'manager/store/image-catalog.ts', from: 'stack => stack.revisions', to: '() => []' }],
    },
  ],
}

/** A manager has fetched the newest versions, and lost the others. */
async function reportHeld(world: World): Promise<void> {
  const { images } = await world.call(PUSHED_IMAGES_RPC.list, {})
  const digestsOf = (isOld: boolean) => images.flatMap(({ digest, superseded }) => (superseded === isOld ? digest : []))
  await world.call(PUSHED_IMAGES_RPC.report, { held: digestsOf(false), lacking: digestsOf(true) })
}
