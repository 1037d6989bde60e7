import { ShoalError } from '../../../base/errors.ts'
import { print } from '../../../cli/cli-context.ts'
import { command } from '../../../cli/command/command.ts'
import { text, toggle } from '../../../cli/command/flag.ts'
import { FORMAT_HELP, renderListOf } from '../../../cli/output/list.ts'
import {
  stickyVolumeTable,
  describeUnusedVolumes,
  describeVolumeHistory,
  describeVolumeProblems,
} from './format-volumes.ts'

/** Exit status when a volume has a problem; the same as for `network doctor`. */
const EXIT_PROBLEMS_FOUND = 2

export const VOLUME_STATUS = command({
  usage: '[OPTIONS] [VOLUME...]',
  examples: ['shoal volume status', 'shoal volume status shop_data'],
  words: [0],
  flags: { format: text(FORMAT_HELP), quiet: toggle('Only show names', { short: 'q' }) },
  run: async (context, { words, flags }) => {
    const all = await context.api().get('/shoal/volumes')
    const isSelected = ({ Name }: { readonly Name: string }): boolean => words.length === 0 || words.includes(Name)
    const list = {
      Volumes: all.Volumes.filter(isSelected),
      Loose: all.Loose.filter(isSelected),
      Undecided: (all.Undecided ?? []).filter(isSelected),
      Unused: (all.Unused ?? []).filter(unused => isSelected(unused) || isSelected({ Name: unused.Of })),
    }
    const known = [
      ...Object.values(list)
        .flat()
        .map(({ Name }) => Name),
      ...list.Unused.map(({ Of }) => Of),
    ]
    const unknown = words.find(word => !known.includes(word))
    if (unknown !== undefined)
      throw new ShoalError('not-found', 'no-such-volume', `${unknown} is not a sticky volume of a service`)
    print(context, renderListOf(stickyVolumeTable(list.Volumes, context.clock.nowMs()), { ...flags, idField: 'Name' }))
    const problems = describeVolumeProblems(list)
    const notes = [...describeVolumeHistory(list.Volumes), ...describeUnusedVolumes(list), ...problems]
    if (notes.length > 0 && flags.format === undefined && !flags.quiet) print(context, `\n${notes.join('\n')}`)
    if (problems.length > 0) context.setExitCode(EXIT_PROBLEMS_FOUND)
  },
})
