import { Http2SubchannelCall } from '@grpc/grpc-js/build/src/subchannel-call.js'

type Send = Http2SubchannelCall['sendMessageWithContext']

const { sendMessageWithContext: send } = Http2SubchannelCall.prototype as { readonly sendMessageWithContext: Send }

/**
 * Patches grpc-js to ignore writes after the server has ended a call. Otherwise it fails even a successful call, and
 * discards the unread responses. A client cannot avoid such a write: it learns of the end only after the last response.
 * Idempotent.
 */
export function dropLateWrites(): void {
  Http2SubchannelCall.prototype.sendMessageWithContext = sendUnlessEnded
}

function sendUnlessEnded(this: Http2SubchannelCall, ...[context, message]: Parameters<Send>): void {
  if (this.getStatus() === null) send.call(this, context, message)
  else setImmediate(() => context.callback?.())
}
