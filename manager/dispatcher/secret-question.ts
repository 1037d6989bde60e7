import { originOf } from '../../src/api/swarm/one-off.ts'
import type { EndpointMode, EndpointSpec, PortProtocol, PublishMode } from '../../src/api/generated/specs.ts'
import type { Secret, Task } from '../../src/api/generated/objects.ts'
import type { SecretQuestion } from '../../src/base/secret-plugin.ts'
import { blobNameOf } from '../store/blob-versions.ts'

/** The wire format has swarmkit's enum numbers. */
const MODES: Readonly<Record<EndpointMode, number>> = { vip: 0, dnsrr: 1 }
const PROTOCOLS: Readonly<Record<PortProtocol, number>> = { tcp: 0, udp: 1, sctp: 2 }
const PUBLISH_MODES: Readonly<Record<PublishMode, number>> = { ingress: 0, host: 1 }

/** The request for a secret's value, as Docker sends it to secret plugins. */
export function pluginRequest(secret: Secret, task: Task): SecretQuestion {
  const container = task.spec?.container
  const endpoint = task.endpoint?.spec
  return {
    SecretName: blobNameOf(secret),
    SecretLabels: secret.spec?.annotations?.labels ?? {},
    ServiceHostname: container?.hostname ?? '',
    ServiceID: originOf(task),
    ServiceName: task.serviceAnnotations?.name ?? '',
    ServiceLabels: task.serviceAnnotations?.labels ?? {},
    TaskID: task.id,
    TaskName: task.annotations?.name ?? '',
    TaskImage: container?.image ?? '',
    NodeID: task.nodeId,
    ...(endpoint !== undefined && { ServiceEndpointSpec: endpointOf(endpoint) }),
  }
}

function endpointOf({ mode, ports }: EndpointSpec): SecretQuestion['ServiceEndpointSpec'] {
  return {
    Mode: MODES[mode],
    Ports: ports.map(port => ({
      Name: port.name,
      Protocol: PROTOCOLS[port.protocol],
      TargetPort: port.targetPort,
      PublishedPort: port.publishedPort,
      PublishMode: PUBLISH_MODES[port.publishMode],
    })),
  }
}
