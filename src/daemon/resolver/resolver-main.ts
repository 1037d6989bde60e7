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

const [execRoot = '', ...dnsUpstreams] = process.argv.slice(2)
const [clock, stop] = [new SystemClock(), new AbortController()]
process.on('SIGTERM', () => stop.abort())
const logger = PinoLogger.create('warn')
const sockets = new LinuxNetnsSockets(new NetworkLibc())
const nft = { run: () => Promise.reject(new Error('the standby resolver changes no rules')) }
const dns = new DnsServer({ kernel: { sockets, nft }, clock, random: new CryptoRandom(), logger })
const hostResolver = (): HostResolver => readHostResolver(dnsUpstreams.length === 0 ? {} : { dnsUpstreams })
try {
  await runStandbyResolver({ dns, execRoot, pid: process.pid, hostResolver, clock, logger }, stop.signal)
} catch (error) {
  if (!stop.signal.aborted) throw error
}
await dns[Symbol.asyncDispose]()
process.exit(0)
