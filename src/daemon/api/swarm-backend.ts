import type { Networks } from '../../../agent/network/networks.ts'
import {
  validateAddressPools,
  validateClusterSpec,
  validateDataPathPort,
} from '../../api/swarm/validate-cluster-spec.ts'
import { freeAddressPool } from '../../base/address-pool.ts'
import { parseIpSubnet } from '../../base/ip-address.ts'
import type { SwarmBackend } from '../../http/routes/swarm.ts'
import { withRaftTicks, type RaftTickSettings } from '../config/raft-ticks.ts'
import type { SwarmNode } from '../../node/swarm-node.ts'
import { clusterTlsInfo } from '../../ca/tls-info.ts'

/** A SwarmBackend for the API's routes, over this host's membership. */
export function createSwarmBackend(node: SwarmNode, settings: RaftTickSettings, networks: Networks): SwarmBackend {
  return {
    init: async request => {
      const spec = withRaftTicks(request.spec, settings)
      validateClusterSpec(spec)
      validateAddressPools(request.addressPool, request.subnetSize)
      validateDataPathPort(request.dataPathPort)
      return node.init({
        listenAddress: request.listenAddr,
        advertiseAddress: request.advertiseAddr,
        dataPathAddress: request.dataPathAddr,
        dataPathPort: request.dataPathPort,
        spec,
        signingCa: request.signingCa,
        addressPool: request.addressPool.length > 0 ? request.addressPool : freePool(networks, request.subnetSize),
        subnetSize: request.subnetSize,
        availability: request.availability,
        forceNewCluster: request.forceNewCluster,
      })
    },
    join: async request =>
      node.join({
        remoteAddresses: request.remoteAddrs,
        token: request.joinToken,
        listenAddress: request.listenAddr,
        advertiseAddress: request.advertiseAddr,
        dataPathAddress: request.dataPathAddr,
        availability: request.availability,
      }),
    leave: async force => node.leave({ force }),
    unlock: async key => node.unlock(key),
    tlsInfo: clusterTlsInfo,
  }
}

/** A pool that hides none of this host's subnets. Empty, for the default one, if it is too small for one network. */
function freePool(networks: Networks, subnetSize: number): readonly string[] {
  const pool = freeAddressPool(networks.hostSubnets?.() ?? { near: [], far: [] })
  return subnetSize === 0 || subnetSize >= parseIpSubnet(pool).prefix ? [pool] : []
}
