import { decode, encode, make } from './codec.ts'
import type { ListObjectsResponse } from '../generated/control.ts'

/**
 * Encodes and decodes a list with the objects of a small service. Codecs are generated at their first use, which would
 * otherwise delay the first commands of a user.
 */
export function warmCodecs(): ListObjectsResponse {
  const meta = { version: 1, createdAtMs: 1, updatedAtMs: 1 }
  const annotations = { name: 'web', labels: { key: 'value' } }
  const networks = [{ target: 'n1' }]
  const ports = [{ targetPort: 80, publishedPort: 80 }]
  const task = {
    container: { image: 'busybox', args: ['true'], env: ['KEY=value'], stopGracePeriodNs: 1, init: true },
    resources: { limits: { nanoCpus: 1 }, reservations: { nanoCpus: 1 } },
    restart: { attemptsMax: 1 },
    placement: { constraints: ['node.role==worker'], platforms: [{ architecture: 'amd64', os: 'linux' }] },
    networks,
  }
  const spec = make('ServiceSpec', {
    annotations,
    task,
    replicated: { replicas: 1 },
    update: { parallelism: 1 },
    rollback: { parallelism: 1 },
    endpoint: { ports },
  })
  const attachments = [{ networkId: 'n1', addresses: ['10.0.1.2/24'] }]
  const description = { hostname: 'h1', platform: { os: 'linux' }, resources: { nanoCpus: 1 }, engineVersion: '1' }
  const bytes = encode('ListObjectsResponse', {
    objects: [
      {
        service: {
          id: 's1',
          meta,
          spec,
          previousSpec: spec,
          endpoint: { spec: { ports }, ports, virtualIps: [{ networkId: 'n1', address: '10.0.1.1/24' }] },
        },
      },
      {
        task: {
          id: 't1',
          meta,
          spec: task,
          serviceAnnotations: annotations,
          networks: attachments,
          status: { timestampMs: 1, container: { containerId: 'c1', pid: 1 } },
        },
      },
      { node: { id: 'm1', meta, spec: { annotations }, description, status: { addr: '10.0.0.1' }, attachments } },
      { network: { id: 'n1', meta, spec: { annotations, driver: { name: 'overlay' } } } },
      { secret: { id: 'x1', meta, spec: { annotations } } },
    ],
    statuses: [{ serviceId: 's1', runningTasks: 1 }],
  })
  return decode('ListObjectsResponse', bytes)
}
