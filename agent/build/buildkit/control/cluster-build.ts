import type { BuildRequest } from '../../../../src/api/engine/build-request.ts'
import { parseReference, referenceKey } from '../../../../src/api/engine/image-reference.ts'
import { CLUSTER_IMAGE_OPTION, INPUTS_ANSWER } from '../../../../src/api/engine/pushed-image-json.ts'
import type { ImageStore } from '../../../engine/image/image-store.ts'
import { parsePlatform, type Platform } from '../../../engine/image/platform.ts'
import type { ExportAnswer } from '../../export/export-parts.ts'
import { keyOf } from '../../solver/tree.ts'
import type { FrontendOptions } from '../frontend/frontend-request.ts'
import type { ClientBuild } from './client-builds.ts'

/** Fetches a pushed image. @returns its id; undefined if no image was pushed under that name */
export type FindClusterImage = (name: string, platform: Platform, signal: AbortSignal) => Promise<string | undefined>

/** Options that say how a result is reached, not what it is. Proxies are those of the client's computer. */
const NO_INPUT = /^(no-cache$|image-resolve-mode$|cache-|attest:|build-arg:(https?|ftp|no|all)_proxy$)/i
const IMAGE_ID = /^(sha256:)?[0-9a-f]{64}$/

interface ClusterParts {
  readonly build: ClientBuild
  readonly architecture: string
  readonly findClusterImage?: FindClusterImage | undefined
}

/** What a build for the cluster does besides: it finds pushed images, and notes its inputs. Empty for other builds. */
export function clusterRequest(
  { options, text }: { readonly options: FrontendOptions; readonly text: string },
  { build, architecture, findClusterImage }: ClusterParts,
  signal: AbortSignal,
): Pick<BuildRequest, 'findImage' | 'noteInput'> {
  const result = options[CLUSTER_IMAGE_OPTION]
  if (result === undefined) return {}
  const noteInput = (facts: readonly unknown[]): void => void build.inputs.push(keyOf(...facts))
  noteInput([text])
  for (const option of Object.entries(options)) if (!NO_INPUT.test(option[0])) noteInput(option)
  const own = { os: 'linux', architecture }
  return {
    noteInput,
    findImage: async (name, platform) =>
      // With `image: nginx` and `FROM nginx`, each build would start from the one before it.
      IMAGE_ID.test(name) || nameKey(name) === nameKey(result)
        ? undefined
        : findClusterImage?.(name, platform === '' ? own : parsePlatform(platform, own), signal),
  }
}

/** The managers keep the result of a build for the cluster, so without a tag it is only cache here. */
export async function finishForCluster(build: ClientBuild, store: ImageStore): Promise<ExportAnswer> {
  if (build.options[CLUSTER_IMAGE_OPTION] === undefined) return {}
  for (const id of build.kept) if (store.namesOf(id).length === 0) await store.marks.set(id, 'cache')
  return { [INPUTS_ANSWER]: keyOf(...build.inputs.toSorted()) }
}

function nameKey(name: string): string {
  return referenceKey(parseReference(name))
}
