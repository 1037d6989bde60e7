import { join } from 'node:path'
import type { KernelProcesses } from '../kernel/kernel.ts'
import { ProxyControl } from './proxy-control.ts'

/** Figures of the HTTP ingress on this host since its configuration was last loaded. */
export interface ProxyFigures {
  readonly connections: number
  readonly services: ReadonlyMap<string, ServiceFigures>
}

export interface ServiceFigures {
  /** Number of responses by the first digit of their status, such as `2xx`. */
  readonly responses: ReadonlyMap<string, number>
  readonly receivedBytes: number
  readonly sentBytes: number
}

const CODES = ['1xx', '2xx', '3xx', '4xx', '5xx']

/** Undefined while no proxy runs. */
export async function readProxyFigures(
  processes: Pick<KernelProcesses, 'connect'>,
  execRoot: string,
): Promise<ProxyFigures | undefined> {
  try {
    const control = new ProxyControl(processes, join(execRoot, 'http-ingress', 'control.sock'))
    // Of frontends (1) and backends (2).
    return parseFigures(await control.run(['show stat -1 3 -1']))
  } catch {
    return undefined
  }
}

/** Reads HAProxy's table of figures, and adds up those of a service's routes. */
export function parseFigures(csv: string): ProxyFigures {
  const [header = '', ...rows] = csv.split('\n')
  const columns = header.replace(/^# /, '').split(',')
  const services = new Map<string, ServiceFigures>()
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
