import type { BuildDefinition } from '../../../../src/api/generated/buildkit/gateway.ts'
import type { LlbOperation, LlbSource } from '../../../../src/api/generated/buildkit/llb.ts'
import { decode, encode } from '../../../../src/api/codec/codec.ts'
import { ShoalError } from '../../../../src/base/errors.ts'
import { sha256Digest } from '../../../../src/system/sha256.ts'
import { notSupported } from './frontend-request.ts'

/**
 * The URL scheme of LLB sources that refer to an image built on this host. Clients pass such sources from one build to
 * another.
 */
const BUILT_IMAGE_SCHEME = 'shoal-image://'

/** The LLB definition that stands for an image built on this host. */
export function definitionOf(imageId: string): BuildDefinition {
  const source = encode('LlbOperation', { source: { identifier: `${BUILT_IMAGE_SCHEME}${imageId}` } })
  const digest = sha256Digest(source)
  const result = encode('LlbOperation', { inputs: [{ digest }] })
  return {
    def: [source, result],
    metadata: { [digest]: { description: {} }, [sha256Digest(result)]: { description: {} } },
  }
}

/** The image id in a source that definitionOf() made; undefined for any other source. */
export function builtImageId({ identifier }: LlbSource): string | undefined {
  return identifier.startsWith(BUILT_IMAGE_SCHEME) ? identifier.slice(BUILT_IMAGE_SCHEME.length) : undefined
}

export interface Source extends LlbSource {
  readonly needsUnpacking: boolean
}

/**
 * Extracts the single source of an LLB definition, optionally followed by an unpack, which is how buildx describes
 * contexts. Other graphs are refused: Shoal builds Dockerfiles without LLB.
 * @throws `not-supported` (not-implemented), `malformed-message`
 */
export function sourceOf({ def }: BuildDefinition): Source {
  const operations = new Map(def.map(bytes => [sha256Digest(bytes), decode('LlbOperation', bytes)]))
  const inputOf = (operation: LlbOperation | undefined): LlbOperation | undefined =>
    operations.get(operation?.inputs[0]?.digest ?? '')
  const result = inputOf([...operations.values()].at(-1))
  if (result === undefined) throw new ShoalError('invalid-argument', 'malformed-message', 'a definition has no result')
  if (result.source !== undefined) return { ...result.source, needsUnpacking: false }
  const archive = result.inputs.length === 1 ? inputOf(result)?.source : undefined
  const { actions = [] } = result.file ?? {}
  const [action] = actions
  if (
    archive === undefined ||
    actions.length !== 1 ||
    action?.copy?.unpacks !== true ||
    action.copy.destination !== '/'
  )
    throw notSupported('a graph of operations (LLB) other than one source')
  return { ...archive, needsUnpacking: true }
}
