import { Http2SubchannelCall } from '@grpc/grpc-js/build/src/subchannel-call.js'

type Send = Http2SubchannelCall['sendMessageWithContext']

const { sendMessageWithContext: send } = Http2SubchannelCall.prototype as { readonly sendMessageWithContext: Send }

/**
 * grpc-js fails a call that writes after the server has ended it well, and discards the responses that are not read
 * yet. A client cannot avoid that write: it learns of the end only after the last response. May be called repeatedly.
 */
export function dropLateWrites(): void {
  Http2SubchannelCall.prototype.sendMessageWithContext = sendUnlessEnded
}

function sendUnlessEnded(this: Http2SubchannelCall, ...[context, message]: Parameters<Send>): void {
  if (this.getStatus() === null) send.call(this, context, message)
  else setImmediate(() => context.callback?.())
}
