import type { ErrorCode } from './error-code.ts'
import { ShoalError, type ErrorKind } from './errors.ts'

export interface DetailedStatus {
  /** gRPC's number. Clients refuse an answer whose status is another one. */
  readonly code: number
  /** The google.rpc.Status, encoded. */
  readonly bytes: Uint8Array
}

/** An error whose client reads more than a message. */
export class DetailedError extends ShoalError {
  readonly status: DetailedStatus

  constructor(kind: ErrorKind, code: ErrorCode, message: string, status: DetailedStatus, options?: ErrorOptions) {
    super(kind, code, message, options)
    this.status = status
  }
}
