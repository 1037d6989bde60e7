import type { SwarmInfo } from '../../api/engine/engine-json.ts'
import { hasCode, messageOf } from '../../base/errors.ts'
import type { ApiClient } from '../../client/api-client.ts'
import type { AdoptHost, Clusters } from './adopt-host.ts'
import { inParallel, refusal } from './requests.ts'

/** The Docker swarm, before Shoal is set up. */
export type DockerSwarm = Omit<Clusters, 'shoal'>

/**
 * Returns the host with its Docker client set to dockerd's own API version. dockerd refuses newer versions, and omits
 * some spec fields for older ones.
 */
export async function negotiateApiVersion(host: AdoptHost): Promise<AdoptHost> {
  const { ApiVersion = '', Components } = await host.docker.withVersion('').get('/version')
  // Without dockerd, Docker's socket links to Shoal's. Refuse it, or Shoal's cluster could be dissolved by mistake.
  if (Components?.some(({ Name }) => Name === 'shoal-monitor') === true)
    throw refusal(
      `${host.sockets.docker} on ${host.hostname} belongs to Shoal. After --finish there is no Docker swarm to go ` +
        'back to; before it, start dockerd',
    )
  return { ...host, docker: host.docker.withVersion(ApiVersion) }
}

export async function swarmOf(api: ApiClient): Promise<SwarmInfo> {
  return (await api.get('/info')).Swarm ?? {}
}

/** @throws ShoalError `adopt-refused` unless the hosts are exactly the nodes of one working swarm */
export async function connectDocker(given: readonly AdoptHost[]): Promise<DockerSwarm> {
  const members = await inParallel(given, async each => {
    const host = await negotiateApiVersion(each).catch((error: unknown) => {
      if (hasCode(error, 'adopt-refused')) throw error
      throw refusal(`dockerd does not answer on ${each.hostname}; start it: ${messageOf(error)}`)
    })
    const swarm = await swarmOf(host.docker)
    if (swarm.LocalNodeState === 'locked') throw refusal(`${host.hostname} is locked: run docker swarm unlock there`)
    if (swarm.LocalNodeState !== 'active') throw refusal(`${host.hostname} is not a node of a Docker swarm: omit it`)
    return { host, swarm }
  })
  const docker = members.find(({ swarm }) => swarm.ControlAvailable === true)?.host.docker
  if (docker === undefined) throw refusal('none of the hosts is a manager: name all nodes of the swarm')
  const nodes = await docker.get('/nodes')
  for (const { host, swarm } of members) {
    if (!nodes.some(({ ID }) => ID === swarm.NodeID))
      throw refusal(`${host.hostname} is a node of another swarm: adopt one swarm at a time`)
    if (members.filter(other => other.host.hostname === host.hostname).length > 1)
      throw refusal(`two hosts are called ${host.hostname}: name each node once, and give each its own host name`)
  }
  // A node that is out of reach may still write to a volume, or hold its only copy.
  for (const { ID = '', Description, Status } of nodes) {
    const name = Description?.Hostname ?? ID
    if (Status?.State !== 'ready')
      throw refusal(`node ${name} is ${Status?.State ?? 'unknown'}: bring it back, or remove it (docker node rm ${ID})`)
    if (!members.some(({ swarm }) => swarm.NodeID === ID))
      throw refusal(`node ${name} (${Status.Addr ?? ''}) is not among the hosts: name all nodes of the swarm`)
  }
  return { docker, hosts: members.map(({ host }) => host) }
}

/** A manager of Shoal; undefined where Shoal is not installed or has no cluster yet. */
export async function findShoal(hosts: readonly AdoptHost[]): Promise<ApiClient | undefined> {
  const swarms = await inParallel(hosts, async host => swarmOf(host.shoal).catch((): SwarmInfo => ({})))
  return hosts[swarms.findIndex(({ ControlAvailable }) => ControlAvailable === true)]?.shoal
}

/** @throws ShoalError `adopt-refused` if no manager of Shoal answers */
export async function connectShoal(hosts: readonly AdoptHost[]): Promise<ApiClient> {
  const shoal = await findShoal(hosts)
  if (shoal === undefined)
    throw refusal('no manager of Shoal answers on these hosts: adopt the swarm first, or check systemctl status shoal')
  return shoal
}
