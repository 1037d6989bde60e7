import { isIP } from 'node:net'
import { untilAborted } from '../../../base/async/abort.ts'
import { print, printError } from '../../../cli/cli-context.ts'
import { command } from '../../../cli/command/command.ts'
import { texts } from '../../../cli/command/flag.ts'
import { badUsage } from '../../../cli/command/parse.ts'
import { Forwarder } from './forwarder.ts'
import { parsePortPair } from './port-pair.ts'
import { ServiceTunnel } from './service-tunnel.ts'
import { getService } from '../../../cli/service/service-api.ts'

const LOOPBACK = /^(localhost|127\..*|::1)$/

export const SERVICE_PORT_FORWARD = command({
  usage: '[OPTIONS] SERVICE [LOCAL_PORT:]PORT...',
  words: [2],
  flags: { address: texts('Local IP address to listen on (default 127.0.0.1 and ::1)') },
  run: async (context, { words: [ref = '', ...ports], flags }) => {
    const pairs = ports.map(parsePortPair)
    const addresses = flags.address.length === 0 ? ['localhost'] : flags.address.flatMap(list => list.split(','))
    const wrong = addresses.find(address => address !== 'localhost' && isIP(address) === 0)
    if (wrong !== undefined) throw badUsage(`--address takes IP addresses or localhost, not '${wrong}'`)
    const name = (await getService(context, ref)).Spec?.Name ?? ref
    using tunnel = new ServiceTunnel(context, name)
    using forwarder = new Forwarder(context, tunnel)
    // A port in use is told at once; connections that come early wait for the task.
    const lines: string[] = []
    for (const pair of pairs)
      for (const local of await forwarder.listen(addresses, pair))
        lines.push(`Forwarding ${local} -> ${name}:${pair.remote}`)
    await tunnel.open()
    if (!addresses.every(address => LOOPBACK.test(address)))
      printError(context, `Warning: everyone who reaches this computer there can connect to ${name}.`)
    print(context, lines.join('\n'))
    await untilAborted(context.signal)
    context.signal.throwIfAborted()
  },
})
