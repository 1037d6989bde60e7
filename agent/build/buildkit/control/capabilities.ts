import type { BuildCapability } from '../../../../src/api/generated/buildkit/gateway.ts'

/** Capabilities advertised to clients, which rely on each one (docs/architecture/images-and-build.md). */
export const FRONTEND_CAPABILITIES = enabled([
  'solve.base',
  'return',
  'returnmap',
  'proto.refarray',
  'gateway.solve.metadata',
  'gateway.evaluate',
  'reference.output',
  'frontend.inputs',
  'frontend.caps',
  'importcaches',
  'readfile',
  'readdir',
  'statfile',
])

export const OPERATION_CAPABILITIES = enabled([
  'source.local',
  'source.local.includepatterns',
  'source.local.excludepatterns',
  'source.image',
  'source.git',
  'source.git.fullurl',
  'source.git.keepgitdir',
  'source.git.subdir',
  'source.git.checksum',
  'source.git.skipsubmodules',
  'source.git.mountsshsock',
  'source.git.knownsshhosts',
  'source.http',
  'source.policy',
  'source.policy.session',
  // Only to unpack a source.
  'file.base',
  'exec.meta.base',
  'exec.meta.linux.resources',
  'platform',
  'meta.description',
  'constraints',
  'exporter.multiple',
  'exporter.image.attestations',
  'gc.freespacefilter',
  // Advertised only so that they can be refused: otherwise buildx silently drops such caches.
  'cache.gha',
  'cache.s3',
])

function enabled(ids: readonly string[]): readonly BuildCapability[] {
  return ids.map(id => ({ id, enabled: true }))
}
