import type { BuildDefinition } from '../../../../src/api/generated/buildkit/gateway.ts'
import type { LlbOperation, LlbSource } from '../../../../src/api/generated/buildkit/llb.ts'
import { decode, encode } from '../../../../src/api/codec/codec.ts'
import { ShoalError } from '../../../../src/base/errors.ts'
import { sha256Digest } from '../../../../src/system/sha256.ts'
import { notSupported } from './frontend-request.ts'

/** Scheme of images that this host has built: clients hand them from one build to another. */
const BUILT = 'shoal-image://'

/** The definition of an image that was built here. */
export function definitionOf(imageId: string): BuildDefinition {
  const source = encode('LlbOperation', { source: { identifier: `${BUILT}${imageId}` } })
  const digest = sha256Digest(source)
  const result = encode('LlbOperation', { inputs: [{ digest }] })
  return {
    def: [source, result],
    metadata: { [digest]: { description: {} }, [sha256Digest(result)]: { description: {} } },
  }
}

/** The id in a source of definitionOf(). */
export function builtImage({ identifier }: LlbSource): string | undefined {
  return identifier.startsWith(BUILT) ? identifier.slice(BUILT.length) : undefined
}

/** Where files come from. */
export interface Source extends LlbSource {
  /** The source is an archive, and its files are meant. */
  readonly isUnpacked: boolean
}

/**
 * The only source of a definition, whose archive may be unpacked: so buildx describes contexts. Other graphs are
 * refused, since Dockerfiles have their own way.
 * @throws `not-supported` (not-implemented), `malformed-message`
 */
export function sourceOf({ def }: BuildDefinition): Source {
  const operations = new Map(def.map(bytes => [sha256Digest(bytes), decode('LlbOperation', bytes)]))
  const inputOf = (operation: LlbOperation | undefined): LlbOperation | undefined =>
    operations.get(operation?.inputs[0]?.digest ?? '')
  const result = inputOf([...operations.values()].at(-1))
  if (result === undefined) throw new ShoalError('invalid-argument', 'malformed-message', 'a definition has no result')
  if (result.source !== undefined) return { ...result.source, isUnpacked: false }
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
  return { ...archive, isUnpacked: true }
}
