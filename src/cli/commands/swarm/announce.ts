import { ShoalError } from '../../../base/errors.ts'
import { print } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { badUsage } from '../../command/parse.ts'
import { renderTable } from '../../output/table.ts'
import { ADDRESS_FLAGS } from './address-flags.ts'

/** The arguments are addresses of managers, of which one has to answer. */
export const SWARM_ANNOUNCE = command({
  usage: '[OPTIONS] [HOST:PORT...]',
  examples: [
    'shoal swarm announce 192.0.2.12:2377  # the new address of a manager',
    'shoal swarm announce --advertise-addr 192.0.2.11  # the new address of this node',
  ],
  words: [0],
  flags: { 'advertise-addr': ADDRESS_FLAGS['advertise-addr'] },
  run: async (context, { words: remotes, flags: { 'advertise-addr': advertiseAddr } }) => {
    if (remotes.length === 0 && advertiseAddr === undefined)
      throw badUsage('addresses of managers or --advertise-addr are required')
    const contacts = await context.api().post('/shoal/swarm/announce', undefined, {
      remoteAddrs: remotes.join(','),
      ...(advertiseAddr === undefined ? {} : { advertiseAddr }),
    })
    if (advertiseAddr !== undefined) print(context, `This node now advertises ${advertiseAddr}.`)
    if (contacts.length === 0) return
    print(
      context,
      renderTable(
        ['ADDRESS', 'MANAGER', 'ERROR'],
        contacts.map(({ Addr, NodeID, Error }) => [Addr, NodeID, Error]),
      ),
    )
    if (contacts.some(({ Error }) => Error === '')) return
    throw new ShoalError(
      'unavailable',
      'bad-usage',
      'no manager of this cluster answers at these addresses yet; the node keeps trying them while there is no ' +
        'leader',
    )
  },
})
