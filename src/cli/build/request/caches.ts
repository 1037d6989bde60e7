import type { BuildExporter } from '../../../api/generated/buildkit/control.ts'
import { printError, type CliContext } from '../../cli-context.ts'
import { badValue, splitFields } from '../../container/values.ts'
import type { BuildFlags } from '../build-flags.ts'
import { OciLayout, type Descriptor } from '../session/oci-layout.ts'
import type { OfferedLayout } from '../session/serve-layouts.ts'
import { isTrue, parseTypedAttributes } from './attributes.ts'

/** The cache locations of --cache-from and --cache-to. */
export interface Caches {
  readonly imports: readonly BuildExporter[]
  readonly exports: readonly BuildExporter[]
  readonly layouts: readonly OfferedLayout[]
}

/** @throws `bad-usage` */
export function readCaches(
  context: Pick<CliContext, 'stderr'>,
  flags: BuildFlags,
  exportsInlineCache: boolean,
): Caches {
  const exports = flags['cache-to'].flatMap(text => parseCacheLocations('cache-to', text))
  if (exportsInlineCache && !exports.some(({ type }) => type === 'inline')) exports.push({ type: 'inline', attrs: {} })
  const imports = flags['cache-from']
    .flatMap(text => parseCacheLocations('cache-from', text))
    .flatMap(place => {
      if (place.type !== 'local') return [place]
      const { src = '', tag = 'latest', digest = new OciLayout(src).find(tag) } = place.attrs
      if (digest !== undefined) return [{ ...place, attrs: { ...place.attrs, digest } }]
      // A missing cache is normal in the first run of a CI pipeline, so only warn.
      if (!flags.quiet) printError(context, `WARNING: local cache import at ${src} skipped: it has no tag ${tag}`)
      return []
    })
  const offer = (places: readonly BuildExporter[], key: string): readonly OfferedLayout[] =>
    places
      .filter(({ type }) => type === 'local')
      .map(({ attrs: { [key]: folder = '' } }) => ({
        id: `local:${folder}`,
        layout: new OciLayout(folder),
        isWritable: key === 'dest',
      }))
  return { imports, exports, layouts: [...offer(exports, 'dest'), ...offer(imports, 'src')] }
}

function parseCacheLocations(flag: 'cache-from' | 'cache-to', text: string): readonly BuildExporter[] {
  if (text === '') return []
  if (!text.includes('=')) return splitFields(flag, text).map(ref => ({ type: 'registry', attrs: { ref } }))
  const { type, attrs } = parseTypedAttributes(flag, text)
  const needed = type === 'registry' ? 'ref' : type !== 'local' ? undefined : flag === 'cache-to' ? 'dest' : 'src'
  if (needed !== undefined && !attrs[needed]) throw badValue(flag, text, `${needed}=… is missing`)
  if (isTrue(attrs['reset'])) throw badValue(flag, text, 'reset is not supported; write the cache to a new folder')
  return [{ type, attrs }]
}

/** Adds the exported cache manifest to the index.json of each local cache folder. */
export function indexCaches({ exports }: Caches, exporterResponse: Readonly<Record<string, string>>): void {
  const manifest = exporterResponse['cache.manifest']
  if (manifest === undefined) return
  for (const { type, attrs } of exports)
    if (type === 'local')
      new OciLayout(attrs['dest'] ?? '').put(JSON.parse(manifest) as Descriptor, attrs['tag'] ?? 'latest')
}
