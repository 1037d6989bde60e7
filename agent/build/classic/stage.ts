import type { StageConfig } from '../../dockerfile/metadata.ts'

export interface Stage extends StageConfig {
  readonly name: string | undefined
  /** Image of the last step; '' before the first. */
  readonly imageId: string
  /** A step missed the cache of step images, so the following steps are not looked up there. */
  readonly isFresh: boolean
}
