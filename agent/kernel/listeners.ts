/** A TCP socket that listens, or a UDP socket that is not connected. */
export interface Listener {
  /** 0.0.0.0 and :: mean all addresses of that family. A socket that accepts both families is listed twice. */
  readonly address: string
  readonly port: number
  readonly inode: number
}

export interface SocketOwner {
  /** The name of the process; empty if none has the socket, as with those of the kernel's WireGuard. */
  readonly name: string
  readonly isSelf: boolean
}

/** The listening sockets of the daemon's own network namespace. */
export interface Listeners {
  /** @throws `rtnetlink-failed` (internal), `socket-failed` on a kernel without sock_diag(7) */
  list(protocol: 'tcp' | 'udp'): readonly Listener[]
  /** Searches the processes' descriptors, which is slow. Omits the sockets for which time ran out. */
  owners(inodes: readonly number[]): Promise<ReadonlyMap<number, SocketOwner>>
}
