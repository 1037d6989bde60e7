import { print } from '../../../cli/cli-context.ts'
import { command } from '../../../cli/command/command.ts'
import { text } from '../../../cli/command/flag.ts'
import { FORMAT_HELP, renderList } from '../../../cli/output/list.ts'
import { fetchIngressStatus } from './read-ingress.ts'

export const INGRESS_LIST = command({
  usage: '[OPTIONS]',
  examples: ['shoal ingress ls'],
  words: [0, 0],
  flags: { format: text(FORMAT_HELP) },
  run: async (context, { flags }) => {
    const { IsOn, Routes, Problems } = await fetchIngressStatus(context, true)
    const rows = [
      ...Routes.map(({ Host, Path, Service, RunningTasks, DesiredTasks, TLS, State }) => ({
        Host,
        Path,
        Service,
        Tasks: `${RunningTasks}/${DesiredTasks}`,
        TLS,
        State,
      })),
      ...Problems.flatMap(({ Service, Hosts }) =>
        Service === undefined || Hosts !== undefined
          ? []
          : [{ Host: '-', Path: '-', Service, Tasks: '-', TLS: '-', State: 'invalid labels' }],
      ),
    ]
    const columns = [
      ['HOST', 'Host'],
      ['PATH', 'Path'],
      ['SERVICE', 'Service'],
      ['TASKS', 'Tasks'],
      ['TLS', 'TLS'],
      ['STATE', 'State'],
    ] as const
    print(context, renderList({ columns, rows }, flags))
    if (!IsOn) context.stderr.write('The HTTP ingress is off; "shoal swarm update --http-ingress true" turns it on.\n')
    else if (Problems.some(({ Level }) => Level === 'error'))
      context.stderr.write('Something is wrong; "shoal ingress check" says what, and the remedy.\n')
  },
})
