import { HTTP_INGRESS } from '../../../api/swarm/http/ingress-settings.ts'
import { print } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { count, texts, toggle } from '../../command/flag.ts'
import { joinCommand, printUnlockKey } from '../../swarm/swarm-api.ts'
import { HTTP_FLAGS, httpLabels, rethrowWithFlags } from '../../swarm/http-settings.ts'
import { SETTING_FLAGS, withSettings } from '../../swarm/settings.ts'
import { DEFAULT_LISTEN_ADDRESS, MEMBER_FLAGS } from './address-flags.ts'
import { checkHostPorts, confirmPorts, TAKE_PORTS_FLAG } from '../../swarm/confirm-ports.ts'

export const SWARM_INIT = command({
  usage: '[OPTIONS]',
  examples: ['shoal swarm init', 'shoal swarm init --advertise-addr 192.0.2.11 --acme-directory letsencrypt'],
  words: [0, 0],
  flags: {
    ...MEMBER_FLAGS,
    ...SETTING_FLAGS,
    ...HTTP_FLAGS,
    ...TAKE_PORTS_FLAG,
    autolock: toggle('Require the unlock key to restart a manager (autolock)'),
    'data-path-port': count('UDP port for overlay network traffic (default 4789)', { value: 'uint32' }),
    'default-addr-pool': texts('Address pool for the subnets of overlay networks, such as 10.20.0.0/16', {
      value: 'ipNetSlice',
    }),
    'default-addr-pool-mask-length': count('Subnet mask length of overlay networks (default 24)', { value: 'uint32' }),
    'force-new-cluster': toggle("Create a new single-manager swarm from this manager's current state"),
  },
  run: async (context, { flags, given }) => {
    const pool = flags['default-addr-pool'].flatMap(text => text.split(','))
    const Labels = Object.fromEntries(httpLabels(flags, given))
    if (Labels[HTTP_INGRESS] === 'true')
      await confirmPorts(context, await checkHostPorts(context, { SwarmLabels: Labels }), flags.yes)
    const nodeId = await context
      .api()
      .post('/swarm/init', {
        ListenAddr: flags['listen-addr'] ?? DEFAULT_LISTEN_ADDRESS,
        AdvertiseAddr: flags['advertise-addr'] ?? '',
        DataPathAddr: flags['data-path-addr'] ?? '',
        DataPathPort: flags['data-path-port'] ?? 0,
        DefaultAddrPool: pool.length === 0 ? null : pool,
        SubnetSize: flags['default-addr-pool-mask-length'] ?? 0,
        ForceNewCluster: flags['force-new-cluster'],
        Availability: flags.availability ?? 'active',
        Spec: { ...withSettings({}, flags), Labels },
        AutoLockManagers: flags.autolock,
      })
      .catch(rethrowWithFlags)
    print(
      context,
      `Swarm initialized: current node (${nodeId}) is now a manager.\n\nTo add a worker to this swarm, run the ` +
        `following command:\n\n    ${await joinCommand(context, 'worker', nodeId)}\n\nTo add a manager to this ` +
        `swarm, run 'shoal swarm join-token manager' and follow the instructions.\n`,
    )
    if (flags.autolock) await printUnlockKey(context, false)
  },
})
