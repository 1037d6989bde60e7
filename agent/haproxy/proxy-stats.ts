import { join } from 'node:path'
import type { KernelProcesses } from '../kernel/kernel.ts'
import { ProxyControl } from './proxy-control.ts'

/** HAProxy's statistics on this host, counted since the last reload. */
export interface ProxyStats {
  readonly connections: number
  readonly services: ReadonlyMap<string, ServiceStats>
}

export interface ServiceStats {
  /** Number of responses by the first digit of their status, such as `2xx`. */
  readonly responses: ReadonlyMap<string, number>
  readonly receivedBytes: number
  readonly sentBytes: number
}

const [FRONTENDS, BACKENDS] = [1, 2]
const CODES = ['1xx', '2xx', '3xx', '4xx', '5xx']

/** Reads the statistics of this host's HAProxy; undefined if HAProxy is not running. */
export async function readProxyStats(
  processes: Pick<KernelProcesses, 'connect'>,
  execRoot: string,
): Promise<ProxyStats | undefined> {
  const control = new ProxyControl(processes, join(execRoot, 'http-ingress', 'control.sock'))
  const csv = await control.run([`show stat -1 ${FRONTENDS + BACKENDS} -1`]).catch(() => undefined)
  return csv === undefined ? undefined : parseStats(csv)
}

/** Parses the CSV output of `show stat`, and sums the routes of each service. */
export function parseStats(csv: string): ProxyStats {
  const [header = '', ...rows] = csv.split('\n')
  const columns = header.replace(/^# /, '').split(',')
  const services = new Map<string, ServiceStats>()
  let connections = 0
  for (const row of rows) {
    const cells = row.split(',')
    const numberOf = (column: string): number => Number(cells[columns.indexOf(column)] ?? 0) || 0
    const [proxy = '', kind] = cells
    if (kind === 'FRONTEND' && /^https?$/.test(proxy)) connections += numberOf('scur')
    // Only backends of routes have a colon in their names.
    const service = kind === 'BACKEND' ? /^(.+):/.exec(proxy)?.[1] : undefined
    if (service === undefined) continue
    const before = services.get(service)
    services.set(service, {
      responses: new Map(CODES.map(code => [code, (before?.responses.get(code) ?? 0) + numberOf(`hrsp_${code}`)])),
      receivedBytes: (before?.receivedBytes ?? 0) + numberOf('bin'),
      sentBytes: (before?.sentBytes ?? 0) + numberOf('bout'),
    })
  }
  return { connections, services }
}
