import { print } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { text, toggle } from '../../command/flag.ts'
import { badUsage } from '../../command/parse.ts'
import { joinCommand, readSelf, readSwarm, updateSwarm } from '../../swarm/swarm-api.ts'
import { DEFAULT_LISTEN_ADDRESS, MEMBER_FLAGS } from './address-flags.ts'
import { checkHostPorts, confirmPorts, TAKE_PORTS_FLAG } from '../../swarm/confirm-ports.ts'

const DEFAULT_MANAGER_PORT = 2377

export const SWARM_JOIN = command({
  usage: '[OPTIONS] HOST:PORT',
  examples: ['shoal swarm join --token "$JOIN_TOKEN" 192.0.2.11:2377'],
  words: [1, 1],
  flags: { ...MEMBER_FLAGS, ...TAKE_PORTS_FLAG, token: text("Join token, as printed by 'swarm join-token'") },
  run: async (context, { words: [remote = ''], flags }) => {
    if (flags.token === undefined) throw badUsage("--token is missing: 'swarm join-token worker' on a manager shows it")
    const ports = await checkHostPorts(context, { RemoteAddr: withPort(remote), JoinToken: flags.token })
    // An unchecked host is worth a word only if the join succeeds.
    await confirmPorts(context, ports && { ...ports, Unchecked: [] }, flags.yes)
    await context.api().post('/swarm/join', {
      RemoteAddrs: [withPort(remote)],
      JoinToken: flags.token,
      ListenAddr: flags['listen-addr'] ?? DEFAULT_LISTEN_ADDRESS,
      AdvertiseAddr: flags['advertise-addr'] ?? '',
      DataPathAddr: flags['data-path-addr'] ?? '',
      Availability: flags.availability ?? 'active',
    })
    await confirmPorts(context, ports && { ...ports, Conflicts: [] }, true)
    const { isManager } = await readSelf(context)
    print(context, `This node joined a swarm as a ${isManager ? 'manager' : 'worker'}.`)
  },
})

function withPort(address: string): string {
  return /^[^:]+$|\]$/.test(address) ? `${address}:${DEFAULT_MANAGER_PORT}` : address
}

export const SWARM_JOIN_TOKEN = command({
  usage: '[OPTIONS] (worker|manager)',
  examples: ['shoal swarm join-token worker', 'shoal swarm join-token --rotate manager'],
  words: [1, 1],
  flags: {
    quiet: toggle('Only print the token', { short: 'q' }),
    rotate: toggle('Rotate the join token; the old one stops working'),
  },
  run: async (context, { words: [role], flags }) => {
    if (role !== 'worker' && role !== 'manager') throw badUsage(`unknown role ${role ?? ''}: worker or manager`)
    if (flags.rotate) {
      const swarm = await readSwarm(context)
      await updateSwarm(context, swarm, swarm.Spec ?? {}, {
        [role === 'worker' ? 'rotateWorkerToken' : 'rotateManagerToken']: true,
      })
      if (!flags.quiet) print(context, `Successfully rotated ${role} join token.\n`)
    }
    if (flags.quiet) {
      const { JoinTokens } = await readSwarm(context)
      return print(context, (role === 'worker' ? JoinTokens?.Worker : JoinTokens?.Manager) ?? '')
    }
    const line = await joinCommand(context, role, (await readSelf(context)).nodeId)
    print(context, `To add a ${role} to this swarm, run the following command:\n\n    ${line}\n`)
  },
})

export const SWARM_LEAVE = command({
  usage: '[OPTIONS]',
  examples: ['shoal swarm leave'],
  words: [0, 0],
  flags: { force: toggle('Leave even if the swarm may lose its quorum or its state', { short: 'f' }) },
  run: async (context, { flags }) => {
    await context.api().post('/swarm/leave', undefined, { force: flags.force })
    print(context, 'Node left the swarm.')
  },
})
