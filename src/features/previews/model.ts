/** Shoal extension: body of POST /shoal/previews. */
export interface PreviewRequest {
  /** The name of the production stack that the preview copies. */
  readonly Of: string
  /** The preview's name: any text, such as a branch name. */
  readonly Name: string
  /** Seconds from now until the preview is removed. */
  readonly Lifetime: number
}

/** Response of POST /shoal/previews, and row of GET /shoal/previews. */
export interface PreviewJson {
  /** The value for the label `shoal.preview` on the preview's services. Empty in a dry run for a new preview. */
  readonly ID: string
  readonly Stack: string
  readonly Of: string
  readonly Name: string
  readonly ExpiresAt: string
}

declare module '../../api/engine/answers.ts' {
  interface Answers {
    'GET /shoal/previews': readonly PreviewJson[]
    'POST /shoal/previews': PreviewJson
    'POST /shoal/previews/plan': PreviewJson
  }
}
