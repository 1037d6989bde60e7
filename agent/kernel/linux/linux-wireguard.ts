import { existsSync } from 'node:fs'
import { hasCode, ShoalError } from '../../../src/base/errors.ts'
import type { Links } from '../links.ts'
import type { NetnsPath } from '../netns.ts'
import type { WireGuard, WireGuardPeer, WireGuardSettings } from '../wireguard.ts'
import { netlinkFailure, NetlinkSocket } from './netlink-socket.ts'
import { errnoName, type NetworkLibc } from './network-libc.ts'
import {
  deviceRequest,
  familyRequest,
  GENL_ID_CTRL,
  readPeers,
  setDeviceMessages,
  wireGuardFamily,
} from './wireguard-messages.ts'
import {
  configureProgram,
  hasWireGuardProgram,
  isUserspaceDevice,
  portTaken,
  programPeers,
  startWireGuardProgram,
} from './wireguard-program.ts'

const NETLINK_GENERIC = 16
/** Exists once the module is loaded. */
const MODULE_PATH = '/sys/module/wireguard'
/**
 * Test device that shows whether the kernel supports WireGuard. Its name has the prefix of Shoal's interfaces, so that
 * the cleanup of leftovers removes it after a crash.
 */
const PROBE = 'shvwgprobe'

/** WireGuard of the kernel, or the program wireguard-go. */
export class LinuxWireGuard implements WireGuard {
  readonly #libc: NetworkLibc
  readonly #links: Links
  #cachedKernelSupport: boolean | undefined
  #netlinkFamily: number | undefined

  constructor(libc: NetworkLibc, links: Links) {
    this.#libc = libc
    this.#links = links
  }

  problem(): string | undefined {
    if (this.#hasKernelSupport() || hasWireGuardProgram()) return undefined
    return (
      'its kernel has no WireGuard ("modprobe wireguard" fails) and the program wireguard-go is missing; install the ' +
      'package wireguard-go, or a kernel with the module'
    )
  }

  async create(into: string, name: string): Promise<void> {
    const problem = this.problem()
    if (problem !== undefined)
      throw new ShoalError('failed-precondition', 'wireguard-missing', `this host cannot encrypt networks: ${problem}`)
    if (this.#hasKernelSupport()) return this.#links.apply(undefined, [{ kind: 'add-wireguard', name, into }])
    await startWireGuardProgram(name)
    this.#links.apply(undefined, [{ kind: 'move-link', name, into }])
  }

  async configure(netns: NetnsPath, name: string, settings: WireGuardSettings): Promise<void> {
    if (isUserspaceDevice(name)) return await configureProgram(name, settings)
    this.#withSocketIn(netns, (socket, family) => {
      for (const parts of setDeviceMessages(name, settings)) {
        const errno = socket.request(family, 0, ...parts)
        if (errnoName(errno) === 'EADDRINUSE') throw portTaken(settings.listenPort)
        if (errno !== 0) throw netlinkFailure(`configure ${name}`, errno)
      }
    })
  }

  async peers(netns: NetnsPath, name: string): Promise<readonly WireGuardPeer[]> {
    if (isUserspaceDevice(name)) return await programPeers(name)
    return this.#withSocketIn(netns, (socket, family) => readPeers(socket.dump(family, ...deviceRequest(name))))
  }

  async remove(netns: NetnsPath, name: string): Promise<void> {
    await this.#links.remove(netns, name)
  }

  #hasKernelSupport(): boolean {
    if (this.#cachedKernelSupport === true || (this.#cachedKernelSupport === false && !existsSync(MODULE_PATH)))
      return this.#cachedKernelSupport
    try {
      this.#links.apply(undefined, [{ kind: 'add-wireguard', name: PROBE }])
      // If this fails, the next start removes the device.
      this.#links.remove(undefined, PROBE).catch(() => undefined)
      return (this.#cachedKernelSupport = true)
    } catch (error) {
      return (this.#cachedKernelSupport = hasCode(error, 'link-exists'))
    }
  }

  #withSocketIn<T>(netns: NetnsPath, work: (socket: NetlinkSocket, family: number) => T): T {
    return this.#libc.inside(netns, () => {
      const socket = new NetlinkSocket(this.#libc, NETLINK_GENERIC)
      try {
        this.#netlinkFamily ??= wireGuardFamily(socket.dump(GENL_ID_CTRL, familyRequest()))
        if (this.#netlinkFamily === undefined)
          throw new ShoalError('failed-precondition', 'wireguard-missing', 'the kernel has no WireGuard any more')
        return work(socket, this.#netlinkFamily)
      } finally {
        socket.close()
      }
    })
  }
}
