import type { BuildResult } from '../../../../src/api/generated/buildkit/gateway.ts'
import type { BuildSteps } from '../../../../src/api/engine/build-steps.ts'
import type { StoredImage } from '../../../engine/image/image-store.ts'
import { parsePlatform, platformText } from '../../../engine/image/platform.ts'
import type { BuiltImage } from '../../export/built-images.ts'
import { badOption, switchOf } from '../control/option-table.ts'
import { definitionOf } from './llb-definition.ts'
import { buildDockerfile, type FrontendDeps } from './frontend.ts'
import type { FrontendOptions } from './frontend-request.ts'

/** Metadata by which clients and exporters know the platforms of results. */
const PLATFORMS_KEY = 'refs.platforms'

/**
 * Builds a Dockerfile for each platform of `--platform` in turn, so that they share the client's files and
 * platform-independent steps run once.
 */
export async function buildPlatforms(
  options: FrontendOptions,
  deps: FrontendDeps,
  signal: AbortSignal,
): Promise<BuildResult> {
  const { build, architecture } = deps
  const refOf = async (imageId: string): Promise<NonNullable<BuildResult['ref']>> => {
    const image = await builtImageOf(imageId, deps)
    const id = `image-${build.images.size}`
    build.images.set(id, image)
    return { id, def: definitionOf(imageId) }
  }
  const hostPlatform = { os: 'linux', architecture }
  const names = (options['platform'] ?? '').split(',').filter(name => name !== '')
  const platforms = [...new Set(names.map(name => platformText(parsePlatform(name, hostPlatform))))]
  if (!isByPlatform(options, platforms.length))
    return { ref: await refOf(await buildDockerfile(options, deps, signal)), metadata: {} }
  if (platforms.length === 0) platforms.push(platformText(hostPlatform))
  const refs: Record<string, NonNullable<BuildResult['ref']>> = {}
  for (const platform of platforms) {
    const steps = labelled(build.progress, platform)
    refs[platform] = await refOf(await buildDockerfile({ ...options, platform }, { ...deps, steps }, signal))
  }
  const described = platforms.map(platform => ({ ID: platform, Platform: parsePlatform(platform, hostPlatform) }))
  const metadata = { [PLATFORMS_KEY]: Buffer.from(JSON.stringify({ Platforms: described })) }
  return { refs: { refs }, metadata }
}

/**
 * Whether the result is split by platform, which a client may request even for a single one.
 * @throws `bad-parameter`
 */
function isByPlatform(options: FrontendOptions, platforms: number): boolean {
  const text = options['build-arg:BUILDKIT_MULTI_PLATFORM'] || options['multi-platform'] || ''
  const wanted = switchOf(text)
  if (text !== '' && wanted === undefined) throw badOption('multi-platform', text, 'true or false')
  if (wanted === false && platforms > 1) throw badOption('multi-platform', text, 'true for several platforms')
  return wanted ?? platforms > 1
}

async function builtImageOf(id: string, { build, architecture, engine: { store } }: FrontendDeps): Promise<BuiltImage> {
  const image = store.get(id)
  // Results of other builds (named by image id) do not count as base images: their layers are newly built too, so
  // exports must clamp their timestamps as well.
  const bases = [...build.materials.values()]
    .flatMap(({ name, imageId }) => (name === imageId ? [] : (store.find(imageId) ?? [])))
    .filter(base => isBaseOf(base, image))
  const maxOverBases = (count: (base: StoredImage) => number): number => Math.max(0, ...bases.map(count))
  const { variant } = image.file
  return {
    ...image,
    config: await store.configBytes(id),
    platform: { os: 'linux', architecture: image.file.architecture ?? architecture, ...(variant ? { variant } : {}) },
    base: {
      layers: maxOverBases(base => base.diffIds.length),
      history: maxOverBases(base => base.file.history?.length ?? 0),
    },
  }
}

function isBaseOf({ diffIds, file: { history = [] } }: StoredImage, image: StoredImage): boolean {
  return (
    diffIds.every((diffId, at) => image.diffIds[at] === diffId) &&
    history.every((entry, at) => image.file.history?.[at]?.created_by === entry.created_by)
  )
}

/** Adds the platform to the names of steps: "[linux/arm64 build 2/5] RUN make". */
function labelled(steps: BuildSteps, platform: string): BuildSteps {
  return { begin: name => steps.begin(name.replace(/^\[(?!internal\])/, `[${platform} `)) }
}
