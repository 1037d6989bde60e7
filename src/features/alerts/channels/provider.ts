import type { AlertMessage } from '../../../api/generated/alerts.ts'
import type { RequestFailure } from '../../../daemon/outbound/connection-error.ts'
import type { Network } from '../../../daemon/outbound/network.ts'
import type { Address } from './address.ts'

/** One attempt to deliver a message. */
export interface Delivery {
  readonly message: AlertMessage
  readonly signingKey: Uint8Array
  readonly nowMs: number
  readonly network: Network
  readonly signal: AbortSignal
}

/** Where a valid address leads. */
export interface Destination {
  /** Messages travel over a network without TLS. */
  readonly isInsecure?: boolean
  /** @returns undefined if the message was taken @throws errors of the connection */
  send(delivery: Delivery): Promise<RequestFailure | undefined>
}

/** A kind of channel. */
export interface Provider {
  /** Whether an address without a given kind is one of this service. */
  matches(address: Address): boolean
  /** Connects to nothing. @throws ShoalError `bad-channel` */
  open(address: Address): Destination
}
