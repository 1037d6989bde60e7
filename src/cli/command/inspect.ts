import { messageOf, ShoalError } from '../../base/errors.ts'
import { print, type CliContext } from '../cli-context.ts'
import { renderObjects } from '../output/format.ts'
import { text, toggle } from './flag.ts'
import { forEach } from './for-each.ts'
import { badUsage } from './parse.ts'

/** Flags of `inspect` commands that also print a readable summary. */
export const PRETTY_INSPECT_FLAGS = {
  format: text('Output format: json or a Go template', { short: 'f' }),
  pretty: toggle('Print a readable summary instead of JSON'),
}

/**
 * Prints the objects with these names: in JSON, with a template, or as a readable summary.
 * @throws ShoalError `some-failed` for missing objects
 */
export async function inspectPretty<T>(
  context: CliContext,
  names: readonly string[],
  flags: { readonly format: string | undefined; readonly pretty: boolean },
  act: { readonly get: (name: string) => Promise<T>; readonly describe: (object: T) => Promise<string> | string },
): Promise<void> {
  if (flags.pretty && flags.format !== undefined) throw badUsage('--pretty cannot be combined with --format')
  const found = await Promise.allSettled(names.map(act.get))
  const objects = found.flatMap(result => (result.status === 'fulfilled' ? [result.value] : []))
  const missing = found.flatMap(result => (result.status === 'rejected' ? [messageOf(result.reason)] : []))
  if (!flags.pretty) print(context, renderObjects(objects, flags.format))
  else for (const object of objects) print(context, await act.describe(object))
  context.signal.throwIfAborted()
  if (missing.length > 0) throw new ShoalError('not-found', 'some-failed', missing.join('\n'))
}

/**
 * Prints the objects with these names: a list in JSON, or each with a template.
 * @throws ShoalError `some-failed` for missing objects, `bad-format`
 */
export async function inspectEach(
  context: CliContext,
  names: readonly string[],
  format: string | undefined,
  get: (name: string) => Promise<unknown>,
): Promise<void> {
  const found: unknown[] = []
  const all = forEach(context, names, async name => {
    found.push(await get(name))
    return undefined
  })
  await all.finally(() => {
    if (!context.signal.aborted) print(context, renderObjects(found, format))
  })
}
