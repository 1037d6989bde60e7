import type { BuildExporter } from '../../../../src/api/generated/buildkit/control.ts'
import { parseReference, referenceKey } from '../../../../src/api/engine/image-reference.ts'
import { messageOf, ShoalError } from '../../../../src/base/errors.ts'
import {
  badOption,
  checkOptions,
  notSupported,
  switchOf,
  type OptionTable,
} from '../../buildkit/control/option-table.ts'
import { COMPRESSION_OPTIONS, readCompression, type Compression } from '../layer-blobs.ts'

/** One table for all cache types, for both --cache-from and --cache-to, since users pass the same text to both. */
const OPTIONS: OptionTable = {
  ...COMPRESSION_OPTIONS,
  ref: 'text',
  src: 'text',
  dest: 'text',
  digest: 'text',
  mode: ['min', 'max'],
  'ignore-error': 'switch',
  'oci-mediatypes': 'switch',
  'registry.insecure': 'switch',
  // Ignored: a cache is always written as an image manifest, which every registry accepts.
  'image-manifest': 'switch',
  // The client handles these itself.
  tag: 'text',
  reset: 'switch',
}

/** A parsed `--cache-to`. */
export type CacheTarget =
  | { readonly type: 'inline' }
  /** A type that is not supported, with ignore-error. */
  | { readonly type: 'skipped'; readonly reason: string }
  | {
      readonly type: 'registry' | 'local'
      /** A full name in a registry, or a folder of the client. */
      readonly name: string
      /** mode=max: also steps whose layers the result lacks. */
      readonly exportsAllSteps: boolean
      readonly ignoresErrors: boolean
      readonly compression: Compression
      readonly hasOciTypes: boolean
      readonly isInsecure: boolean
    }

/** A parsed `--cache-from`. */
export type CacheSource =
  | { readonly type: 'registry'; readonly name: string }
  | { readonly type: 'local'; readonly name: string; readonly digest: string }
  | { readonly type: 'skipped'; readonly reason: string }

/** @throws `not-supported` (not-implemented), `bad-parameter`, `invalid-reference` (invalid-argument) */
export function readCacheTarget({ type, attrs }: BuildExporter): CacheTarget {
  const ignoresErrors = switchOf(attrs['ignore-error']) ?? false
  if (type !== 'registry' && type !== 'local' && type !== 'inline') {
    const reason = messageOf(notSupported(`--cache-to type=${type}`))
    if (ignoresErrors) return { type: 'skipped', reason }
    const remedy = 'use type=registry, local or inline, or add ignore-error=true'
    throw new ShoalError('not-implemented', 'not-supported', `${reason}; ${remedy}`)
  }
  checkOptions(attrs, OPTIONS, `--cache-to type=${type}`)
  if (type === 'inline') return { type }
  const ref = attrs['ref'] ?? ''
  if (type === 'registry' && ref.includes('@')) throw badOption('ref', ref, 'a tag, not a digest')
  return {
    type,
    name: type === 'local' ? (attrs['dest'] ?? '') : referenceKey(parseReference(ref)),
    exportsAllSteps: attrs['mode'] === 'max',
    ignoresErrors,
    compression: readCompression(attrs),
    hasOciTypes: switchOf(attrs['oci-mediatypes']) ?? true,
    isInsecure: switchOf(attrs['registry.insecure']) ?? false,
  }
}

/** Parses a `--cache-from`. An unusable one is skipped, and never fails the build. */
export function readCacheSource({ type, attrs }: BuildExporter): CacheSource {
  try {
    if (type !== 'registry' && type !== 'local') throw notSupported(`--cache-from type=${type}`)
    checkOptions(attrs, OPTIONS, `--cache-from type=${type}`)
  } catch (error) {
    return { type: 'skipped', reason: messageOf(error) }
  }
  const { ref = '', src = '', digest = '' } = attrs
  return type === 'local' ? { type, name: src, digest } : { type, name: ref }
}
