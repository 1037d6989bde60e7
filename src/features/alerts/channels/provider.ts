import type { AlertMessage } from '../../../api/generated/alerts.ts'
import type { RequestFailure } from '../../../daemon/outbound/connection-error.ts'
import type { Network } from '../../../daemon/outbound/network.ts'
import type { ParsedChannelUrl } from './address.ts'

/** The message and context passed to `Destination.send`. */
export interface DeliveryRequest {
  readonly message: AlertMessage
  readonly signingKey: Uint8Array
  readonly nowMs: number
  readonly network: Network
  readonly signal: AbortSignal
}

/** A validated address that messages can be sent to. */
export interface Destination {
  /** Messages travel over a network without TLS. */
  readonly isInsecure?: boolean
  /** @returns undefined if the message was delivered @throws connection errors */
  send(delivery: DeliveryRequest): Promise<RequestFailure | undefined>
}

/** The implementation of one channel kind, such as Slack or mail. */
export interface Provider {
  /** Whether an address belongs to this provider. Used when the user names no kind. */
  matches(address: ParsedChannelUrl): boolean
  /** Validates the address without connecting. @throws ShoalError `bad-channel` */
  open(address: ParsedChannelUrl): Destination
}
