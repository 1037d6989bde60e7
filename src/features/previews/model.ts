/** Shoal extension: body of POST /shoal/previews. */
export interface PreviewRequest {
  /** The stack that it is a preview of. */
  readonly Of: string
  /** Any text, such as the name of a branch. */
  readonly Name: string
  /** Seconds from now until it is removed. */
  readonly Lifetime: number
}

/** Response of POST /shoal/previews, and row of GET /shoal/previews. */
export interface PreviewJson {
  /** The value of the label `shoal.preview`, which its services need. Empty in the plan of a new one. */
  readonly ID: string
  readonly Stack: string
  readonly Of: string
  readonly Name: string
  readonly ExpiresAt: string
}
