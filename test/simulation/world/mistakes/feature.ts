/** Files with a mistake, or with something that a deployer may not have. They are refused whole. */
import { make } from '../../../../src/api/codec/codec.ts'
import { STACK_LABEL } from '../../../../src/api/swarm/stack.ts'
import { expectRefusal, oneOf, type Commands } from '../commands.ts'
import { action, type WorldFeature } from '../feature.ts'
import { asDeployer, STACK_REQUEST } from '../previews/deployers.ts'
import { TEAM } from '../previews/scope-observer.ts'
import { updateService } from '../services.ts'
import { contentOf, describeFile, withExtra, type Extra, type StackFile } from '../stack-file.ts'
import { STACKS } from '../stacks/feature.ts'
import type { World } from '../world.ts'
import { FORBIDDEN, MISTAKES } from './mistakes.ts'

/** What Docker's command line sends, one object at a time. */
const SINGLE_COMMANDS: Commands = {
  'docker service create --name SERVICE-NUMBER': (world, { stack, service, number }) =>
    createService(world, stack, `${service.slice(stack.length + 1)}-${number}`, number),
  'docker service create --name SERVICE, which may exist': (world, { stack, service, number }) =>
    createService(world, stack, service.slice(stack.length + 1), number),
  'docker service update --name other SERVICE': (world, { service }) =>
    expectRefusal(
      world,
      'DeploysWhole',
      'a new name',
      updateService(world, service, spec => ({
        ...spec,
        annotations: { labels: {}, ...spec.annotations, name: 'other' },
      })),
    ),
  'docker secret create STACK_secret; docker config create STACK_config': async (world, { stack }) => {
    const { secrets, configs } = contentOf({
      name: stack,
      services: [{ name: 'web', image: 'app:0', secret: true, config: true }],
    })
    for (const spec of secrets) await world.control().create('secret', spec)
    for (const spec of configs) await world.control().create('config', spec)
  },
  'a stack of 300 configs is deployed and removed': async (world, { number }) => {
    const name = `many${number}`
    const configs = Array.from({ length: 300 }, (_, at) =>
      make('ConfigSpec', {
        annotations: { name: `${name}_${at}`, labels: { [STACK_LABEL]: name } },
        data: Uint8Array.of(1),
      }),
    )
    await world.control().deployStack({ ...STACK_REQUEST, name, content: make('StackContent', { configs }) })
    await world.control().removeStack(name)
  },
  'a new label for STACK_config': async (world, { stack, number }) => {
    const control = world.control()
    const { id, meta, spec } = await control.get('config', `${stack}_config`)
    const annotations = { name: `${stack}_config`, labels: { ...spec?.annotations?.labels, note: String(number) } }
    await control.update({ kind: 'config', id, version: meta?.version ?? 0, spec: spec && { ...spec, annotations } })
  },
  'docker node rm HOST, while it is ready': async (world, { host }) => {
    if (world.hasRecovered && !world.host(host).isGone)
      await expectRefusal(world, 'KeepsServing', 'the removal of a ready node', world.control().remove('node', host))
  },
}

export const MISTAKEN: WorldFeature = {
  name: 'mistakes',
  share: 0.15,
  actions: [
    action<{ readonly file: StackFile }>({
      kind: 'stack deploy with a mistake',
      weight: 14,
      draw: draft => {
        const known = draft.anyStack()
        const [words = '', extra = {}] = draft.dice.pick(Object.entries(MISTAKES)) ?? []
        const added = withExtra({ name: 'new', image: `app:${draft.next()}` }, words, extra)
        return known && { file: { ...known, services: [...known.services, added] } }
      },
      tell: ({ file }) => `shoal stack deploy ${file.name}${describeFile(file)}`,
      run: async (world, { file }) => {
        const deploy = async () =>
          world.control().deployStack({ ...STACK_REQUEST, prune: false, name: file.name, content: contentOf(file) })
        await world.observerOf(STACKS).deploys(file, deploy)
        const mistake = Object.keys(file.services.at(-1)?.extras ?? {}).find(words => words in MISTAKES)
        if (mistake !== undefined) world.violate('DeploysWhole', `the cluster has accepted ${mistake}`)
      },
    }),
    action<{ readonly words: string; readonly stack: string }>({
      kind: 'forbidden stack deploy by a deployer',
      weight: 6,
      draw: draft => ({
        words: draft.dice.pick(Object.keys(FORBIDDEN)) ?? '',
        stack: draft.anyStack()?.name ?? 'shop',
      }),
      tell: ({ words, stack }) => `as its deployer: shoal stack deploy ${TEAM}, with ${words.replace('STACK', stack)}`,
      run: async (world, { words, stack }) => {
        const extra = JSON.parse(JSON.stringify(FORBIDDEN[words]).replaceAll('STACK', stack)) as Extra
        const content = contentOf({ name: TEAM, services: [withExtra({ name: 'web', image: 'app:0' }, words, extra)] })
        await expectRefusal(
          world,
          'SecretsStayPrivate',
          `${words} from a deployer`,
          asDeployer(world).deployStack({ ...STACK_REQUEST, name: TEAM, content }),
        )
      },
    }),
    oneOf('single object', 5, SINGLE_COMMANDS),
  ],
}

async function createService(world: World, stack: string, name: string, number: number): Promise<void> {
  const { services } = contentOf({ name: stack, services: [{ name, image: `app:${number}` }] })
  for (const spec of services) await world.control().create('service', spec)
}
