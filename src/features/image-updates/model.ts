/** Shoal extension: a row of GET /shoal/image-updates. */
export interface ImageUpdateStatusJson {
  readonly ServiceID: string
  readonly Service: string
  /** The value of the label `shoal.update`. */
  readonly Policy: string
  readonly Image: string
  /** Newer images, the newest first. */
  readonly Offered: readonly { readonly Image: string; readonly SeenAt: string }[]
  /** Images that were rolled back or replaced by hand, and are not deployed again. */
  readonly Skipped: readonly string[]
  /** Time of the last registry check; absent if the current leader has not checked yet. */
  readonly CheckedAt?: string
  /** When the next update is due. Absent without a newer image, for notify-only services, and during an update. */
  readonly DueAt?: string
  /** Why a newer image is not deployed yet, such as `the minimum age`. */
  readonly WaitsFor?: string
  /** Higher tags that are ignored, since their images were built over a year before the running image. */
  readonly Outdated?: readonly string[]
  readonly Problem?: string
}

declare module '../../api/engine/answers.ts' {
  interface Answers {
    'GET /shoal/image-updates': readonly ImageUpdateStatusJson[]
  }
}
