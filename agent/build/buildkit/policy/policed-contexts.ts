import type { BuildDefinition } from '../../../../src/api/generated/buildkit/gateway.ts'
import { notSupported } from '../control/option-table.ts'
import { builtImageId, sourceOf } from '../frontend/definition.ts'
import type { FrontendOptions } from '../frontend/frontend-request.ts'
import type { BuildPolicy } from './build-policy.ts'

/**
 * Asks a policy about the contexts that a build's options name. Images and the client's folders are decided when they
 * are opened.
 * @returns the options with the addresses to use
 */
export async function applyPolicyToContexts(
  options: FrontendOptions,
  inputs: Readonly<Record<string, BuildDefinition>>,
  policy: BuildPolicy,
): Promise<FrontendOptions> {
  for (const input of Object.values(inputs)) await checkSourceOfDefinition(input, policy)
  const converted = { ...options }
  for (const [name, value] of Object.entries(options)) {
    if (!/^context(:|$)/.test(name) || /^(docker-image:|local:|input:|$)/.test(value)) continue
    if (value.startsWith('oci-layout://')) {
      await policy.check({ identifier: value, attrs: {} })
      continue
    }
    const { address, checksum } = await policy.address({ address: value, checksum: undefined })
    if (checksum !== undefined) throw notSupported(`a policy that converts the context ${value} to one with a checksum`)
    converted[name] = address
  }
  return converted
}

export async function checkSourceOfDefinition(definition: BuildDefinition, policy: BuildPolicy): Promise<void> {
  const { identifier, attrs } = sourceOf(definition)
  if (builtImageId({ identifier, attrs }) === undefined) await policy.check({ identifier, attrs })
}
