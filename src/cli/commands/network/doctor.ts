import type { NetworkDiagnosis, NetworkFinding } from '../../../api/engine/network-examination.ts'
import { ShoalError } from '../../../base/errors.ts'
import { print } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { text } from '../../command/flag.ts'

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

/** The findings of `network doctor`, most severe first, each with its remedy. */
function describeDiagnosis({ Findings, Notes, Nodes, Networks }: NetworkDiagnosis): string {
  const checkedScope = `${count(Nodes, 'node')} and ${count(Networks, 'network')}`
  const notes = Notes.map(note => `Note: ${note}`)
  const verdict =
    Nodes === 0 ? 'Nothing was checked: no node has such a network.' : `Nothing is wrong with ${checkedScope}.`
  if (Findings.length === 0) return [verdict, ...notes].join('\n')
  return [
    `${count(Findings.length, 'problem')} found in a check of ${checkedScope}, the worst first:`,
    ...Findings.map((finding, at) => `\n${at + 1}. ${describeFinding(finding)}`),
    ...(notes.length === 0 ? [] : ['', ...notes]),
  ].join('\n')
}

function describeFinding({ Nodes, Network, Problem, Remedy }: NetworkFinding): string {
  const where = Nodes.length === 0 ? '' : `${Nodes.join(', ')}: `
  return `${where}${Problem}${Network === '' ? '' : ` [network ${Network}]`}\n   Remedy: ${Remedy}`
}

function count(number: number, what: string): string {
  return `${number} ${what}${number === 1 ? '' : 's'}`
}
