import { command } from '../../command/command.ts'
import { toggle } from '../../command/flag.ts'
import { badUsage } from '../../command/parse.ts'
import { containerPath } from '../../container/container-path.ts'
import { copyIn, copyOut, splitRemotePath, type RemotePath } from '../../copy/copy-files.ts'

export const CONTAINER_COPY = command({
  usage: '[OPTIONS] CONTAINER:PATH PATH|- | PATH|- CONTAINER:PATH',
  examples: ['shoal cp web:/app/report.csv .', 'shoal cp ./public web:/app'],
  words: [2, 2],
  flags: {
    archive: toggle('Keep the user and group IDs of files', { short: 'a' }),
    'follow-link': toggle('Follow symbolic links in the source path', { short: 'L' }),
    quiet: toggle('Accepted for compatibility: there is no progress output', { short: 'q', isHidden: true }),
  },
  run: async (context, { words: [source = '', target = ''], flags }) => {
    const [from, to] = [splitRemotePath(source), splitRemotePath(target)]
    if (from !== undefined && to !== undefined)
      throw badUsage('copying between containers is not supported: copy to this host first, or pipe through -')
    if (from !== undefined) return copyOut(context, inContainer(from), target, flags)
    if (to === undefined) throw badUsage('the source or the target must be in a container: CONTAINER:PATH')
    await context.api().get(`${containerPath(to.name)}/json`)
    await copyIn(context, source, inContainer(to), flags)
  },
})

function inContainer({ name, path }: { readonly name: string; readonly path: string }): RemotePath {
  return { route: `${containerPath(name)}/archive`, path }
}
