import { isAbsolute } from 'node:path'
import { ShoalError } from '../../base/errors.ts'
import { convertService } from '../convert/convert-service.ts'
import { findKeys } from '../convert/find-keys.ts'
import { HTTP_KEY } from '../http-labels.ts'
import type { Faults } from '../load/faults.ts'
import type { ServiceModel } from '../model-service.ts'
import type { StackModel } from '../model.ts'
import { reporterAt, type Reporter } from './reporter.ts'
import { keepsImageVolumes } from './adapt-services.ts'
import { isUnconstrained } from './host-data.ts'
import { isWithin } from './local-tree.ts'
import { sharedNamespacesOf } from './shared-namespaces.ts'
import { hostPathsOf, isGlobal } from './ties.ts'
import { donorsOf } from './volumes-from.ts'

/** Keys that belong to a network namespace, so that Docker refuses them for a container that joins another's. */
const NETWORK_KEYS = ['ports', 'expose', 'networks', 'hostname', 'dns', 'extra_hosts', HTTP_KEY] as const
/** Ports of databases and debuggers, which development files often publish with a default password or none. */
const PRIVATE_PORTS = new Set([1433, 3306, 5432, 5672, 6379, 9200, 11211, 27017, 2345, 5005, 9229])

export interface ClusterFacts {
  readonly nodeCount: number
  /** The id of the only node, if that is this computer. */
  readonly localNode?: string | undefined
}

/** Reports what works under Compose but would fail or differ on this cluster. `root` is the project's folder. */
export function checkPortability(model: StackModel, root: string, cluster: ClusterFacts, faults: Faults): void {
  for (const [name, service] of Object.entries(model.services)) {
    const reporter = reporterAt(model, faults, ['services', name])
    checkSidecar(model, service, reporter)
    for (const donor of donorsOf(service)) checkSharing(model, service, donor, 'volumes_from', reporter)
    if (cluster.localNode === undefined) checkPorts(service, reporter)
    if (cluster.nodeCount > 1) checkHostNetwork(service, reporter)
  }
  if (cluster.localNode !== undefined) return
  for (const [name, { driver_opts: { o = '', device = '' } = {} }] of Object.entries(model.volumes))
    if (/\br?bind\b/.test(o) && (!isAbsolute(device) || isWithin(root, device)))
      reporterAt(model, faults, ['volumes', name]).fault(
        ['driver_opts', 'device'],
        `${device} is a folder of this computer, which the nodes do not have; ` +
          'remove driver_opts, and the cluster keeps the data',
      )
}

/** Reports each error that converting the stack would stop at. */
export function checkConversion(model: StackModel, stack: string, faults: Faults): void {
  for (const { rule, paths } of findKeys(model, ({ verdict }) => verdict === 'refused'))
    for (const path of paths) faults.add(model.placeOf(path), path, `is not possible here: ${rule.note}`)
  for (const [name, service] of Object.entries(model.services))
    try {
      convertService({ stack, model, isShoal: true }, name, asBuilt(name, service))
    } catch (error) {
      if (!(error instanceof ShoalError)) throw error
      faults.addLine(error.message)
    }
}

/** Adds placeholders for what the build will supply: the image, and a port for HTTP routes if there is none. */
function asBuilt(name: string, service: ServiceModel): ServiceModel {
  if (service.build === undefined) return service
  return { image: name, ...service, ...((service.ports ?? []).length === 0 && { ports: [{ target: 80 }] }) }
}

function checkSidecar(model: StackModel, service: ServiceModel, reporter: Reporter): void {
  for (const { key, owner } of sharedNamespacesOf(service)) {
    checkSharing(model, service, owner, key, reporter)
    for (const own of key === 'network_mode' ? NETWORK_KEYS : [])
      if (Object.keys(service[own] ?? {}).length > 0)
        reporter.fault([own], `the service has the network of ${owner}, so this belongs to ${owner}`)
  }
}

/** A service can share something with one container of another service, on that container's node. */
function checkSharing(model: StackModel, service: ServiceModel, other: string, key: string, reporter: Reporter): void {
  if (isGlobal(service)) reporter.fault([key], `a global service cannot stay on the node of ${other}`)
  else if (!keepsImageVolumes(model.services[other] ?? {}))
    reporter.fault([key], `${other} has to run one container at a time: give it one replica, and no start-first`)
}

/** Unlike a published port, a port in the host's network is open on one node only. */
function checkHostNetwork(service: ServiceModel, reporter: Reporter): void {
  if (service.network_mode === 'host' && isUnconstrained(service) && hostPathsOf(service).length === 0)
    reporter.warn(
      ['network_mode'],
      'the service is reachable only on the node that runs it; the constraint node.hostname==NAME chooses that node',
    )
}

function checkPorts({ ports = [] }: ServiceModel, reporter: Reporter): void {
  for (const [at, { target = 0, host_ip: address = '' }] of ports.entries())
    if (PRIVATE_PORTS.has(target) && ['', '0.0.0.0', '::'].includes(address))
      reporter.warn(
        ['ports', at],
        `port ${target} is open to everyone who reaches a node. Other services need no published port: ` +
          'remove it, or put 127.0.0.1: before it',
      )
}
