import type { BuildExporter, ControlSolveRequest } from '../../../../src/api/generated/buildkit/control.ts'
import type { SourceRules } from '../../../../src/api/generated/buildkit/policy.ts'
import { ShoalError } from '../../../../src/base/errors.ts'
import { readCacheTarget, type CacheTarget } from '../../export/cache/cache-options.ts'
import { readOutput, type Output } from '../../export/output.ts'
import type { FrontendOptions } from '../frontend/frontend-request.ts'
import { refuseUnknownFields } from './known-fields.ts'
import { badOption, notSupported } from './option-table.ts'

/** BuildKit's latest compatibility version. Older ones ask for the exact image bytes of old BuildKit releases. */
const COMPATIBILITY_VERSION = 30

const KNOWN_ENTITLEMENTS: readonly string[] = ['network.host', 'security.insecure', 'device']

/** A build's settings, from its Control.Solve request. */
export interface SolveSettings {
  /** Session that has the client's files. */
  readonly session: string
  readonly outputs: readonly Output[]
  readonly cacheFrom: readonly BuildExporter[]
  readonly cacheTo: readonly CacheTarget[]
  /** What the client grants the build with --allow. */
  readonly entitlements: readonly string[]
  readonly sourceRules: readonly SourceRules[]
  /** The id of the session that serves the policy verifier, which allows or denies each source; '' for none. */
  readonly policySession: string
}

/**
 * @param allowed entitlements that the daemon's configuration lets clients grant
 * @throws `not-supported` (not-implemented), naming the field; `bad-parameter`, `entitlement-denied` and more
 */
export function readSolveRequest(request: ControlSolveRequest, allowed: readonly string[]): SolveSettings {
  const { cache, compatibilityVersion, oldExporter, sourcePolicy } = request
  refuseUnknownFields(request, 'SolveRequest')
  refuseUnknownFields(cache, 'CacheOptions')
  if ((request.definition?.def.length ?? 0) > 0) throw notSupported('a graph of operations (LLB)')
  if (request.enableSessionExporter) throw notSupported('an exporter in the client (EnableSessionExporter)')
  if (request.proxyNetwork) throw notSupported('a proxy for the network of steps (ProxyNetwork)')
  if (compatibilityVersion !== 0 && compatibilityVersion !== COMPATIBILITY_VERSION)
    throw notSupported(`compatibility-version ${compatibilityVersion}`)
  // The `old…` fields are BuildKit's deprecated forms of the exporter and cache options.
  const exporters =
    request.exporters.length > 0 || oldExporter === ''
      ? request.exporters
      : [{ type: oldExporter, attrs: request.oldExporterAttrs }]
  const oldExports = cache?.oldExport ? [registryCache(cache.oldExport, cache.oldExportAttrs)] : []
  return {
    session: request.session,
    outputs: exporters.map(readOutput),
    cacheFrom: [...(cache?.imports ?? []), ...(cache?.oldImports ?? []).map(ref => registryCache(ref))],
    cacheTo: distinct([...(cache?.exports ?? []), ...oldExports]).map(readCacheTarget),
    entitlements: readEntitlements(request.entitlements, allowed),
    sourceRules: sourcePolicy === undefined ? [] : [sourcePolicy],
    policySession: request.sourcePolicySession,
  }
}

/** Merges the `--cache-from` sources, which clients send in up to three forms at once. @throws `bad-parameter` */
export function cacheImportsOf(given: readonly BuildExporter[], options: FrontendOptions): readonly BuildExporter[] {
  const names = (options['cache-from'] ?? '').split(',').filter(ref => ref !== '')
  const all = distinct([...given, ...readImports(options['cache-imports'] || '[]')])
  return [...all, ...names.filter(ref => all.every(({ attrs }) => attrs['ref'] !== ref)).map(ref => registryCache(ref))]
}

function readImports(text: string): readonly BuildExporter[] {
  try {
    const entries = JSON.parse(text) as readonly { readonly Type: unknown; readonly Attrs?: object }[]
    return entries.map(({ Type, Attrs }) => ({
      type: String(Type),
      attrs: Object.fromEntries(Object.entries(Attrs ?? {}).map(([name, value]) => [name, String(value)])),
    }))
  } catch {
    throw badOption('cache-imports', '…', 'a list in JSON')
  }
}

function registryCache(ref: string, attrs: BuildExporter['attrs'] = {}): BuildExporter {
  return { type: 'registry', attrs: { ...attrs, ref } }
}

function distinct(caches: readonly BuildExporter[]): readonly BuildExporter[] {
  const keyOf = ({ type, attrs }: BuildExporter): string => JSON.stringify([type, Object.entries(attrs).sort()])
  return [...new Map(caches.map(place => [keyOf(place), place])).values()]
}

/**
 * Checks what a client grants its build with --allow. @param allowed what the daemon's configuration lets it grant
 * @throws `bad-parameter` (invalid-argument), `entitlement-denied` (permission-denied)
 */
function readEntitlements(granted: readonly string[], allowed: readonly string[]): readonly string[] {
  return granted.map(text => {
    const [name = ''] = text.split('=', 1)
    if (!KNOWN_ENTITLEMENTS.includes(name))
      throw new ShoalError('invalid-argument', 'bad-parameter', `unknown entitlement ${JSON.stringify(text)}`)
    if (!allowed.includes(name))
      throw new ShoalError(
        'permission-denied',
        'entitlement-denied',
        `granting entitlement ${name} is not allowed by build daemon configuration (builder.entitlements)`,
      )
    return text
  })
}
