import { ShoalError } from '../../../base/errors.ts'
import type { CliContext } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { text, toggle } from '../../command/flag.ts'
import { inspectEach } from '../../command/inspect-each.ts'
import { badValue } from '../../container/values.ts'
import { INSPECT_FORMAT } from '../../output/format.ts'
import { containerPath } from '../../container/path-of.ts'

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
  format: text(INSPECT_FORMAT, { short: 'f' }),
  size: toggle('Also show the size of containers on disk', { short: 's' }),
}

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
