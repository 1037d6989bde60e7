import { FOLLOW_LABEL } from '../../../api/swarm/volume/volume-labels.ts'
import { command } from '../../../cli/command/command.ts'
import { toggle } from '../../../cli/command/flag.ts'
import { forEach } from '../../../cli/command/for-each.ts'
import { badUsage } from '../../../cli/command/parse.ts'

export const VOLUME_FOLLOW = command({
  usage: '[OPTIONS] [SERVICE...]',
  note: "Unrelated to 'shoal stack follow', which deploys from a git repository.",
  examples: ['shoal volume follow shop_db', 'shoal volume follow --all'],
  words: [0],
  flags: { all: toggle("All services that 'volume status' warns about", { short: 'a' }) },
  run: async (context, { words, flags }) => {
    if (flags.all === words.length > 0) throw badUsage('name services, or give --all')
    const api = context.api()
    const loose = flags.all ? (await api.get('/shoal/volumes')).Loose : []
    await forEach(context, [...words, ...new Set(loose.map(({ Service }) => Service))], async ref => {
      const { ID = '', Version, Spec } = await api.get(`/services/${encodeURIComponent(ref)}`)
      const spec = { ...Spec, Labels: { ...Spec?.Labels, [FOLLOW_LABEL]: 'always' } }
      await api.post(`/services/${ID}/update`, spec, { version: Version?.Index })
      return ref
    })
  },
})
