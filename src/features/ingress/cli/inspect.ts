import { print } from '../../../cli/cli-context.ts'
import { command } from '../../../cli/command/command.ts'
import { text } from '../../../cli/command/flag.ts'
import { INSPECT_FORMAT_HELP, renderObjects } from '../../../cli/output/format.ts'
import { filterByHost, fetchIngressStatus, unknownHostError } from './read-ingress.ts'

export const INGRESS_INSPECT = command({
  usage: '[OPTIONS] HOST [HOST...]',
  examples: ['shoal ingress inspect app.example.com'],
  words: [1],
  flags: { format: text(INSPECT_FORMAT_HELP, { short: 'f' }) },
  run: async (context, { words, flags }) => {
    const ingress = await fetchIngressStatus(context, true)
    const parts = words.map(host => {
      const part = filterByHost(ingress, host)
      if (part.Routes.length === 0) throw unknownHostError(ingress, host)
      return part
    })
    print(context, renderObjects(parts, flags.format))
  },
})
