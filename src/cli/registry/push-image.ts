import { withTag } from '../../api/engine/image-reference.ts'
import type { CliContext } from '../cli-context.ts'
import { printProgress } from '../output/progress-lines.ts'
import { encodeCredentials } from './credential-store.ts'
import { storedCredentials } from './pull-image.ts'

/** Pushes an image that was just built, with the stored credentials of its registry. @throws ShoalError `api-error` */
export async function pushImage(
  context: CliContext,
  image: string,
  options: { readonly isQuiet?: boolean } = {},
): Promise<void> {
  const full = withTag(image)
  const at = full.lastIndexOf(':')
  const stream = await context.api().stream('POST', `/images/${full.slice(0, at)}/push`, {
    query: { tag: full.slice(at + 1) },
    headers: { 'x-registry-auth': encodeCredentials(await storedCredentials(context, image)) },
    signal: context.signal,
  })
  await printProgress(context, stream, options)
}
