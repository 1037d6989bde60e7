/** Shoal extension: a row of GET /shoal/image-updates. */
export interface ImageUpdateJson {
  readonly ServiceID: string
  readonly Service: string
  /** The value of the label `shoal.update`. */
  readonly Policy: string
  readonly Image: string
  /** Newer images, the newest first. */
  readonly Offered: readonly { readonly Image: string; readonly SeenAt: string }[]
  /** Images that the service was rolled back from, or taken away from by hand. */
  readonly Skipped: readonly string[]
  /** Absent: not yet under this leader. */
  readonly CheckedAt?: string
  /** When an offered image will be deployed. Absent: none is offered, only a message is wanted, or an update runs. */
  readonly DueAt?: string
  /** Why an offered image is not deployed yet, such as `the minimum age`. */
  readonly WaitsFor?: string
  /** Higher tags that are passed over, since their images were built over a year before the running one. */
  readonly Outdated?: readonly string[]
  readonly Problem?: string
}
