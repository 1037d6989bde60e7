import type { FileResult } from './test-result.ts'

/** A file whose tests failed at first and passed when it was run once more, alone. */
export interface Flaky {
  readonly file: string
  readonly first: FileResult
}

/** Runs the failed files that are known to be flaky once more, one at a time. */
export async function retryKnownFlaky(
  results: readonly FileResult[],
  known: readonly string[],
  run: (file: string) => Promise<readonly FileResult[]>,
): Promise<{ readonly files: readonly FileResult[]; readonly flaky: readonly Flaky[] }> {
  const files = [...results]
  const flaky: Flaky[] = []
  for (const first of results.filter(({ file, failures }) => failures.length > 0 && known.includes(file))) {
    const [second = first] = await run(first.file)
    files[files.indexOf(first)] = second
    if (second.failures.length === 0) flaky.push({ file: first.file, first })
  }
  return { files, flaky }
}
