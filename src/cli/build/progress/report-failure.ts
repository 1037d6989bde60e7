import type { BuildError } from '../../../api/generated/buildkit/gateway.ts'
import { hasText, captureText } from '../../../client/error-text.ts'
import { printError, type CliContext } from '../../cli-context.ts'
import { outcomeOf, type BuildSteps } from './build-steps.ts'
import { sourceExcerpt, type Ranges, type Source } from './source-excerpt.ts'

const SOURCE_TYPE = 'errdefs.Source+json'
const RULE = '------'

/** Prints the last output of failed steps, a Dockerfile excerpt and the error. Passes on a failed RUN's exit code. */
export function reportFailure(context: CliContext, { message, details }: BuildError, steps: BuildSteps): void {
  for (const { vertex, tail } of steps.all)
    if (outcomeOf(vertex) === 'ERROR' && tail.length > 0)
      context.stderr.write(`${[RULE, ` > ${vertex.name}:`, ...tail, RULE].join('\n')}\n`)
  const excerpts = details
    .filter(({ typeUrl }) => typeUrl.endsWith(SOURCE_TYPE))
    .map(
      ({ value }) => JSON.parse(Buffer.from(value).toString()) as { readonly info?: Source; readonly ranges?: Ranges },
    )
    .map(({ info, ranges }) => sourceExcerpt(info, ranges).join('\n'))
  for (const excerpt of new Set(excerpts)) if (excerpt !== '') printError(context, excerpt)
  const reason = hasText(message, 'buildConnectionLost')
    ? 'the connection to the daemon was lost'
    : `failed to solve: ${message}`
  printError(context, `ERROR: failed to build: ${reason}`)
  const status = Number(captureText(message, 'buildExitCode')[0] ?? 1)
  context.setExitCode(status % 256 || 1)
}
