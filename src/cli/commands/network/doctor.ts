import { ShoalError } from '../../../base/errors.ts'
import { print } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { text } from '../../command/flag.ts'
import { describeDiagnosis } from '../../output/network-diagnosis.ts'

/** Exit status when the diagnosis finds problems. */
const EXIT_FINDINGS = 2

export const NETWORK_DOCTOR = command({
  usage: '[OPTIONS] [NETWORK|SERVICE]',
  examples: ['shoal network doctor', 'shoal network doctor shop_web'],
  words: [0, 1],
  flags: { format: text('Output format: text or json') },
  run: async (context, { words: [target], flags: { format = 'text' } }) => {
    if (format !== 'text' && format !== 'json')
      throw new ShoalError('invalid-argument', 'bad-format', `invalid --format ${format}: use text or json`)
    const diagnosis = await context.api().json('GET', '/shoal/network/doctor', {
      query: { target },
      signal: context.signal,
    })
    print(context, format === 'json' ? JSON.stringify(diagnosis, undefined, 2) : describeDiagnosis(diagnosis))
    if (diagnosis.Findings.length > 0) context.setExitCode(EXIT_FINDINGS)
  },
})
