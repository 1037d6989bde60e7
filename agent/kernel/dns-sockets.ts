import type { NetnsPath } from './netns.ts'

/**
 * Sockets opened inside a namespace, as file descriptors that the caller owns and closes (or hands to node:dgram /
 * node:net, which then own them).
 */
export interface NetnsSockets {
  /**
   * IPv6 sockets do not accept IPv4.
   * @param port 0: any free port
   */
  bind(netns: NetnsPath, protocol: 'tcp' | 'udp' | 'sctp', address: string, port: number): BoundSocket
  /**
   * Starts a TCP connection without waiting for it.
   * @throws `socket-failed` (internal) without a route, `protocol-unsupported`
   */
  connect(netns: NetnsPath, address: string, port: number): number
  /** MTU of the way to another host, as far as the kernel knows it; undefined without a route. Sends nothing. */
  pathMtu(address: string): number | undefined
  /** Makes a TCP socket refuse other listeners on its port. */
  listen(fd: number): void
  /**
   * Proxies all connections, or UDP datagrams of all clients, to `target`, which is reached from this process's
   * namespace.
   */
  forward(
    fd: number,
    protocol: 'tcp' | 'udp',
    target: { readonly address: string; readonly port: number },
    family: 4 | 6,
  ): void
  close(fd: number): void
}

export interface BoundSocket {
  readonly fd: number
  readonly port: number
}
