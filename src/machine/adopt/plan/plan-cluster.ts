/** The settings of Shoal's cluster beside the Docker swarm. Pure. */
import { parseIpSubnet, subnetsOverlap } from '../../../base/ip-address.ts'
import { refusal } from '../requests.ts'
import type { Survey } from '../survey.ts'

export interface ClusterSettings {
  readonly swarmPort: number
  readonly dataPathPort: number
  readonly addressPools: readonly string[]
}

export interface ClusterPlan extends ClusterSettings {
  /** The first is Docker's leader. `address` is the one that the node advertises in Docker. */
  readonly nodes: readonly {
    readonly hostname: string
    readonly role: 'manager' | 'worker'
    readonly address: string
  }[]
}

export type ClusterOverrides = { readonly [Key in keyof ClusterSettings]?: ClusterSettings[Key] | undefined }

const DOCKER_SWARM_PORT = 2377
const DOCKER_DATA_PATH_PORT = 4789
/** Candidate address pools, high in 10.0.0.0/8, because Docker allocates that range from the bottom. */
const POOLS = Array.from({ length: 50 }, (_, at) => `10.${200 + at}.0.0/16`)

/**
 * Chooses the node roles, ports and address pool of Shoal's cluster. It runs alongside the Docker swarm, so it needs
 * other ports. Adopted networks keep their subnets, so the default pool avoids those.
 * @throws ShoalError `adopt-refused` for a port that Docker uses, or if no pool is free
 */
export function planCluster({ docker, hosts }: Survey, overrides: ClusterOverrides): ClusterPlan {
  const swarms = hosts.map(host => host.docker.info.Swarm ?? {})
  const managerPorts = docker.nodes.flatMap(({ ManagerStatus }) => Number(ManagerStatus?.Addr?.split(':').at(-1) ?? 0))
  const dataPorts = swarms.map(({ Cluster }) => Cluster?.DataPathPort ?? 0).filter(port => port !== 0)
  const nodes = hosts.map(({ hostname }, at) => {
    const node = docker.nodes.find(({ ID }) => ID === swarms[at]?.NodeID)
    const rank = node?.ManagerStatus?.Leader === true ? 0 : node?.Spec?.Role === 'manager' ? 1 : 2
    return { hostname, role: node?.Spec?.Role ?? 'worker', address: swarms[at]?.NodeAddr ?? '', rank }
  })
  const taken = [
    ...docker.networks.flatMap(({ IPAM }) => IPAM?.Config ?? []).flatMap(({ Subnet = '' }) => Subnet),
    ...nodes.map(({ address }) => `${address}/32`),
  ].filter(subnet => /^[\d.]+\/\d+$/.test(subnet))
  const pool = POOLS.find(each => !taken.some(subnet => subnetsOverlap(parseIpSubnet(each), parseIpSubnet(subnet))))
  const addressPools = overrides.addressPools ?? (pool === undefined ? [] : [pool])
  if (addressPools.length === 0) throw refusal('no address pool is free for Shoal: name one with --default-addr-pool')
  return {
    nodes: nodes.sort((one, other) => one.rank - other.rank).map(({ rank: _rank, ...node }) => node),
    swarmPort: choosePort('--swarm-port', overrides.swarmPort, DOCKER_SWARM_PORT + 1, managerPorts),
    dataPathPort: choosePort(
      '--data-path-port',
      overrides.dataPathPort,
      DOCKER_DATA_PATH_PORT + 1,
      dataPorts.length === 0 ? [DOCKER_DATA_PATH_PORT] : dataPorts,
    ),
    addressPools,
  }
}

function choosePort(flag: string, wanted: number | undefined, usual: number, taken: readonly number[]): number {
  if (wanted === undefined) return taken.includes(usual) ? usual - 1 : usual
  if (taken.includes(wanted)) throw refusal(`Docker's swarm uses the port ${wanted}: give ${flag} another one`)
  return wanted
}
