import type { Answer, Path } from '../../api/engine/answers.ts'
import type { PushedImageJson } from '../../api/engine/pushed-image-json.ts'
import type { Clock } from '../../base/clock.ts'
import { ShoalError } from '../../base/errors.ts'
import { type ApiClient, type ApiRequest, isUnknownRoute } from '../../client/api-client.ts'

const POLL_MS = 200
/** The timeout for replication to the other managers is this, plus the image's size at COPY_BYTES_PER_MS. */
const COPY_BASE_MS = 30_000
const COPY_BYTES_PER_MS = 5_000

/** A request for pushed images. @throws ShoalError `managers-outdated` if the daemon has no such route */
export async function requestImageApi<M extends string, P extends string>(
  target: ApiClient,
  method: M,
  path: Path<M, P>,
  request: ApiRequest,
): Promise<Answer<M, P>> {
  try {
    return await target.json<M, P>(method, path, { ...request, isUnversioned: true })
  } catch (cause) {
    if (!isUnknownRoute(cause)) throw cause
    const message = 'the target cannot store images: it runs dockerd or a version before Shoal 0.1.0; upgrade it'
    throw new ShoalError('failed-precondition', 'managers-outdated', message, { cause })
  }
}

export async function listImages(target: ApiClient, signal: AbortSignal): Promise<readonly PushedImageJson[]> {
  return requestImageApi(target, 'GET', '/swarm/images', { signal })
}

/** Waits, up to a time limit, until all managers that are up store the image. @returns the managers at that time */
export async function waitForCopies(
  digest: string,
  { target, clock, signal }: { readonly target: ApiClient; readonly clock: Clock; readonly signal: AbortSignal },
): Promise<PushedImageJson['Managers']> {
  for (const startMs = clock.monotonicMs(); ; await clock.sleep(POLL_MS, signal)) {
    const { Managers = [], Size = 0 } =
      (await listImages(target, signal)).findLast(each => each.Digest === digest) ?? {}
    const isLate = clock.monotonicMs() - startMs > COPY_BASE_MS + Size / COPY_BYTES_PER_MS
    if (isLate || Managers.every(({ Ready, Stored }) => Stored || !Ready)) return Managers
  }
}
