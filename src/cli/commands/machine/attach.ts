import { attachCluster } from '../../../machine/attach-cluster.ts'
import { KnownMachines } from '../../../machine/known-machines.ts'
import { SshHost } from '../../../machine/ssh/ssh-host.ts'
import { print } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { text } from '../../command/flag.ts'
import { keyFileOf, machineDeps } from './machine-deps.ts'

export const MACHINE_ATTACH = command({
  usage: '[OPTIONS] USER@HOST[:PORT]',
  examples: ['shoal machine attach root@192.0.2.11'],
  words: [1, 1],
  flags: {
    cluster: text("Name of the cluster's context (default: the name it was created with)"),
    'ssh-key': text('Private key to log in with', { short: 'i', value: 'file' }),
  },
  run: async (context, { words: [word = ''], flags }) => {
    const deps = machineDeps(context)
    const target = new KnownMachines(context.environment).loginFor(word, keyFileOf(flags['ssh-key']))
    await using manager = await SshHost.open(target, deps)
    print(context, `\nNext: shoal --context ${await attachCluster(manager, flags.cluster, deps)} node ls`)
  },
})
