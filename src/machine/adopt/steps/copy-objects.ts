/** Copies cluster and node settings, networks and configs to Shoal. Objects that already exist there are kept. */
import type { Network } from '../../../api/engine/engine-json.ts'
import type { Config, Node } from '../../../api/engine/swarm-json.ts'
import type { ApiClient } from '../../../client/api-client.ts'
import type { AdoptDeps, Clusters } from '../adopt-host.ts'
import { hostnameOf } from '../plan/placement.ts'
import { waitFor } from '../requests.ts'

/** Docker's VXLAN id, which it shows among the options; Shoal chooses its own. */
const VXLAN_IDS = 'com.docker.network.driver.overlay.vxlanid_list'
/**
 * Label of a Shoal node whose settings have been copied, with the id of its Docker node. Later runs skip the node, so
 * the user's changes are kept.
 */
const COPIED_LABEL = 'shoal.adopt.node'

/**
 * Copies Docker's heartbeat period if it is longer than Shoal's. Otherwise Shoal would mark nodes on slow hosts or
 * links as down.
 */
export async function copyHeartbeat({ docker, shoal }: Clusters): Promise<void> {
  const HeartbeatPeriod = (await docker.get('/swarm')).Spec?.Dispatcher?.HeartbeatPeriod ?? 0
  const { Spec, Version } = await shoal.get('/swarm')
  if (HeartbeatPeriod > (Spec?.Dispatcher?.HeartbeatPeriod ?? 0))
    await shoal.post('/swarm/update', { ...Spec, Dispatcher: { HeartbeatPeriod } }, { version: Version?.Index })
}

/** Waits until all nodes are ready in Shoal, and gives them the labels and availability that they have in Docker. */
export async function copyNodes(shoal: ApiClient, nodes: readonly Node[], deps: AdoptDeps): Promise<void> {
  await waitFor(deps, deps.timeoutMs, async () => {
    const shoalNodes = await shoal.get('/nodes')
    const pending: string[] = []
    for (const node of nodes) {
      const inShoal = shoalNodes.find(each => hostnameOf(each) === hostnameOf(node) && each.Status?.State === 'ready')
      if (inShoal === undefined) pending.push(`node ${hostnameOf(node)} is not ready in Shoal`)
      else if (inShoal.Spec?.Labels?.[COPIED_LABEL] !== node.ID) {
        const Labels = { ...inShoal.Spec?.Labels, ...node.Spec?.Labels, [COPIED_LABEL]: node.ID }
        const spec = { ...inShoal.Spec, Labels, Availability: node.Spec?.Availability }
        await shoal.post(`/nodes/${inShoal.ID ?? ''}/update`, spec, { version: inShoal.Version?.Index })
      }
    }
    return pending
  })
}

/** Subnets are kept, since applications name them in their lists of trusted addresses. */
export async function copyNetworks(shoal: ApiClient, networks: readonly Network[]): Promise<void> {
  const names = new Set((await shoal.get('/networks')).map(({ Name }) => Name))
  for (const { Name, Driver, Internal, Attachable, EnableIPv4, EnableIPv6, IPAM, Options, Labels } of networks) {
    if (names.has(Name)) continue
    names.add(Name)
    await shoal.post('/networks/create', {
      ...{ Name, Driver, Internal, Attachable, EnableIPv4, EnableIPv6, IPAM, Labels },
      Options: Object.fromEntries(Object.entries(Options ?? {}).filter(([key]) => key !== VXLAN_IDS)),
    })
  }
}

export async function copyConfigs(shoal: ApiClient, configs: readonly Config[]): Promise<void> {
  const names = new Set((await shoal.get('/configs')).map(({ Spec }) => Spec?.Name))
  for (const { Spec } of configs) if (!names.has(Spec?.Name)) await shoal.post('/configs/create', Spec)
}
