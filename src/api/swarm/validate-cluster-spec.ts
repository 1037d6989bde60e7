import { parseIpv4Block } from '../../base/ip-address.ts'
import { CLOSED_PORTS } from './labels/closed-ports.ts'
import { defaultClusterSpec } from './default-cluster-spec.ts'
import { validateIngressLabels } from './http/ingress-settings.ts'
import { flagLabel } from './labels/label-values.ts'
import { validateRebalanceLabel } from './labels/rebalance.ts'
import type { ClusterSpec } from '../generated/specs.ts'
import { invalidSpec } from './validate-annotations.ts'

const NODE_CERT_EXPIRY_MIN_NS = 3_600_000_000_000
const SUBNET_SIZE_DEFAULT = 24
/** Smaller subnets have no room for a gateway, a node and a task. */
const SUBNET_SIZE_MAX = 29
const DATA_PATH_PORT_MIN = 1024
const DATA_PATH_PORT_MAX = 49_151

/** Checks the settings of new and existing clusters. @throws ShoalError `invalid-spec` */
export function validateClusterSpec(spec: ClusterSpec): void {
  validateRebalanceLabel(spec.annotations?.labels)
  validateIngressLabels(spec.annotations?.labels)
  flagLabel(spec.annotations?.labels ?? {}, CLOSED_PORTS, false)
  if (spec.heartbeatPeriodNs < 0) throw invalidSpec('heartbeat time period cannot be a negative duration')
  if (spec.nodeCertExpiryNs !== 0 && spec.nodeCertExpiryNs < NODE_CERT_EXPIRY_MIN_NS)
    throw invalidSpec('minimum certificate expiry time is: 1h0m0s')
  const { electionTick, heartbeatTick } = raftTicks(spec)
  if (electionTick <= heartbeatTick) throw invalidSpec('ElectionTick must be greater than HeartbeatTick')
  for (const { protocol, url } of spec.externalCas) {
    if (protocol.toLowerCase() !== 'cfssl')
      throw invalidSpec(`invalid protocol: "${protocol}"; external CAs speak cfssl`)
    if (!url.startsWith('https://')) throw invalidSpec(`the URL of an external CA has to begin with https://: "${url}"`)
  }
}

/**
 * Checks the address pools for subnets of networks. No pools: the default one.
 * @param subnetSize prefix length of the subnets; 0: the default
 * @throws ShoalError `invalid-spec` with Docker's messages
 */
export function validateAddressPools(pools: readonly string[], subnetSize: number): void {
  const size = subnetSize || SUBNET_SIZE_DEFAULT
  if (pools.length > 0 && size > SUBNET_SIZE_MAX) throw invalidSpec(`subnet size is out of range: ${size}`)
  for (const pool of pools) {
    const block = parseIpv4Block(pool)
    if (block === undefined) throw invalidSpec(`invalid CIDR address: ${pool}`)
    if (size < block.prefixLength)
      throw invalidSpec(`invalid CIDR: "${pool}". Subnet size is too small for pool: ${size}`)
  }
}

/** Checks the UDP port of VXLAN; 0: the default. @throws ShoalError `invalid-spec` */
export function validateDataPathPort(port: number): void {
  if (port !== 0 && (port < DATA_PATH_PORT_MIN || port > DATA_PATH_PORT_MAX))
    throw invalidSpec(
      `Datapath port number is not in valid range (${DATA_PATH_PORT_MIN}-${DATA_PATH_PORT_MAX}) : ${port}`,
    )
}

/** The ticks of the spec, or their defaults. */
function raftTicks({ raft }: ClusterSpec): { readonly electionTick: number; readonly heartbeatTick: number } {
  const defaults = defaultClusterSpec().raft
  return {
    electionTick: raft?.electionTick || defaults?.electionTick || 0,
    heartbeatTick: raft?.heartbeatTick || defaults?.heartbeatTick || 0,
  }
}
