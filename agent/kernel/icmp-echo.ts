import type { NetnsPath } from './netns.ts'

/** Sends and receives ICMP and ICMPv6 echoes. */
export interface Echoes {
  /**
   * Opens raw sockets in a namespace. `onEcho` receives all echo requests and replies that arrive there, from any
   * sender.
   * @throws `socket-failed` (internal)
   */
  open(netns: NetnsPath, onEcho: (echo: Echo) => void): EchoSocket
}

export interface Echo {
  readonly isAnswer: boolean
  readonly from: string
  /** Identifier of the sender, 16 bits. */
  readonly id: number
  readonly sequence: number
}

export interface EchoSocket extends Disposable {
  /**
   * Sends an echo request of this packet size, which must not be fragmented.
   * @returns false if the kernel cannot send it: it exceeds the link's MTU, or there is no route
   */
  ask(address: string, request: Pick<Echo, 'id' | 'sequence'> & { readonly packetBytes: number }): boolean
}
