import type { ErrorCode } from './error-code.ts'
import { ShoalError, type ErrorKind } from './errors.ts'

export interface DetailedStatus {
  /** The gRPC status code. Clients reject a response whose own status differs from it. */
  readonly code: number
  /** The google.rpc.Status, encoded. */
  readonly bytes: Uint8Array
}

/** An error with structured gRPC status details in addition to its message. */
export class DetailedError extends ShoalError {
  readonly status: DetailedStatus

  constructor(kind: ErrorKind, code: ErrorCode, message: string, status: DetailedStatus, options?: ErrorOptions) {
    super(kind, code, message, options)
    this.status = status
  }
}
