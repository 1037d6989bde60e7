/** Compose's names for commands that show a stack's containers, images, ports and events. */
import { ShoalError } from '../../../base/errors.ts'
import { VERSION, VERSION_LINE } from '../../../base/version.ts'
import { print } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { count, text, toggle, unsupported } from '../../command/flag.ts'
import { delegate } from '../../command/parse.ts'
import { compareNatural } from '../../output/human.ts'
import { FORMAT_HELP, renderList } from '../../output/list.ts'
import { containersOf } from '../../service/service-names.ts'
import { imageIn } from '../../stack/pin-request.ts'
import { nameInFile } from '../../stack/stack-services.ts'
import { openCluster } from '../../up/connection.ts'
import { CONTAINER_STATS } from '../container/stats.ts'
import { CONTAINER_TOP } from '../container/top.ts'
import { STACK_EVENTS } from '../stack/events.ts'
import { STACK_LIST } from '../stack/list.ts'
import { FOLDER_FLAGS, openFolderStack, serviceNamed, servicesNamed } from './folder-stack.ts'

const NO_DRY_RUN = unsupported({ 'dry-run': 'leave it out; this command changes nothing' })

export const COMPOSE_TOP = command({
  usage: '[OPTIONS] [SERVICE...]',
  examples: ['shoal compose top web'],
  words: [0],
  flags: FOLDER_FLAGS,
  run: async (baseContext, { words, flags }) => {
    using folder = await openFolderStack(baseContext, flags)
    for (const service of servicesNamed(folder, words))
      for (const container of await containersOf(folder.context, service)) {
        print(baseContext, service.Spec?.Name ?? '')
        await delegate(folder.context, CONTAINER_TOP, [container])
      }
  },
})

export const COMPOSE_STATS = command({
  usage: '[OPTIONS] [SERVICE...]',
  examples: ['shoal compose stats --no-stream'],
  words: [0],
  flags: {
    ...CONTAINER_STATS.flags,
    ...FOLDER_FLAGS,
    ...unsupported({ 'all/a': 'shoal compose ps --all lists stopped containers' }),
  },
  run: async (baseContext, { words, flags }) => {
    using folder = await openFolderStack(baseContext, flags)
    const containers = (
      await Promise.all(servicesNamed(folder, words).map(each => containersOf(folder.context, each)))
    ).flat()
    if (containers.length > 0) await delegate(folder.context, CONTAINER_STATS, containers, flags)
  },
})

export const COMPOSE_IMAGES = command({
  usage: '[OPTIONS] [SERVICE...]',
  examples: ['shoal compose images'],
  words: [0],
  flags: { ...FOLDER_FLAGS, format: text(FORMAT_HELP), quiet: toggle('Only show references', { short: 'q' }) },
  run: async (baseContext, { words, flags }) => {
    using folder = await openFolderStack(baseContext, flags)
    const rows = servicesNamed(folder, words).map(({ Spec }) => {
      const { repository: Repository, tag: Tag, digest: Digest = '' } = imageIn(Spec)
      const ID = Spec?.TaskTemplate?.ContainerSpec?.Image ?? ''
      return { ID, Service: nameInFile(folder.stack, { Spec }), Repository, Tag, Digest }
    })
    const columns = (['Service', 'Repository', 'Tag', 'Digest'] as const).map(key => [key.toUpperCase(), key] as const)
    print(baseContext, renderList({ columns, rows: rows.sort((a, b) => compareNatural(a.Service, b.Service)) }, flags))
  },
})

export const COMPOSE_PORT = command({
  usage: '[OPTIONS] SERVICE PORT',
  examples: ['shoal compose port web 80'],
  words: [2, 2],
  flags: {
    ...FOLDER_FLAGS,
    index: count('Accepted as by Compose: all replicas share the port', { isHidden: true }),
    protocol: text('Protocol of the port: tcp or udp (default tcp)'),
  },
  run: async (baseContext, { words: [name = '', port], flags }) => {
    using folder = await openFolderStack(baseContext, flags)
    const { PublishedPort } =
      serviceNamed(folder, name).Endpoint?.Ports?.find(
        ({ TargetPort, Protocol }) => TargetPort === Number(port) && Protocol === (flags.protocol ?? 'tcp'),
      ) ?? {}
    if (!PublishedPort)
      throw new ShoalError('not-found', 'no-such-object', `service ${name} does not publish port ${port} on all nodes`)
    print(baseContext, `0.0.0.0:${PublishedPort}`)
  },
})

export const COMPOSE_EVENTS = command({
  usage: '[OPTIONS]',
  examples: ['shoal compose events --since 10m'],
  words: [0, 0],
  flags: { ...STACK_EVENTS.flags, ...FOLDER_FLAGS, json: toggle('The same as --format json') },
  run: async (baseContext, { flags }) => {
    using folder = await openFolderStack(baseContext, flags)
    await delegate(folder.context, STACK_EVENTS, [folder.stack], { ...flags, ...(flags.json && { format: 'json' }) })
  },
})

export const COMPOSE_LS = command({
  usage: '[OPTIONS]',
  examples: ['shoal compose ls'],
  words: [0, 0],
  flags: {
    ...NO_DRY_RUN,
    ...unsupported({ filter: 'pipe the list through grep' }),
    all: toggle('Accepted as by Compose: stopped stacks are always listed', { short: 'a', isHidden: true }),
    format: text(FORMAT_HELP),
    quiet: toggle('Only show names', { short: 'q' }),
  },
  run: async (baseContext, { flags }) => {
    using cluster = await openCluster(baseContext)
    await delegate(cluster.context, STACK_LIST, [], { format: flags.quiet ? '{{.Name}}' : flags.format })
  },
})

export const COMPOSE_VERSION = command({
  usage: '[OPTIONS]',
  examples: ['shoal compose version'],
  words: [0, 0],
  flags: {
    ...NO_DRY_RUN,
    format: text('Output format: pretty or json', { short: 'f' }),
    short: toggle('Only print the number'),
  },
  run: async (context, { flags }) =>
    print(
      context,
      flags.short ? VERSION : flags.format === 'json' ? JSON.stringify({ version: VERSION }) : VERSION_LINE,
    ),
})
