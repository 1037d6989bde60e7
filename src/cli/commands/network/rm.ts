import { ShoalError } from '../../../base/errors.ts'
import { confirm } from '../../ask.ts'
import type { CliContext } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { filterQuery, filters } from '../../command/flag-lists.ts'
import { toggle } from '../../command/flag.ts'
import { forEach } from '../../command/for-each.ts'
import { confirmPrune, prune } from '../../prune.ts'

const INGRESS_QUESTION =
  'WARNING! This is the ingress network, for the published ports of all services. All nodes have to run the ' +
  'same version, or ports may stay closed.\nAre you sure you want to continue?'

export const NETWORK_REMOVE = command({
  usage: '[OPTIONS] NETWORK [NETWORK...]',
  examples: ['shoal network rm backend'],
  words: [1],
  flags: { force: toggle('Ignore missing networks', { short: 'f' }) },
  run: async (context, { words, flags }) => {
    await forEach(context, words, async name => {
      const path = `/networks/${encodeURIComponent(name)}` as const
      if ((await isIngress(context, path)) && !(await confirm(context, INGRESS_QUESTION))) return undefined
      try {
        await context.api().delete(path)
        return name
      } catch (error) {
        if (flags.force && isMissing(error)) return undefined
        throw error
      }
    })
  },
})

/** False for a network that cannot be inspected: its removal reports the error. */
async function isIngress(context: CliContext, path: `/networks/${string}`): Promise<boolean> {
  try {
    return (await context.api().get(path)).Ingress === true
  } catch (error) {
    if (error instanceof ShoalError && error.code === 'api-error') return false
    throw error
  }
}

function isMissing(error: unknown): boolean {
  return error instanceof ShoalError && error.kind === 'not-found'
}

export const NETWORK_PRUNE = command({
  usage: '[OPTIONS]',
  examples: ['shoal network prune'],
  words: [0, 0],
  flags: {
    filter: filters('Filter what to remove, such as until=24h or label=tier'),
    force: toggle('Do not ask for confirmation', { short: 'f' }),
  },
  run: async (context, { flags: { filter, force } }) => {
    const warning = 'This will remove all custom networks not used by at least one container.'
    if (!(await confirmPrune(context, force, warning))) return
    await prune(context, 'networks', { filters: filterQuery(filter) })
  },
})
