import type { BuildResult } from '../../../../src/api/buildkit/gateway.ts'
import type { BuildSteps } from '../../../../src/api/engine/build-steps.ts'
import { parsePlatform, platformText } from '../../../engine/image/platform.ts'
import { readProvenance } from '../../export/provenance.ts'
import type { ClientBuild } from '../control/client-builds.ts'
import { definitionOf } from './definition.ts'
import { buildDockerfile, type FrontendParts } from './frontend.ts'
import type { FrontendOptions } from './frontend-request.ts'

/** Metadata by which clients and exporters know the platforms of results. */
const PLATFORMS_KEY = 'refs.platforms'

/**
 * Builds a Dockerfile for each platform of `--platform`, one after the other: all have the same files of the client,
 * and steps that no platform changes run once.
 */
export async function buildPlatforms(
  options: FrontendOptions,
  parts: FrontendParts,
  signal: AbortSignal,
): Promise<BuildResult> {
  const { build, architecture, engine } = parts
  // Refused before anything is built.
  readProvenance(options)
  const before = new Set(engine.store.all().map(({ id }) => id))
  const refOf = (imageId: string): NonNullable<BuildResult['ref']> => {
    if (!before.has(imageId)) build.fresh.add(imageId)
    const id = `image-${build.images.size}`
    build.images.set(id, imageId)
    return { id, def: definitionOf(imageId) }
  }
  const own = { os: 'linux', architecture }
  const names = (options['platform'] ?? '').split(',').filter(name => name !== '')
  const platforms = [...new Map(names.map(name => [platformText(parsePlatform(name, own)), name])).keys()]
  if (platforms.length < 2) return { ref: refOf(await buildDockerfile(options, parts, signal)), metadata: {} }
  const refs: Record<string, NonNullable<BuildResult['ref']>> = {}
  for (const platform of platforms) {
    const steps = labelled(build.progress, platform)
    const imageId = await buildDockerfile({ ...options, platform }, { ...parts, steps }, signal)
    refs[platform] = refOf(imageId)
  }
  const described = platforms.map(platform => ({ ID: platform, Platform: parsePlatform(platform, own) }))
  const metadata = { [PLATFORMS_KEY]: Buffer.from(JSON.stringify({ Platforms: described })) }
  return { refs: { refs }, metadata }
}

/** Images of the result that a client returns, sorted by their platforms: the client keeps no order. */
export function imagesOf(result: BuildResult | undefined, build: ClientBuild): readonly string[] {
  const refs = Object.entries(result?.refs?.refs ?? {}).sort(([a], [b]) => (a < b ? -1 : 1))
  return [result?.ref, ...refs.map(([, ref]) => ref)].flatMap(ref => build.images.get(ref?.id ?? '') ?? [])
}

/** Steps whose names tell the platform: "[linux/arm64 build 2/5] RUN make". */
function labelled(steps: BuildSteps, platform: string): BuildSteps {
  return { begin: name => steps.begin(name.replace(/^\[(?!internal\])/, `[${platform} `)) }
}
