import { encode, make } from '../../src/api/codec/codec.ts'
import { differingParts, tableChanges } from '../../src/api/engine/overlay-changes.ts'
import type { NetworkTable } from '../../src/api/generated/dispatcher.ts'
import { formatIpv4, parseIpv4 } from '../../src/base/ip-address.ts'
import type { NetworkHost, Took } from '../hosts/end-to-end/network-host.ts'
import { quantile, type Row } from './measure.ts'

const CHANGES = 30

/** How long a host takes to program 100 services of 10 tasks, and one change among 10,000 tasks. */
export async function programming(host: NetworkHost, rounds: number): Promise<readonly Row[]> {
  const whole: Took[] = []
  for (let round = 0; round < rounds; round++) {
    const id = `hundred${round}`
    await host.call('program', [bytes(tableOf(id, { services: 0, tasks: 0, revision: 1 }))])
    whole.push(...(await host.call<Took[]>('program', [bytes(tableOf(id, { services: 100, tasks: 10, revision: 2 }))])))
    await host.call('removeOverlay', id)
  }
  let large = tableOf('large', { services: 100, tasks: 100, revision: 1 })
  const messages = [bytes(large)]
  for (let at = 0; at < CHANGES; at++) {
    const next = withoutOne(large, at)
    messages.push(bytes(tableChanges(differingParts(large, next))))
    large = next
  }
  const [, ...single] = await host.call<Took[]>('program', messages)
  await host.call('removeOverlay', 'large')
  return [...rowsOf('network.1000.tasks', whole), ...rowsOf('network.1.of.10000', single)]
}

function rowsOf(name: string, times: readonly Took[]): readonly Row[] {
  const median = (values: readonly number[]): number => quantile(values, 0.5)
  return [
    { name: `${name}.p50`, value: median(times.map(({ wallMs }) => wallMs)), unit: 'ms' },
    { name: `${name}.cpu`, value: median(times.map(({ cpuMs }) => cpuMs)), unit: 'ms' },
  ]
}

export function bytes(table: NetworkTable): string {
  return Buffer.from(encode('NetworkTable', table)).toString('base64')
}

/** Services with as many tasks each, on ten hosts. */
function tableOf(
  networkId: string,
  { services, tasks, revision }: { readonly services: number; readonly tasks: number; readonly revision: number },
): NetworkTable {
  const first = parseIpv4('10.40.0.0') ?? 0
  const dataAddress = (at: number): string => `10.98.0.${1 + (at % 10)}`
  const numbers = (count: number): readonly number[] => Array.from({ length: count }, (_, at) => at)
  const addressOf = (service: number, task: number): string => formatIpv4(first + 1_000 + service * tasks + task)
  return make('NetworkTable', {
    networkId,
    revision,
    name: networkId,
    vni: 5_000,
    subnet: '10.40.0.0/16',
    gateway: '10.40.0.1',
    vxlanPort: 4789,
    nodeAddress: '10.40.0.2/16',
    nodes: numbers(9).map(at => ({
      nodeId: `node-${at + 1}`,
      address: formatIpv4(first + 3 + at),
      dataAddress: dataAddress(at + 1),
    })),
    endpoints: numbers(services).flatMap(service =>
      numbers(tasks).map(task => ({
        taskId: `task-${service}-${task}`.padEnd(25, 'x'),
        serviceId: `service-${service}`.padEnd(25, 'x'),
        address: addressOf(service, task),
        nodeId: `node-${task % 10}`.padEnd(25, 'x'),
        dataAddress: dataAddress(task),
        names: [`service-${service}.${task}.${'x'.repeat(25)}`, '0123456789ab'],
        ready: true,
      })),
    ),
    services: numbers(services).map(service => ({
      serviceId: `service-${service}`.padEnd(25, 'x'),
      name: `service-${service}`,
      virtualIp: formatIpv4(first + 20 + service),
      names: [`service-${service}`],
      backends: numbers(tasks).map(task => addressOf(service, task)),
    })),
  })
}

/** One more task is to be stopped. */
function withoutOne(table: NetworkTable, at: number): NetworkTable {
  const gone = table.endpoints[at * 101]
  return {
    ...table,
    revision: table.revision + 1,
    endpoints: table.endpoints.map(each => (each === gone ? { ...each, ready: false } : each)),
    services: table.services.map(service =>
      service.serviceId === gone?.serviceId
        ? { ...service, backends: service.backends.filter(ip => ip !== gone.address) }
        : service,
    ),
  }
}
