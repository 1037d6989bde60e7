import type { StackRequest } from '../../api/engine/stack-json.ts'
import type { StackModel } from '../model.ts'
import { clusterVolumeWarnings, convertClusterVolumes } from './convert-cluster-volumes.ts'
import { convertConfigs, convertSecrets, fileWarnings, plainAddressWarnings } from './convert-files.ts'
import { mountWarnings } from './convert-mounts.ts'
import { convertNetworks } from './convert-networks.ts'
import { convertService } from './convert-service.ts'
import { findKeys, type FoundKey } from './find-keys.ts'
import type { ResolveImage } from './pin-images.ts'
import { faultAt, keyText, placeText, type Scope } from './scope.ts'

export interface ConvertedStack {
  readonly request: StackRequest
  /** The `--resolve-image` mode that each `pull_policy` stands for, by service name in the cluster. */
  readonly resolveImage: Readonly<Record<string, ResolveImage>>
  /** Settings that have no effect in a cluster, one per line. The model has further warnings. */
  readonly warnings: readonly string[]
}

/**
 * Converts a stack for the managers. The caller fills in ids of networks, secrets and configs.
 * @throws ShoalError `bad-stack-file` with position and key
 */
export function convertStack(scope: Scope): ConvertedStack {
  const { model, isShoal } = scope
  for (const { rule, paths } of findKeys(model, rule => rule.verdict === 'refused'))
    throw faultAt(scope, paths[0] ?? [], `is not possible here: ${rule.note}`)
  // Keys with the verdict `shoal` work only with Shoal's managers; `isShoal` is false for Docker's.
  const ignoredKeys = findKeys(model, rule => rule.verdict === 'warned' || (rule.verdict === 'shoal' && !isShoal))
  const volumes = convertClusterVolumes(scope)
  return {
    request: {
      Networks: convertNetworks(scope),
      Secrets: convertSecrets(scope),
      Configs: convertConfigs(scope),
      ...(volumes !== undefined && { Volumes: volumes }),
      Services: Object.entries(model.services).map(([name, service]) => convertService(scope, name, service)),
    },
    resolveImage: isShoal ? resolveImageModes(scope) : {},
    warnings: [
      ...ignoredKeys.flatMap(found => warningOf(model, found)),
      ...clusterVolumeWarnings(scope),
      ...mountWarnings(scope),
      ...fileWarnings(scope),
      ...plainAddressWarnings(scope),
    ],
  }
}

const PULL_POLICIES: Readonly<Record<string, ResolveImage>> = {
  always: 'always',
  missing: 'changed',
  if_not_present: 'changed',
  never: 'never',
}

function resolveImageModes({ stack, model }: Scope): ConvertedStack['resolveImage'] {
  return Object.fromEntries(
    Object.entries(model.services).flatMap(([name, { pull_policy: policy = '' }]) => {
      const resolve = PULL_POLICIES[policy]
      return resolve === undefined ? [] : [[`${stack}_${name}`, resolve]]
    }),
  )
}

function warningOf(model: StackModel, { rule, paths }: FoundKey): readonly string[] {
  const reason = rule.verdict === 'shoal' ? "Docker's managers do not know it" : rule.note
  const [first = [], ...others] = paths
  const more = others.length === 0 ? '' : ` (and ${others.length} more)`
  return [`${placeText(model, first)}${keyText(first)}${more} has no effect: ${reason}`]
}
