import { encode } from '../../../../src/api/codec/codec.ts'
import { DetailedError } from '../../../../src/base/detailed-error.ts'
import { hasCode, messageOf, ShoalError } from '../../../../src/base/errors.ts'
import { DockerfileError } from '../../../dockerfile/dockerfile-error.ts'
import { StepError } from '../../stages/step-error.ts'

/** gRPC's status "unknown", which BuildKit gives failed steps. */
const GRPC_UNKNOWN = 2
/** The type by which clients find the lines to print. */
const SOURCE_TYPE = 'github.com/moby/buildkit/errdefs.Source+json'

/** Adds the lines of the Dockerfile that clients print around a failed instruction. */
export function withSourceLocation(error: unknown, file: { readonly name: string; readonly text: string }): unknown {
  const line = lineOf(error)
  if (!(error instanceof ShoalError) || line === undefined) return error
  const source = {
    info: { filename: file.name, data: Buffer.from(file.text).toString('base64') },
    ranges: [{ start: { line }, end: { line } }],
  }
  const bytes = encode('BuildError', {
    code: GRPC_UNKNOWN,
    message: error.message,
    details: [{ typeUrl: SOURCE_TYPE, value: Buffer.from(JSON.stringify(source)) }],
  })
  return new DetailedError(error.kind, error.code, error.message, { code: GRPC_UNKNOWN, bytes }, { cause: error })
}

function lineOf(error: unknown): number | undefined {
  if (error instanceof StepError || error instanceof DockerfileError) return error.line
  const [, line] = hasCode(error, 'bad-dockerfile') ? (/ line (\d+):/.exec(messageOf(error)) ?? []) : []
  return line === undefined ? undefined : Number(line)
}
