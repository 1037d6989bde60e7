/** Compose accepts dots and any length in the names of services and networks. In a cluster a name is one DNS label. */
import { COMPOSE_SERVICE_LABEL } from '../../api/swarm/stack.ts'
import type { ServiceModel } from '../model-service.ts'
import type { KeyPath, NetworkModel, StackModel } from '../model.ts'
import { withAlias } from './adapt-networks.ts'
import { nameForPath } from './names.ts'
import { mapNamespaceModes } from './shared-namespaces.ts'

const LABEL_LENGTH_MAX = 63
const VALID_LABEL = /^[\w-]*[a-zA-Z0-9]$/

/**
 * The key under which a service or network is deployed: `key`, rewritten if `<stack>_<key>` is invalid or too long. The
 * result does not depend on the file's other keys, so it is stable across deployments.
 */
export function clusterKey(stack: string, key: string): string {
  const room = LABEL_LENGTH_MAX - stack.length - 1
  if (VALID_LABEL.test(key) && key.length <= room) return key
  return nameForPath(key, room)
}

/** Renames what the cluster would refuse. Other containers still find a service under the name that the file has. */
export function withClusterNames(model: StackModel, stack: string): StackModel {
  const keyOf = (name: string): string => clusterKey(stack, name)
  const written = new Map(Object.keys(model.services).map(name => [keyOf(name), name]))
  const services = Object.entries(model.services).map(([name, service]) => {
    const renamed = withRenamedReferences(service, other =>
      Object.hasOwn(model.services, other) ? keyOf(other) : other,
    )
    return [keyOf(name), keyOf(name) === name ? renamed : withAlias(renamed, name)] as const
  })
  const networks = Object.entries(model.networks).map(([key, each]) => [key, withValidName(each, stack, key)] as const)
  const writtenPath = (path: KeyPath): KeyPath =>
    path[0] === 'services' && path.length > 1 ? path.with(1, written.get(String(path[1])) ?? '') : path
  return {
    ...model,
    services: Object.fromEntries(services),
    networks: Object.fromEntries(networks),
    ...(model.decrypted && {
      decrypted: model.decrypted.map(path => (path[0] === 'services' ? path.with(1, keyOf(path[1] ?? '')) : path)),
    }),
    placeOf: path => model.placeOf(writtenPath(path)),
  }
}

/** The name that a deployed service has in the Compose file. */
export function writtenName(key: string, { deploy }: ServiceModel): string {
  return deploy?.labels?.[COMPOSE_SERVICE_LABEL] ?? key
}

function withRenamedReferences(service: ServiceModel, keyOf: (name: string) => string): ServiceModel {
  const { depends_on: dependencies, links, build, volumes_from: donors } = service
  const contexts = Object.entries(build?.additional_contexts ?? {}).map(
    ([key, value]) => [key, value.replace(/(?<=^service:).*/, keyOf)] as const,
  )
  return {
    ...mapNamespaceModes(service, mode => mode.replace(/(?<=^service:).*/, keyOf)),
    ...(dependencies && {
      depends_on: Object.fromEntries(Object.entries(dependencies).map(([name, each]) => [keyOf(name), each])),
    }),
    ...(links && { links: links.map(link => link.replace(/^[^:]*/, keyOf)) }),
    ...(donors && { volumes_from: donors.map(donor => donor.replace(/^[^:]*/, keyOf)) }),
    ...(contexts.length > 0 && { build: { ...build, additional_contexts: Object.fromEntries(contexts) } }),
  }
}

function withValidName(network: NetworkModel, stack: string, key: string): NetworkModel {
  const { name = `${stack}_${key}`, external } = network
  if (external === true || (VALID_LABEL.test(name) && name.length <= LABEL_LENGTH_MAX)) return network
  return {
    ...network,
    name: network.name === undefined ? `${stack}_${clusterKey(stack, key)}` : nameForPath(name, LABEL_LENGTH_MAX),
  }
}
