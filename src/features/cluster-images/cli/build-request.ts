import { BUILD_FLAGS, type BuildFlags } from '../../../cli/build/build-flags.ts'
import type { BuildOrder } from '../../../cli/build/build-with-solver.ts'
import type { StackBuild } from '../../../cli/stack/convert-builds.ts'

const INITIAL = Object.fromEntries(
  Object.entries(BUILD_FLAGS).map(([name, flag]) => [name, flag.initial]),
) as unknown as BuildFlags

/** A service's build as `shoal build` would be given it. */
export function orderOf({ context, flags, dockerfile }: StackBuild, changes: Partial<BuildFlags> = {}): BuildOrder {
  return { path: context, flags: { ...INITIAL, ...flags, ...changes }, stdin: textOf(dockerfile ?? '') }
}

export function isAttested({ provenance = 'false', sbom = 'false' }: Partial<BuildFlags>): boolean {
  return provenance !== 'false' || sbom !== 'false'
}

async function* textOf(text: string): AsyncIterable<Uint8Array> {
  yield Buffer.from(text)
}
