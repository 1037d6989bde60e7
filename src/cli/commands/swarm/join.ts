import { print } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { text } from '../../command/flag.ts'
import { badUsage } from '../../command/parse.ts'
import { readSelf } from '../../swarm/read-swarm.ts'
import { DEFAULT_LISTEN_ADDRESS, MEMBER_FLAGS } from './address-flags.ts'

const DEFAULT_MANAGER_PORT = 2377

export const SWARM_JOIN = command({
  usage: '[OPTIONS] HOST:PORT',
  examples: ['shoal swarm join --token "$JOIN_TOKEN" 192.0.2.11:2377'],
  words: [1, 1],
  flags: { ...MEMBER_FLAGS, token: text("Join token, as printed by 'swarm join-token'") },
  run: async (context, { words: [remote = ''], flags }) => {
    if (flags.token === undefined) throw badUsage("--token is missing: 'swarm join-token worker' on a manager shows it")
    await context.api().post('/swarm/join', {
      RemoteAddrs: [withPort(remote)],
      JoinToken: flags.token,
      ListenAddr: flags['listen-addr'] ?? DEFAULT_LISTEN_ADDRESS,
      AdvertiseAddr: flags['advertise-addr'] ?? '',
      DataPathAddr: flags['data-path-addr'] ?? '',
      Availability: flags.availability ?? 'active',
    })
    const { isManager } = await readSelf(context)
    print(context, `This node joined a swarm as a ${isManager ? 'manager' : 'worker'}.`)
  },
})

function withPort(address: string): string {
  return /^[^:]+$|\]$/.test(address) ? `${address}:${DEFAULT_MANAGER_PORT}` : address
}
