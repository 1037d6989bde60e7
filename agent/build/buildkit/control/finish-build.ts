import type { BuildResult } from '../../../../src/api/generated/buildkit/gateway.ts'
import { encode } from '../../../../src/api/codec/codec.ts'
import { abortable } from '../../../../src/base/async/abort.ts'
import { DetailedError } from '../../../../src/base/detailed-error.ts'
import type { ImageStore } from '../../../engine/image/image-store.ts'
import type { BuiltImage } from '../../export/built-images.ts'
import { withSteps } from '../../export/cache/cache-image.ts'
import { exportCache } from '../../export/cache/export-cache.ts'
import type { ExportAnswer } from '../../export/export-deps.ts'
import { exportResult, type ResultDeps } from '../../export/export-result.ts'
import type { Output } from '../../export/output.ts'
import { provenanceOf, readProvenance } from '../../export/provenance.ts'
import { holdResult, type ClientBuild, type ClientBuilds } from './client-builds.ts'
import { finishForCluster } from './cluster-build.ts'
import { refuseUnknownFields } from './known-fields.ts'
import { notSupported } from './option-table.ts'
import type { SolveDeps } from './solve-frontend.ts'
import type { SolveSettings } from './solve-request.ts'

/** Metadata by which a client would change the images of a result. */
const IMAGE_METADATA = /^(containerimage\.|annotation|source\.date\.epoch)/

/** Waits for the client's Return call, and exports its result or throws its error. */
export async function finishBuild(
  ref: string,
  build: ClientBuild,
  { builder, engine, sessions }: SolveDeps,
  signal: AbortSignal,
): Promise<ExportAnswer> {
  const settings = await build.opened.promise
  const { error, result } = await abortable(build.returned.promise, signal)
  if (error !== undefined)
    throw new DetailedError('unknown', 'build-step-failed', error.message, {
      code: error.code,
      bytes: encode('BuildError', error),
    })
  if (result === undefined || settings.outputs.length + settings.cacheTo.length === 0) return {}
  const built = imagesOf(result, build)
  if (built.length === 0) return {}
  const parts = {
    ...engine,
    progress: build.progress,
    client: await sessions.find(settings.session, signal),
    epoch: build.sourceDateMs === undefined ? undefined : Math.floor(build.sourceDateMs / 1000),
    hold: (release: () => Promise<void>) => void build.held.push(release),
    keep: (imageId: string) => {
      holdResult(imageId, build, { builder, engine })
      build.kept.add(imageId)
    },
  }
  const answer = await exportAll(
    { ref, build, terms: settings, built, isByPlatform: result.refs !== undefined },
    parts,
    signal,
  )
  return { ...answer, ...(await finishForCluster(build, engine.store)) }
}

/**
 * The result's images, sorted by platform because clients send them unordered.
 * @throws `not-supported` (not-implemented)
 */
function imagesOf(result: BuildResult, build: ClientBuild): readonly BuiltImage[] {
  refuseUnknownFields(result, 'Result')
  const changed = Object.keys(result.metadata).find(name => IMAGE_METADATA.test(name))
  if (changed !== undefined) throw notSupported(`the metadata ${changed} of a client's result`)
  const refs = Object.entries(result.refs?.refs ?? {}).sort(([a], [b]) => (a < b ? -1 : 1))
  return [result.ref, ...refs.map(([, ref]) => ref)].flatMap(ref => {
    if (ref === undefined || ref.id === '') return []
    const image = build.images.get(ref.id)
    if (image === undefined) throw notSupported('exporting a result that no Dockerfile of this build has made')
    return [image]
  })
}

async function exportAll(
  given: {
    readonly ref: string
    readonly build: ClientBuild
    readonly terms: SolveSettings
    readonly built: readonly BuiltImage[]
    readonly isByPlatform: boolean
  },
  deps: ResultDeps,
  signal: AbortSignal,
): Promise<ExportAnswer> {
  const { ref, build, terms, built, isByPlatform } = given
  const { options, startedMs } = build
  const steps = [...(build.exchange?.steps.values() ?? [])]
  const isInline = terms.cacheTo.some(({ type }) => type === 'inline')
  const request = readProvenance(options)
  const facts = { ref, options, startedMs, endedMs: deps.clock.nowMs(), materials: [...build.materials.values()] }
  const images = {
    all: isInline ? built.map(image => withSteps(image, steps)) : built,
    isByPlatform,
    provenance: request && provenanceOf({ ...facts, builderPlatform: `linux/${deps.architecture}` }, request),
  }
  const answers: ExportAnswer[] = []
  for (const output of terms.outputs.toSorted((a, b) => rankOf(a) - rankOf(b)))
    answers.push(await exportResult(images, output, deps, signal))
  const layers = built.flatMap(({ diffIds }) => diffIds)
  for (const target of terms.cacheTo)
    if ('name' in target) answers.push(await exportCache(target, steps, layers, deps, signal))
  return Object.assign({}, ...answers) as ExportAnswer
}

/**
 * An output's position in the export order. All outputs share one response, in which the last one wins. An OCI layout
 * folder goes last, because the client needs the response to write its index. A push goes just before it, because users
 * want the pushed digest.
 */
function rankOf(output: Output): number {
  if (output.kind === 'archive') return output.isTar ? 1 : 3
  return output.kind === 'image' && output.isPushed ? 2 : 0
}

/** Removes images that the build stored only in order to export them elsewhere. */
export async function dropUnused(build: ClientBuild, builds: ClientBuilds, store: ImageStore): Promise<void> {
  for (const id of builds.unusedOf(build)) if (store.namesOf(id).length === 0) await store.remove(id)
}
