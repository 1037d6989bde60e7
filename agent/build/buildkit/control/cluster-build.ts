import type { BuildRequest, Confinement } from '../../../../src/api/engine/build-request.ts'
import { parseReference, referenceKey, withTag } from '../../../../src/api/engine/image-reference.ts'
import {
  CLUSTER_ALIAS_OPTION,
  PUSHED_IMAGE_OPTION,
  INPUTS_ANSWER,
  SAME_IMAGES_OPTION,
} from '../../../../src/api/engine/pushed-image-json.ts'
import type { BuilderParts } from '../../../engine/builder-parts.ts'
import type { ImageStore } from '../../../engine/image/image-store.ts'
import { parsePlatform, type Platform } from '../../../engine/image/platform.ts'
import { notForDeployers } from '../../deployer-refusal.ts'
import type { ExportAnswer } from '../../export/export-deps.ts'
import { keyOf } from '../../solver/tree.ts'
import type { StackBaseImages } from '../confined/stack-bases.ts'
import type { FrontendOptions } from '../frontend/frontend-request.ts'
import type { BuildClient } from '../session/client-session.ts'
import type { ClientBuild } from './client-builds.ts'

/**
 * Fetches a pushed image.
 * @param wanted.stack set for a deployer's build, which may not use other stacks' images
 * @returns the image's id; undefined if no image was pushed under that name
 */
export type FindPushedImage = (
  wanted: { readonly name: string; readonly platform: Platform; readonly stack?: string | undefined },
  signal: AbortSignal,
) => Promise<string | undefined>

/** The restrictions on a deployer's connection, and the source of its base images. */
export interface Confined extends Confinement {
  readonly bases: StackBaseImages
}

/**
 * Options that do not affect the result, and so are left out of the digest of the build's inputs. Proxy settings are
 * left out because they vary with the client's machine. Of Shoal's options only the image's name counts, which
 * finishForCluster() adds.
 */
const NON_INPUT_OPTIONS =
  /^(no-cache$|image-resolve-mode$|shoal\.|cache-|attest:|build-arg:(https?|ftp|no|all)_proxy$)/i
/** Images beyond this number get no digest, so the client builds them again. */
const SAME_IMAGES_MAX = 16
const IMAGE_ID = /^(sha256:)?[0-9a-f]{64}$/

interface ClusterDeps {
  readonly build: ClientBuild
  readonly client: BuildClient
  readonly engine: Pick<BuilderParts, 'store' | 'registry'>
  readonly architecture: string
  readonly findPushedImage?: FindPushedImage | undefined
  readonly confined?: Confined | undefined
}

/**
 * Extra request fields for a build for the cluster, whose result the managers store: FROM can use pushed images, and
 * the inputs are recorded. Empty for other builds. `text` is the Dockerfile.
 */
export function clusterRequest(
  { options, text }: { readonly options: FrontendOptions; readonly text: string },
  deps: ClusterDeps,
  signal: AbortSignal,
): Pick<BuildRequest, 'findImage' | 'noteInput' | 'confinement'> {
  const { build, architecture, confined } = deps
  if (options[PUSHED_IMAGE_OPTION] === undefined && confined === undefined) return {}
  const noteInput = (facts: readonly unknown[]): void => void build.inputs.push(keyOf(...facts))
  noteInput([text])
  for (const option of Object.entries(options)) if (!NON_INPUT_OPTIONS.test(option[0])) noteInput(option)
  const hostPlatform = { os: 'linux', architecture }
  return {
    noteInput,
    findImage: (name, platform) =>
      findBase(
        { name, platform: platform === '' ? hostPlatform : parsePlatform(platform, hostPlatform), options },
        deps,
        signal,
      ),
    ...(confined === undefined ? {} : { confinement: confined }),
  }
}

/** Resolves a base image. Undefined falls back to the host's images, so it is never returned for a deployer. */
async function findBase(
  {
    name: given,
    platform,
    options,
  }: { readonly name: string; readonly platform: Platform; readonly options: FrontendOptions },
  deps: ClusterDeps,
  signal: AbortSignal,
): Promise<string | undefined> {
  const { confined, findPushedImage } = deps
  if (IMAGE_ID.test(given)) {
    if (confined === undefined) return undefined
    throw notForDeployers('the id of an image', 'name one of a registry, of this stack, or of "shoal machine push"')
  }
  const name = withTag(options[`${CLUSTER_ALIAS_OPTION}${nameKey(given)}`] || given)
  // Skip the pushed image that has this build's own name. Otherwise, with `image: nginx` and `FROM nginx`, each build
  // would start from the previous one's result.
  const isResult = nameKey(name) === nameKey(options[PUSHED_IMAGE_OPTION] ?? '')
  const pushed = isResult ? undefined : await findPushedImage?.({ name, platform, stack: confined?.stack }, signal)
  if (pushed !== undefined || confined === undefined) return pushed
  const pulls = options['image-resolve-mode'] === 'pull'
  return confined.bases.find({ stack: confined.stack, name, platform, pulls }, deps, signal)
}

/**
 * Finishes a build whose result the managers store: marks its untagged local images as cache, and returns the digest of
 * its inputs for the Solve response. Does nothing for other builds.
 */
export async function finishForCluster(build: ClientBuild, store: ImageStore): Promise<ExportAnswer> {
  const { [PUSHED_IMAGE_OPTION]: image, [SAME_IMAGES_OPTION]: same } = build.options
  if (image === undefined) return {}
  for (const id of build.kept) if (store.namesOf(id).length === 0) await store.marks.set(id, 'cache')
  const inputsOf = (name: string): string => keyOf(...[...build.inputs, keyOf(PUSHED_IMAGE_OPTION, name)].sort())
  const others = (same?.split(',', SAME_IMAGES_MAX) ?? []).map(
    name => [`${INPUTS_ANSWER}:${name}`, inputsOf(name)] as const,
  )
  return { [INPUTS_ANSWER]: inputsOf(image), ...Object.fromEntries(others) }
}

function nameKey(name: string): string {
  return referenceKey(parseReference(name))
}
