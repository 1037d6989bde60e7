import { similar } from '../../src/base/text/closest.ts'
import { ShoalError } from '../../src/base/errors.ts'

const MISTYPED_LETTERS = 2
/** Comparing two names takes the product of their lengths. */
const NAME_LENGTH_MAX = 100

/** An error in a Dockerfile. Its message may lack the line, which clients of BuildKit's API then show beside it. */
export class DockerfileError extends ShoalError {
  readonly line: number | undefined

  constructor(message: string, line: number | undefined) {
    super('invalid-argument', 'bad-dockerfile', message)
    this.line = line
  }
}

/** In Docker's words, because scripts match them. */
export function dockerfileError(message: string, line?: number): DockerfileError {
  const where = line === undefined ? 'failed to parse Dockerfile' : `dockerfile parse error on line ${line}`
  return new DockerfileError(`${where}: ${message}`, line)
}

/** " (did you mean NAME?)" or ''. */
export function typoHint(word: string, names: readonly string[]): string {
  const near = word.length > NAME_LENGTH_MAX ? undefined : similar(word, names, MISTYPED_LETTERS)
  return near === undefined ? '' : ` (did you mean ${near}?)`
}

/** @param names of the Dockerfile's stages */
export function unknownTarget(target: string, names: readonly string[]): ShoalError {
  const message = `target stage "${target}" could not be found${typoHint(target, names)}`
  return new ShoalError('invalid-argument', 'unknown-target', message)
}

/** An error in a Dockerfile, with the message as given and no line. */
export function badDockerfile(message: string): ShoalError {
  return new ShoalError('invalid-argument', 'bad-dockerfile', message)
}
