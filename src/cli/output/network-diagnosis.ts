import type { NetworkDiagnosis, NetworkFinding } from '../../api/engine/network-examination.ts'

/** The findings of `network doctor`, most severe first, each with its remedy. */
export function describeDiagnosis({ Findings, Notes, Nodes, Networks }: NetworkDiagnosis): string {
  const looked = `${count(Nodes, 'node')} and ${count(Networks, 'network')}`
  const notes = Notes.map(note => `Note: ${note}`)
  if (Findings.length === 0) return [`Nothing is wrong with ${looked}.`, ...notes].join('\n')
  return [
    `${count(Findings.length, 'problem')} found in a check of ${looked}, the worst first:`,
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
