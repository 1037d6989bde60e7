import { withTag } from '../../../api/engine/image-reference.ts'
import type { StoredImageJson } from '../../../api/engine/pushed-image-json.ts'
import { printError, type CliContext } from '../../../cli/cli-context.ts'

/** An image that the cluster's nodes can fetch. */
export interface StoredImage {
  /** "shop_web:latest@sha256:…" */
  readonly reference: string
  /** For the placement of its service. */
  readonly platforms: StoredImageJson['Platforms']
  /** Those of EXPOSE: "8000/tcp". */
  readonly ports: readonly string[]
}

/** Whether a name says which registry it is for. "team/app" does not. */
export function hasHost(image: string): boolean {
  return /^([^/]*[.:][^/]*|localhost)\//.test(image)
}

/** Prints the warnings of a manager's answer. */
export function storedImage(context: CliContext, name: string, answer: StoredImageJson): StoredImage {
  for (const warning of answer.Warnings) printError(context, `WARNING: ${name}: ${warning}`)
  return { reference: `${withTag(name)}@${answer.Digest}`, platforms: answer.Platforms, ports: answer.Ports }
}
