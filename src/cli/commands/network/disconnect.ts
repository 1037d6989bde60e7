import { command } from '../../command/command.ts'
import { toggle } from '../../command/flag.ts'

export const NETWORK_DISCONNECT = command({
  usage: '[OPTIONS] NETWORK CONTAINER',
  examples: ['shoal network disconnect backend db'],
  words: [2, 2],
  flags: { force: toggle('Also disconnect a container that no longer exists', { short: 'f' }) },
  run: async (context, { words: [network = '', container = ''], flags }) => {
    const path = `/networks/${encodeURIComponent(network)}/disconnect` as const
    await context.api().post(path, { Container: container, Force: flags.force })
  },
})
