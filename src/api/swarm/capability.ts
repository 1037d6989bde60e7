import { ShoalError } from '../../base/errors.ts'
import type { Network, NodeDescription } from '../generated/objects.ts'
import { isNewerTag } from './labels/version-tags.ts'

/**
 * A node's capability is a single number that grows with releases. Add a row for any change that other nodes must check
 * for before relying on it. `version` is the first release with that number.
 */
const CAPABILITIES = [
  { number: 1, version: '0.1.0-pre.1', adds: ['services'] },
  { number: 2, version: '0.1.0-pre.2', adds: ['root-rotation', 'stacks', 'encrypted-networks'] },
  { number: 3, version: '0.1.0', adds: ['sticky-volumes', 'cluster-volumes', 'pushed-images'] },
  {
    number: 4,
    version: '0.2.0',
    adds: [
      'resources',
      'http-labels',
      'log-search',
      'ingress-dashboard',
      'update-labels',
      'cluster-builds',
      'previews',
      'one-off-tasks',
      'port-forward',
      'tokens',
      'followed-stacks',
    ],
  },
  { number: 5, version: '0.2.0', adds: ['early-pulls'] },
  { number: 6, version: '0.3.0', adds: ['closed-ports', 'early-names', 'gpus'] },
  { number: 7, version: '0.4.0', adds: ['outcomes'] },
  { number: 8, version: '0.4.0', adds: ['cluster-backups'] },
  { number: 9, version: '0.4.0', adds: ['ingress-changes', 'verified-backends'] },
  {
    number: 10,
    version: '0.5.0',
    adds: [
      'port-surveys',
      'address-surveys',
      'repeated-pulls',
      'served-ports',
      'sent-folders',
      'service-groups',
      'restore-plans',
      'diagnosis',
      'secret-variables',
      'reported-tasks',
    ],
  },
  { number: 11, version: '0.6.0', adds: ['file-listings', 'host-paths', 'image-update-rollbacks', 'kept-assets'] },
] as const

export type Ability = (typeof CAPABILITIES)[number]['adds'][number]

/** The capability of this version. */
export const CAPABILITY: number = Math.max(...CAPABILITIES.map(({ number }) => number))
/** The lowest capability that managers admit. After raising it, the code for lower numbers can be removed. */
const CAPABILITY_MIN = 1
/** The highest capability among versions that do not report a number. */
export const UNNUMBERED_MAX = 3
/** The engine version reported by all versions without a capability number. */
const UNNUMBERED_VERSION = '0.1.0'

/** The fields with which a node advertises this version. Managers of 0.1.0 read the booleans instead of the number. */
export const OWN_CAPABILITY = {
  capability: CAPABILITY,
  followsRoot: true,
  keepsStacks: true,
  keepsClusterVolumes: true,
  keepsVolumes: true,
  fetchesPushedImages: true,
} as const satisfies Partial<NodeDescription>

type DescribedNode = { readonly description?: NodeDescription | undefined }

/** A node's capability; 0 if it has never connected. No other code reads the booleans of 0.1.0. */
export function capabilityOf({ description }: DescribedNode): number {
  if (description === undefined) return 0
  if (description.capability !== undefined) return description.capability
  const { followsRoot, keepsStacks, keepsVolumes, keepsClusterVolumes, fetchesPushedImages } = description
  if (!followsRoot || keepsStacks !== true) return 1
  if (keepsVolumes !== true || keepsClusterVolumes !== true || fetchesPushedImages !== true) return 2
  // A later version may lack its number too, because a leader of 0.1.0 drops the field.
  return description.engineVersion === UNNUMBERED_VERSION ? UNNUMBERED_MAX : UNNUMBERED_MAX + 1
}

export function capabilityFor(ability: Ability): number {
  return CAPABILITIES.find(({ adds }) => (adds as readonly Ability[]).includes(ability))?.number ?? Infinity
}

export function supports(node: DescribedNode | undefined, ability: Ability): boolean {
  return node !== undefined && capabilityOf(node) >= capabilityFor(ability)
}

/**
 * @throws ShoalError `node-too-old` (failed-precondition) for a node below the oldest supported number, and for one
 * that would reach only the first subnet of an enlarged ingress network
 */
export function refuseUnsupported(node: DescribedNode, networks: () => readonly Network[] = () => []): void {
  if (node.description === undefined || capabilityOf(node) >= CAPABILITY) return
  const isEnlarged = networks().some(({ state }) => (state?.ipam?.configs.length ?? 0) > 1)
  const requiredCapability = isEnlarged ? capabilityFor('ingress-changes') : CAPABILITY_MIN
  if (capabilityOf(node) >= requiredCapability) return
  const message = `the managers admit nodes with ${versionNeeded(requiredCapability)}: upgrade this node`
  throw new ShoalError('failed-precondition', 'node-too-old', message)
}

/** For messages: "Shoal 0.2.0 or later". */
export function versionNeeded(need: Ability | number): string {
  const version = firstVersionOf(typeof need === 'number' ? need : capabilityFor(need))
  return version === undefined ? 'a later version of Shoal' : `Shoal ${version} or later`
}

/** The version that users see. The pre-releases of 0.1.0 call themselves 0.1.0, too. */
export function shownVersion(description: NodeDescription): string {
  if (description.engineVersion !== UNNUMBERED_VERSION) return description.engineVersion
  return firstVersionOf(Math.min(capabilityOf({ description }), UNNUMBERED_MAX)) ?? UNNUMBERED_VERSION
}

/** For messages: "h2 (0.1.0), h3 (0.1.0-pre.2)". */
export function withVersions(nodes: readonly (DescribedNode & { readonly id: string })[]): string {
  const text = ({ id, description }: (typeof nodes)[number]): string =>
    description === undefined
      ? `${id} (has not reported its version)`
      : `${description.hostname || id} (${shownVersion(description)})`
  return nodes.map(text).join(', ')
}

/** Whether the version that a node shows has an ability. For clients, which do not see capability numbers. */
export function versionSupports(version: string, ability: Ability): boolean {
  return !isNewerTag(firstVersionOf(capabilityFor(ability)) ?? '', version.replace(/[+-].*/, ''))
}

function firstVersionOf(capability: number): string | undefined {
  return CAPABILITIES.find(({ number }) => number === capability)?.version
}

/** The warning for a change that raises `Cluster.managerCapability`, the lowest capability that a manager must have. */
export function downgradeWarning(capability: number): string {
  return (
    `with this change, the cluster's managers need ${versionNeeded(capability)} for good: ` +
    'a downgrade below that version is possible only by restoring an earlier backup'
  )
}
