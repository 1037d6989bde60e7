import type { Network } from '../../api/engine/engine-json.ts'
import { ENCRYPTED_NETWORKS } from '../../api/swarm/defaults.ts'
import { NODE_LIMIT_MS } from '../cluster.ts'
import { waitFor, type MachineDeps } from '../machine-deps.ts'
import type { SshHost } from '../ssh/ssh-host.ts'
import { isPrivate } from './cluster-address.ts'
import type { TargetCluster } from './find-cluster.ts'

export interface EncryptionPlan {
  readonly isEncrypted: boolean
  /** What would go wrong, for the user to agree to. */
  readonly risks: readonly string[]
}

/** A new host, or the only node of the cluster that it joins. */
export interface Participant {
  readonly name: string
  readonly address: string
  readonly lacksWireGuard: boolean
}

/** The cluster's setting; undefined if nobody has made one. */
export function encryptionOf({ existing }: TargetCluster): boolean | undefined {
  const label = existing?.swarm.Spec?.Labels?.[ENCRYPTED_NETWORKS]
  return label === undefined ? undefined : label === 'true'
}

/**
 * Overlay networks are encrypted if their traffic would cross public addresses. That is decided when a cluster is
 * founded, and again when it gets its second node, unless somebody has chosen.
 */
export function planEncryption(participants: readonly Participant[], cluster: TargetCluster): EncryptionPlan {
  const { nodes = [], networks = [] } = cluster.existing ?? {}
  const lacking = participants.flatMap(({ name, lacksWireGuard }) => (lacksWireGuard ? name : [])).join(', ')
  const remedy = `Give ${lacking} WireGuard: a kernel with that module, or the package wireguard-go`
  const chosen = encryptionOf(cluster)
  if (chosen === true)
    return {
      isEncrypted: true,
      risks: lacking === '' ? [] : [`its networks are encrypted, so tasks would fail. ${remedy}`],
    }
  if (chosen === false || nodes.length > 1 || participants.every(({ address }) => isPrivate(address)))
    return { isEncrypted: false, risks: [] }
  const exposed = 'would cross public addresses unencrypted'
  if (lacking !== '')
    return { isEncrypted: false, risks: participants.length < 2 ? [] : [`its traffic ${exposed}. ${remedy}`] }
  const plain = networks.filter(network => !network.Ingress && !isEncrypted(network)).map(({ Name }) => Name)
  const risk = `the traffic of the network ${plain.join(', ')} ${exposed}, until you remove and deploy its stack again`
  return { isEncrypted: true, risks: plain.length === 0 ? [] : [risk] }
}

/** Encrypts the ingress network and all new ones. */
export async function encryptCluster(manager: SshHost, deps: MachineDeps): Promise<void> {
  await waitFor('the encryption of the ingress network', NODE_LIMIT_MS, deps, async () => {
    const { Spec, Version } = await manager.api().get('/swarm')
    const Labels = { ...Spec?.Labels, [ENCRYPTED_NETWORKS]: 'true' }
    if (Spec?.Labels?.[ENCRYPTED_NETWORKS] !== 'true')
      await manager.api().post('/swarm/update', { ...Spec, Labels }, { version: Version?.Index ?? 0 })
    return (
      (await manager.api().get('/networks')).every(network => !network.Ingress || isEncrypted(network)) || undefined
    )
  })
}

function isEncrypted({ Options }: Network): boolean {
  return Options?.['encrypted'] !== undefined
}
