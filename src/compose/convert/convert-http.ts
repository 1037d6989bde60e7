import { readHttpRoutes } from '../../api/swarm/http/read-http-routes.ts'
import { orReason } from '../../api/swarm/labels/label-values.ts'
import { HTTP_KEY, httpLabels, type HttpLabel, secretOf } from '../http-labels.ts'
import type { TextMap } from '../model-parts.ts'
import type { ServiceModel } from '../model-service.ts'
import { faultAt, nameOf, type Scope } from './scope.ts'

/**
 * Converts `x-shoal-http` to labels. Validates them as the managers will, so that errors can name the position in the
 * file.
 * @throws ShoalError `bad-stack-file` with position and key
 */
export function convertHttp(scope: Scope, name: string, service: ServiceModel): TextMap {
  if (service[HTTP_KEY] === undefined) return {}
  const own = httpLabels(service[HTTP_KEY])
  if (own.length === 0) throw faultAt(scope, ['services', name, HTTP_KEY], 'the key host is missing')
  const labels = Object.fromEntries(own.map(label => [label.name, withSecretName(scope, label)]))
  const ports = (service.ports ?? [])
    .filter(({ protocol = 'tcp', mode }) => protocol.toLowerCase() === 'tcp' && mode?.toLowerCase() !== 'host')
    .flatMap(({ target }) => target ?? [])
  const read = orReason(() => readHttpRoutes({ ...service.deploy?.labels, ...labels }, { ports }))
  // Unsupported labels are left to the managers, who allow those that the service has already.
  if (typeof read !== 'string') return labels
  const wrong = own.find(label => read.startsWith(`label ${label.name}: `))
  const reason =
    wrong === undefined
      ? read.replace(/^label shoal\.http\.([\w.-]+) is missing/, 'the key $1 is missing')
      : read.slice(`label ${wrong.name}: `.length)
  throw faultAt(scope, ['services', name, ...(wrong?.path ?? [HTTP_KEY])], reason)
}

/** In `auth`, `tls` and `verify`, `secret:NAME` means the file's secret of that name, and else the cluster's. */
function withSecretName(scope: Scope, label: HttpLabel): string {
  const key = secretOf(label)
  const { secrets } = scope.model
  return key !== undefined && Object.hasOwn(secrets, key) ? `secret:${nameOf(scope, key, secrets[key])}` : label.value
}
