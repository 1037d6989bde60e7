import type { ErrorCode } from '../../../src/base/error-code.ts'
import { hasCode } from '../../../src/base/errors.ts'
import type { CommitRequest, CommittedContainer } from '../image/commit-image.ts'
import type { StoredImage } from '../image/image-store.ts'
import { mergeConfig } from './create/container-create.ts'
import type { ContainerFiles } from './container-files.ts'
import type { ContainerTable } from './record/container-table.ts'
import type { Lifecycle } from './run/lifecycle.ts'

export interface CommitParts {
  readonly table: ContainerTable
  readonly files: ContainerFiles
  readonly lifecycle: Lifecycle
}

/**
 * Runs `work` on a container's file system and configuration. Pauses a running container meanwhile if the request asks
 * for it.
 * @throws `no-such-container`
 */
export async function commitContainer(
  { table, files, lifecycle }: CommitParts,
  request: CommitRequest,
  work: (source: CommittedContainer) => Promise<StoredImage>,
  name: string | undefined,
): Promise<StoredImage> {
  const container = table.get(request.container)
  // A container that exits before the pause needs none: nothing writes to its files any more.
  const pauses =
    request.pause &&
    container.state.status === 'running' &&
    (await unlessEnded('not-running', () => lifecycle.pause(container, { isBrief: true })))
  try {
    const { imageId, diffIds, config } = container.record
    const image = await work({
      imageId,
      diffIds,
      config,
      layer: () => files.layer(container),
      // ONBUILD triggers belong to images; containers do not inherit them.
      merge: asked => ({ ...mergeConfig(asked, config), OnBuild: asked.OnBuild ?? null }),
    })
    lifecycle.publish(container, 'commit', {
      comment: request.comment ?? '',
      imageID: image.id,
      ...(name === undefined ? {} : { imageRef: name }),
    })
    return image
  } finally {
    if (pauses) await unlessEnded('not-paused', () => lifecycle.unpause(container))
  }
}

/** Returns false when the container ended first, which fails with `code`. */
async function unlessEnded(code: ErrorCode, work: () => Promise<void>): Promise<boolean> {
  try {
    await work()
    return true
  } catch (error) {
    if (hasCode(error, code)) return false
    throw error
  }
}
