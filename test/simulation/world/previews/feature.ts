/** Previews: copies of a stack that expire. */
import { PREVIEWS_RPC } from '../../../../src/api/generated/methods.ts'
import { PREVIEW_LABEL, previewStack, withPreviewMark } from '../../../../src/api/swarm/labels/preview.ts'
import { action, type WorldFeature } from '../feature.ts'
import { pushImage } from '../pushed-images/push.ts'
import { describeFile, type ServiceFile, type StackFile } from '../stack-file.ts'
import { runsOnce } from '../stacks/edit-file.ts'
import type { World } from '../world.ts'
import { STACK_REQUEST } from './deployers.ts'
import { PreviewObserver } from './preview-observer.ts'
import { contentWith, drawReach, HOST_LABEL, REACHES, tellReach, type Reach } from './reach.ts'

const NAMES = ['pr-1', 'pr-1', 'pr-1', 'pr-2', 'PR/1'] as const
const BUILD_MS_MAX = 20_000

interface Up {
  /** Production's. */
  readonly file: StackFile
  readonly name: string
  readonly lifetimeS: number
  readonly byDeployer: boolean
  readonly reach?: Reach
}

export const PREVIEWS: WorldFeature<PreviewObserver> = {
  name: 'previews',
  share: 0.2,
  covers: ['previews'],
  actions: [
    action<Up>({
      kind: 'up --preview',
      weight: 6,
      draw: draft => {
        const { dice } = draft
        const [file, byDeployer] = [draft.anyStack(), dice.chance(0.5)]
        // An admin's preview may use production's secrets and networks on purpose.
        const reach = drawReach(draft, byDeployer ? REACHES : ['host name', 'name of a secret'])
        return file && { file, name: dice.pick(NAMES), lifetimeS: dice.wide(5, 200), byDeployer, reach }
      },
      tell: ({ file, name, lifetimeS, byDeployer, reach }) =>
        `${byDeployer ? 'as a deployer: ' : ''}shoal up -d -p ${file.name} --preview ${name} --expires ${lifetimeS}s` +
        `${tellReach(reach)}${describeFile(file)}`,
      run: deployPreview,
    }),
    action<{ readonly stack: string }>({
      kind: 'stack rm --preview',
      weight: 1,
      draw: draft => ({ stack: previewStack(draft.anyStack()?.name ?? 'shop', draft.dice.pick(NAMES)) }),
      tell: ({ stack }) => `shoal stack rm ${stack}`,
      run: async (world, { stack }) => {
        world.observerOf(PREVIEWS).removed.add(stack)
        await world.control().removeStack(stack)
      },
    }),
  ],
  observe: world => new PreviewObserver(world),
  plants: [
    {
      name: 'preview-keeps-images',
      what: 'the images that were built for a preview stay if it expires before its deployment',
      invariant: 'FollowsGit',
      edits: [{ file: 'src/features/previews/manager/reaper.ts', from: 'removeImage(tx, reference, true);', to: ';' }],
    },
  ],
}

/** Reserves, builds and deploys. The preview may expire between any two of these steps. */
async function deployPreview(world: World, { file, name, lifetimeS, byDeployer, reach }: Up): Promise<void> {
  const request = { of: file.name, name, lifetimeMs: lifetimeS * 1000 }
  await world.call(PREVIEWS_RPC.reserve, { ...request, isRehearsal: true })
  const { id } = await world.call(PREVIEWS_RPC.reserve, { ...request, isRehearsal: false })
  const stack = previewStack(file.name, name)
  const deployer = byDeployer ? { stacks: [`${file.name}-pr-*`] } : undefined
  await world.clock.sleep(world.dice.wide(100, BUILD_MS_MAX))
  await pushImage(world, { name: withPreviewMark(`${stack}_web`, id), version: 1, stack, deployer })
  const services = file.services.filter(each => !runsOnce(each)).map(service => previewOf(service, stack, id))
  // Only its services mark a deployment as a preview.
  if (services.length === 0) return
  const control = deployer === undefined ? world.control() : world.control().asDeployer(deployer)
  await control.deployStack({ ...STACK_REQUEST, name: stack, content: contentWith({ name: stack, services }, reach) })
}

/** One replica without ports, under a host name of its own. */
function previewOf(service: ServiceFile, stack: string, id: string): ServiceFile {
  const { name, image, network, secret, config, healthcheck, restartDelayS, labels = {} } = service
  const host = labels[HOST_LABEL]
  const route = host && { [HOST_LABEL]: `${stack}.${host}`, 'shoal.http.port': '80', 'shoal.http.tls': 'off' }
  const own = { ...route, [PREVIEW_LABEL]: id, 'shoal.update.progress-timeout': '90s' }
  return { name, image, network, secret, config, healthcheck, restartDelayS, labels: own }
}
