import { encode } from '../../../../src/api/codec/codec.ts'
import { abortable } from '../../../../src/base/abort.ts'
import type { Clock } from '../../../../src/base/clock.ts'
import { DetailedError } from '../../../../src/base/detailed-error.ts'
import type { BuilderParts } from '../../../engine/builder-parts.ts'
import type { StoredImage } from '../../../engine/image/image-store.ts'
import { dropCarrier } from '../../export/cache/borrowed-name.ts'
import { withSteps } from '../../export/cache/cache-image.ts'
import { exportCache } from '../../export/cache/export-cache.ts'
import type { ExportAnswer } from '../../export/export-parts.ts'
import { exportResult } from '../../export/export-result.ts'
import type { BuiltImages } from '../../export/image-index.ts'
import { provenanceOf, readProvenance } from '../../export/provenance.ts'
import { imagesOf } from '../frontend/build-platforms.ts'
import type { ClientSessions } from '../session/client-session.ts'
import type { ClientBuild, ClientBuilds } from './client-builds.ts'

export interface FinishParts {
  readonly engine: BuilderParts
  readonly builds: ClientBuilds
  readonly sessions: ClientSessions
  readonly clock: Clock
  /** "amd64" */
  readonly architecture: string
}

/** Exports what the client returns, or throws what it reports. */
export async function finishBuild(
  ref: string,
  build: ClientBuild,
  parts: FinishParts,
  signal: AbortSignal,
): Promise<ExportAnswer> {
  const kept = new Set<string>()
  try {
    const { error, result } = await abortable(build.returned.promise, signal)
    if (error !== undefined)
      throw new DetailedError('unknown', 'build-step-failed', error.message, {
        code: error.code,
        bytes: encode('BuildError', error),
      })
    const ids = imagesOf(result, build)
    if (ids.length === 0 || build.outputs.length + build.cacheTo.length === 0) return {}
    return await exportAll(ref, build, { ...parts, ids, kept }, signal)
  } finally {
    await dropUnused(build, kept, parts)
  }
}

async function exportAll(
  ref: string,
  build: ClientBuild,
  given: FinishParts & { readonly ids: readonly string[]; readonly kept: Set<string> },
  signal: AbortSignal,
): Promise<ExportAnswer> {
  const { engine, sessions, clock, architecture, ids, kept } = given
  const { store } = engine
  const parts = { ...engine, progress: build.progress, client: await sessions.find(build.session, signal) }
  const steps = [...(build.exchange?.steps.values() ?? [])]
  const built = ids.map(id => store.get(id))
  const isInline = build.cacheTo.some(({ type }) => type === 'inline')
  const all: StoredImage[] = []
  for (const image of built) all.push(isInline ? await withSteps(image, steps, store) : image)
  const own = all.find(({ file }) => (file.architecture ?? architecture) === architecture) ?? all[0]
  if (own === undefined) return {}
  if (isInline) for (const { id } of all) build.fresh.add(id)
  if (build.outputs.some(({ kind }) => kind === 'image')) kept.add(own.id)
  const request = readProvenance(build.options)
  const facts = {
    ref,
    options: build.options,
    startedMs: build.startedMs,
    endedMs: clock.nowMs(),
    builderPlatform: `linux/${architecture}`,
  }
  const provenance: BuiltImages['provenance'] =
    request === undefined
      ? undefined
      : platform => {
          const materials = [...build.materials.values()].filter(material => material.platform === platform)
          return provenanceOf({ ...facts, materials }, request)
        }
  const answers: ExportAnswer[] = []
  for (const output of build.outputs) answers.push(await exportResult({ all, own, provenance }, output, parts, signal))
  const layers = { diffIds: built.flatMap(({ diffIds }) => diffIds) }
  for (const place of build.cacheTo)
    if (place.type !== 'inline') answers.push(await exportCache(place, steps, layers, parts, signal))
  return Object.assign({}, ...answers) as ExportAnswer
}

/** Removes images that only an output elsewhere needed, unless another build has made the same. */
async function dropUnused(
  build: ClientBuild,
  kept: ReadonlySet<string>,
  { engine: { store }, builds }: FinishParts,
): Promise<void> {
  for (const [ref, id] of build.images) if (!kept.has(id)) build.images.delete(ref)
  for (const id of build.fresh)
    if (!kept.has(id) && store.find(id) !== undefined && !builds.isUsedElsewhere(id, build))
      await dropCarrier(id, store)
}
