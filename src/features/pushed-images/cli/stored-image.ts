import type { Answer, Path } from '../../../api/engine/answers.ts'
import { withTag } from '../../../api/engine/image-reference.ts'
import type { StoredImageJson } from '../../../api/engine/pushed-image-json.ts'
import { versionNeeded } from '../../../api/swarm/capability.ts'
import { hasCode, messageOf, ShoalError } from '../../../base/errors.ts'
import { printError, type CliContext } from '../../../cli/cli-context.ts'
import { hasRemoteCode, isUnknownRoute } from '../../../client/api-client.ts'

/** An image that the cluster's nodes can fetch. */
export interface StoredImage {
  /** The pinned reference, such as "shop_web:latest@sha256:…". */
  readonly reference: string
  /** The image's platforms, which constrain where its service is scheduled. */
  readonly platforms: StoredImageJson['Platforms']
  /** The ports of the image's EXPOSE instructions, such as "8000/tcp". */
  readonly ports: readonly string[]
}

/** Whether an image name starts with a registry host. "team/app" does not. */
export function hasRegistryHost(image: string): boolean {
  return /^([^/]*[.:][^/]*|localhost)\//.test(image)
}

/** Converts the manager's response to a StoredImage, and prints its warnings. */
export function toStoredImageAndWarn(context: CliContext, name: string, answer: StoredImageJson): StoredImage {
  for (const warning of answer.Warnings) printError(context, `WARNING: ${name}: ${warning}`)
  return { reference: `${withTag(name)}@${answer.Digest}`, platforms: answer.Platforms, ports: answer.Ports }
}

/** Calls a pushed image endpoint. @throws ShoalError `managers-outdated` if a manager is too old to support it */
export async function callImageApi<M extends string, P extends string>(
  { api, signal }: CliContext,
  method: M,
  path: Path<M, P>,
  body?: object,
): Promise<Answer<M, P>> {
  try {
    return await api().json<M, P>(method, path, { body, signal, isUnversioned: true })
  } catch (cause) {
    if (!hasCode(cause, 'api-error')) throw cause
    const [need, remoteMessage] = [versionNeeded('cluster-builds'), messageOf(cause)]
    const isUnknown = isUnknownRoute(cause)
    if (!isUnknown && !hasRemoteCode(cause, 'managers-outdated')) throw cause
    const message = isUnknown
      ? `builds in the cluster and mounted folders need ${need}; upgrade the managers`
      : remoteMessage
    throw new ShoalError('failed-precondition', 'managers-outdated', message, { cause })
  }
}
