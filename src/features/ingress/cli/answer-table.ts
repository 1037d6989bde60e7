import type { IngressAnswer, ServedCertificate } from '../model/ingress-check-json.ts'
import { renderTable } from '../../../cli/output/table.ts'

const NODES_SHOWN = 3

/** One row for the nodes that got the same, with the longest of their times. */
export function answerTable(answers: readonly IngressAnswer[]): string {
  const rows = new Map<string, { readonly cells: readonly string[]; readonly of: IngressAnswer[] }>()
  for (const answer of answers) {
    const { URL, Status, Task, Service, Certificate } = answer
    const source = Status === 0 ? '-' : Task === '' ? 'the proxy' : `a task of ${Service}`
    const cells = [URL, statusText(answer), source, certificateText(Certificate)]
    const row = rows.get(cells.join('\n')) ?? { cells, of: [] }
    rows.set(cells.join('\n'), row)
    row.of.push(answer)
  }
  return renderTable(
    ['URL', 'NODES', 'STATUS', 'TIME', 'ANSWERED BY', 'CERTIFICATE'],
    [...rows.values()].map(({ cells: [url = '', status = '', ...others], of }) => {
      const nodes = [...new Set(of.map(({ Node }) => Node))]
      const more = nodes.length > NODES_SHOWN ? ` +${nodes.length - NODES_SHOWN}` : ''
      const time = `${Math.max(...of.map(({ DurationMs }) => DurationMs))}ms`
      return [url, nodes.slice(0, NODES_SHOWN).join(',') + more, status, time, ...others]
    }),
  )
}

function statusText({ Status, IsTimeout, Redirects }: IngressAnswer): string {
  if (Status === 0) return IsTimeout ? 'timeout' : 'no response'
  if (Redirects === undefined) return String(Status)
  if (Redirects.IsLoop) return `${Status} loop`
  return Redirects.Status === 0 ? `${Status} to ${Redirects.URLs.at(-1) ?? ''}` : `${Status}, then ${Redirects.Status}`
}

function certificateText(certificate: ServedCertificate | undefined): string {
  if (certificate === undefined) return '-'
  const { Issuer, NotAfter, IsTrusted } = certificate
  return `${Issuer || 'no issuer'}, until ${NotAfter.slice(0, 10)}${IsTrusted ? '' : ', not publicly trusted'}`
}
