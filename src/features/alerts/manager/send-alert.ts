import type { AlertChannel, AlertMessage } from '../../../api/generated/alerts.ts'

/** Why a channel has not taken a message. */
export interface SendFailure {
  /** For people. It has no part of the address. */
  readonly error: string
  /** The pause that the channel asks for. */
  readonly retryAfterMs?: number
  /** The channel has understood and said no, so a quick retry is in vain, and may lock the account. */
  readonly isRefusal?: boolean
}

/**
 * Sends one message to a channel; a heartbeat is only requested.
 * @param isOutdated asked once the connection is open; if it says yes, the attempt fails and nothing is sent
 * @returns undefined if the channel took it
 * @throws only the signal's reason
 */
export type SendAlert = (
  channel: AlertChannel,
  message: AlertMessage,
  signal: AbortSignal,
  isOutdated?: () => Promise<boolean>,
) => Promise<SendFailure | undefined>
