import type { PortBinding } from '../../../api/engine/engine-json.ts'
import { ShoalError } from '../../../base/errors.ts'
import { print, type CliContext } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { text, toggle } from '../../command/flag.ts'
import { inspectEach } from '../../command/inspect.ts'
import { containerPath } from '../../container/container-path.ts'
import { badValue } from '../../container/values.ts'
import { INSPECT_FORMAT_HELP } from '../../output/format.ts'
import { compareNatural } from '../../output/human.ts'

/** API routes by object type, in the order of the search for a name. */
const PATHS: Readonly<Record<string, (name: string) => string>> = {
  container: name => `${containerPath(name)}/json`,
  image: name => `/images/${name}/json`,
  network: name => `/networks/${encodeURIComponent(name)}`,
  volume: name => `/volumes/${encodeURIComponent(name)}`,
  service: name => `/services/${encodeURIComponent(name)}`,
  task: name => `/tasks/${encodeURIComponent(name)}`,
  node: name => `/nodes/${encodeURIComponent(name)}`,
  plugin: name => `/plugins/${encodeURIComponent(name)}/json`,
  secret: name => `/secrets/${encodeURIComponent(name)}`,
  config: name => `/configs/${encodeURIComponent(name)}`,
}
const FLAGS = {
  format: text(INSPECT_FORMAT_HELP, { short: 'f' }),
  size: toggle('Also show the size of containers on disk', { short: 's' }),
}

/** Letters for changed, added and deleted, indexed by the API's `Kind`. */
const CHANGE_LETTERS = ['C', 'A', 'D']

export const CONTAINER_INSPECT = command({
  usage: '[OPTIONS] CONTAINER [CONTAINER...]',
  examples: ["shoal container inspect -f '{{.State.Status}}' web"],
  words: [1],
  flags: FLAGS,
  run: (context, { words, flags: { format, size } }) =>
    inspectEach(context, words, format, name => context.api().get(`${containerPath(name)}/json`, { size })),
})

/** Inspects objects of any type: `shoal inspect web` prints the first object with that name. */
export const INSPECT = command({
  usage: '[OPTIONS] NAME|ID [NAME|ID...]',
  examples: ['shoal inspect web', 'shoal inspect --type volume shop_data'],
  words: [1],
  flags: { ...FLAGS, type: text(`Object type: ${Object.keys(PATHS).join(', ')}`) },
  run: (context, { words, flags: { format, size, type } }) => {
    const path = type === undefined || type === '' || !Object.hasOwn(PATHS, type) ? undefined : PATHS[type]
    if (path === undefined && (type ?? '') !== '')
      throw badValue('type', type ?? '', `it is one of ${Object.keys(PATHS).join(', ')}`)
    const get = (name: string): Promise<unknown> =>
      path === undefined ? findAny(context, name, size) : context.api().get(path(name), { size })
    return inspectEach(context, words, format, get)
  },
})

async function findAny(context: CliContext, name: string, size: boolean): Promise<unknown> {
  for (const [type, path] of Object.entries(PATHS))
    try {
      return await context.api().get(path(name), type === 'container' ? { size } : {})
    } catch (error) {
      // Errors are expected: only managers serve cluster objects, and only admins see images, volumes and plugins.
      const shouldTryNextType =
        error instanceof ShoalError && ['not-found', 'permission-denied', 'unknown'].includes(error.kind)
      if (!shouldTryNextType || error.code !== 'api-error') throw error
    }
  throw new ShoalError('not-found', 'no-such-object', `no such object: ${name}`)
}

export const CONTAINER_DIFF = command({
  usage: 'CONTAINER',
  examples: ['shoal diff web'],
  words: [1, 1],
  flags: {},
  run: async (context, { words: [name = ''] }) => {
    const changes = await context.api().get(`${containerPath(name)}/changes`)
    print(
      context,
      (changes ?? []).map(({ Kind, Path }) => `${CHANGE_LETTERS[Kind ?? 0] ?? ''} ${Path ?? ''}`).join('\n'),
    )
  },
})

export const CONTAINER_PORT = command({
  usage: 'CONTAINER [PORT[/PROTOCOL]]',
  examples: ['shoal port web', 'shoal port web 80/tcp'],
  words: [1, 2],
  flags: {},
  run: async (context, { words: [name = '', wanted] }) => {
    const { NetworkSettings: network } = await context.api().get(`${containerPath(name)}/json`)
    const published = Object.entries(network?.Ports ?? {}).sort(([one], [other]) => compareNatural(one, other))
    if (wanted === undefined)
      return print(
        context,
        published.flatMap(([port, to]) => (to ?? []).map(one => `${port} -> ${addressOf(one)}`)).join('\n'),
      )
    const port = wanted.includes('/') ? wanted.toLowerCase() : `${wanted}/tcp`
    const bindings = published.find(([one]) => one === port)?.[1] ?? []
    if (bindings.length === 0)
      throw new ShoalError('not-found', 'no-public-port', `no public port '${port}' published for ${name}`)
    print(context, bindings.map(addressOf).join('\n'))
  },
})

function addressOf({ HostIp: ip = '', HostPort: port = '' }: PortBinding): string {
  return `${ip.includes(':') ? `[${ip}]` : ip}:${port}`
}
