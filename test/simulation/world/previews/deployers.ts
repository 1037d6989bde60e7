/** A deployer with one stack, whose files and commands often name something of the others. */
import { make } from '../../../../src/api/codec/codec.ts'
import { STACK_LABEL, stackOf } from '../../../../src/api/swarm/stack.ts'
import { messageOf } from '../../../../src/base/errors.ts'
import { deployerControl } from '../../../../src/http/access/deployer-control.ts'
import type { ControlBackend } from '../../../../src/http/routes/control-backend.ts'
import { insist } from '../commands.ts'
import { action, type WorldFeature } from '../feature.ts'
import { nameOf, withImage } from '../services.ts'
import { contentOf, describeFile, inTask, withExtra, type StackFile } from '../stack-file.ts'
import type { World } from '../world.ts'
import { contentWith, drawReach, REACHES, tellReach, type Reach } from './reach.ts'
import { ScopeObserver, TEAM } from './scope-observer.ts'

export const STACK_REQUEST = { revision: 0, prune: true, planId: '', client: 'shoal' }

interface Target {
  readonly stack: string
  readonly service: string
}

/** They go to the managers past the daemon's own checks, which would answer most of them. */
const COMMANDS = {
  'stack rm': (control, { stack }) => control.removeStack(stack),
  'stack rollback': (control, { stack }) => control.deployStack({ ...STACK_REQUEST, name: stack }),
  'stack deploy': (control, { stack: name }) =>
    control.deployStack({ ...STACK_REQUEST, name, content: contentOf({ name, services: [] }) }),
  'secret rm': (control, { stack }) => control.remove('secret', `${stack}_secret`),
  'network rm': (control, { stack }) => control.remove('network', `${stack}_network`),
  'service rm': (control, { service }) => control.remove('service', service),
  'service update': async (control, { service }) => {
    const { id, meta, spec } = await control.get('service', service)
    // A schedule whose runs never end would keep replacing them.
    const image = spec?.annotations?.labels['swarm.cronjob.enable'] === undefined ? 'app:0' : 'exits-5s:0'
    return control.update({ kind: 'service', id, version: meta?.version ?? 0, spec: spec && withImage(spec, image) })
  },
} satisfies Record<string, (control: ControlBackend, target: Target) => Promise<unknown>>

export const DEPLOYERS: WorldFeature = {
  name: 'deployers',
  share: 0.25,
  actions: [
    action<{ readonly file: StackFile; readonly reach?: Reach }>({
      kind: 'stack deploy by a deployer',
      weight: 10,
      draw: draft => ({
        file: { name: TEAM, services: [draft.drawService('web', { name: TEAM, services: [] })] },
        reach: drawReach(draft, REACHES),
      }),
      tell: ({ file, reach }) => `as its deployer: shoal stack deploy ${TEAM}${tellReach(reach)}${describeFile(file)}`,
      run: async (world, { file, reach }) => {
        const content = contentWith(file, reach)
        await asDeployer(world)
          .deployStack({ ...STACK_REQUEST, name: TEAM, content })
          .catch(rethrow)
      },
    }),
    action<{ readonly image: string; readonly alias: string }>({
      kind: 'stack deploy by a deployer, on a shared network',
      weight: 2,
      draw: draft => ({ image: `app:${draft.next()}`, alias: draft.dice.pick(['web', 'web', 'db']) }),
      tell: ({ image, alias }) =>
        `as its deployer: shoal stack deploy ${TEAM}, with ${image} as ${alias} on the shared network`,
      run: async (world, { image, alias }) => {
        const annotations = { name: 'common_network', labels: { [STACK_LABEL]: 'common', 'shoal.shared-with': TEAM } }
        await insist(world, () => world.control().create('network', make('NetworkSpec', { annotations })))
        const service = withExtra(
          { name: 'web', image },
          'network',
          inTask({ Networks: [{ Target: annotations.name, Aliases: [alias] }] }),
        )
        await asDeployer(world).deployStack({
          ...STACK_REQUEST,
          name: TEAM,
          content: contentOf({ name: TEAM, services: [service] }),
        })
        if (alias !== 'web') world.violate('SecretsStayPrivate', `the deployer of ${TEAM} has taken the name ${alias}`)
      },
    }),
    action<Target & { readonly command: keyof typeof COMMANDS }>({
      kind: 'command of a deployer',
      weight: 4,
      draw: draft => {
        const service = (draft.dice.chance(0.6) ? draft.forService()?.service : undefined) ?? `${TEAM}_web`
        const command = draft.dice.pick(Object.keys(COMMANDS) as (keyof typeof COMMANDS)[])
        return command && { command, service, stack: service.replace(/_.*/, '') }
      },
      tell: ({ command, stack, service }) =>
        `as the deployer of ${TEAM}: shoal ${command} ${command.startsWith('service') ? service : stack}`,
      run: async (world, { command, ...target }) => {
        await checkSight(world)
        await COMMANDS[command](asDeployer(world), target).catch(rethrow)
        if (target.stack !== TEAM)
          world.violate('SecretsStayPrivate', `the deployer of ${TEAM} has run ${command} in ${target.stack}`)
      },
    }),
  ],
  observe: world => new ScopeObserver(world),
  plants: [
    {
      name: 'deployer-uses-others',
      what: "a deployer's service may name the secrets, configs, networks and host names of other stacks",
      invariant: 'SecretsStayPrivate',
      edits: [{ file: 'manager/control/deployer/ownership.ts', from: 'this.isOwn(object) ||', to: 'true ||' }],
    },
  ],
}

export function asDeployer(world: World): ControlBackend {
  return world.control().asDeployer({ stacks: [TEAM] })
}

/** A deployer may be refused for what it asks, but not for a record that the managers write on its behalf. */
function rethrow(error: unknown): never {
  throw /a deployer cannot change a (?!clustervolume)/.test(messageOf(error)) ? new Error(messageOf(error)) : error
}

async function checkSight(world: World): Promise<void> {
  const control = deployerControl(world.control(), [TEAM])
  for (const kind of ['service', 'secret', 'config', 'network'] as const)
    for (const object of await control.list(kind, {}))
      if (stackOf(object.spec?.annotations) !== TEAM && nameOf(object) !== 'common_network')
        world.violate('SecretsStayPrivate', `the deployer of ${TEAM} sees the ${kind} ${nameOf(object)}`)
}
