import { ShoalError } from '../../../base/errors.ts'
import { print } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { text } from '../../command/flag.ts'

export const VOLUME_UPDATE = command({
  usage: '[OPTIONS] VOLUME',
  examples: ['shoal volume update --availability drain media'],
  words: [1, 1],
  flags: { availability: text('Availability of the cluster volume: active, pause or drain') },
  run: async (context, { words: [name = ''], flags }) => {
    const { Name = name, ClusterVolume } = await context.api().get(`/volumes/${encodeURIComponent(name)}`)
    if (ClusterVolume?.ID === undefined)
      throw new ShoalError(
        'not-implemented',
        'no-cluster-volume',
        `volume ${Name} belongs to its host: only volumes that a CSI plugin made for the cluster can be updated`,
      )
    await context.api().json('PUT', `/volumes/${encodeURIComponent(ClusterVolume.ID)}`, {
      query: { version: ClusterVolume.Version?.Index ?? 0 },
      body: { Spec: { ...ClusterVolume.Spec, Availability: flags.availability ?? ClusterVolume.Spec?.Availability } },
    })
    print(context, Name)
  },
})
