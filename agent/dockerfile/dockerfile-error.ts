import { ShoalError } from '../../src/base/errors.ts'

/** An error in a Dockerfile, in Docker's words, because scripts match them. */
export function dockerfileError(message: string, line?: number): ShoalError {
  return new ShoalError(
    'invalid-argument',
    'bad-dockerfile',
    line === undefined
      ? `failed to parse Dockerfile: ${message}`
      : `dockerfile parse error on line ${line}: ${message}`,
  )
}
