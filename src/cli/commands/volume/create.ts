import { print } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { pairs } from '../../command/flag-lists.ts'
import { text } from '../../command/flag.ts'
import { awaitCreation, CLUSTER_FLAGS, clusterSpecOf } from './cluster-flags.ts'

export const VOLUME_CREATE = command({
  usage: '[OPTIONS] [VOLUME]',
  examples: [
    'shoal volume create uploads',
    'shoal volume create -o type=nfs -o o=addr=192.0.2.14 -o device=:/exports/media media',
  ],
  words: [0, 1],
  flags: {
    driver: text('Volume driver: local or a plugin (default local)', { short: 'd' }),
    label: pairs('Label: KEY=VALUE', { value: 'list' }),
    name: text('Alias of the VOLUME argument', { isHidden: true }),
    opt: pairs('Driver option, such as type=nfs', { short: 'o' }),
    ...CLUSTER_FLAGS,
  },
  run: async (context, { words: [name], flags, given }) => {
    const isClusterVolume = Object.keys(CLUSTER_FLAGS).some(flag => given.has(flag))
    const { Name = '', ClusterVolume } = await context.api().post('/volumes/create', {
      Name: name ?? flags.name ?? '',
      Driver: flags.driver ?? 'local',
      DriverOpts: flags.opt,
      Labels: flags.label,
      ...(isClusterVolume && { ClusterVolumeSpec: clusterSpecOf(flags) }),
    })
    print(context, Name)
    if (ClusterVolume?.ID !== undefined) await awaitCreation(context, ClusterVolume.ID)
  },
})
