/**
 * `resolver-main.js EXEC-ROOT [NAME-SERVER…]`: the standby resolver, which agent/monitor/hold.c starts when the daemon
 * ends. After an upgrade the arguments come from the earlier version, so this path and their meaning must stay.
 */
import { LinuxNetnsSockets } from '../../../agent/kernel/linux/linux-netns-sockets.ts'
import { NetworkLibc } from '../../../agent/kernel/linux/network-libc.ts'
import { DnsServer } from '../../../agent/network/dns/dns-server.ts'
import { readHostResolver, type HostResolver } from '../../../agent/network/dns/host-resolver.ts'
import { runStandbyResolver } from '../../../agent/network/dns/standby-resolver.ts'
import { CryptoRandom } from '../../platform/clock/crypto-random.ts'
import { SystemClock } from '../../platform/clock/system-clock.ts'
import { PinoLogger } from '../../platform/log/pino-logger.ts'

async function main([execRoot = '', ...dnsUpstreams]: readonly string[]): Promise<void> {
  const [clock, logger, stop] = [new SystemClock(), PinoLogger.create('warn'), new AbortController()]
  process.on('SIGTERM', () => stop.abort())
  const sockets = new LinuxNetnsSockets(new NetworkLibc())
  const nft = { run: () => Promise.reject(new Error('the standby resolver changes no rules')) }
  await using dns = new DnsServer({ kernel: { sockets, nft }, clock, random: new CryptoRandom(), logger })
  const hostResolver = (): HostResolver => readHostResolver(dnsUpstreams.length === 0 ? {} : { dnsUpstreams })
  try {
    await runStandbyResolver({ dns, execRoot, pid: process.pid, hostResolver, clock, logger }, stop.signal)
  } catch (error) {
    if (!stop.signal.aborted) throw error
  }
}

await main(process.argv.slice(2))
// Queries to a dead upstream server would keep the process for seconds.
process.exit(0)
