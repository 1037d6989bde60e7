/** Unit test files share processes, because loading the code under test takes longer than most of their tests. */
import { readFileSync } from 'node:fs'
import type { FileRun, TestResult } from './test-result.ts'

/** The name of the test that batch-main.ts puts before those of each file. */
export const FILE_MARK = 'the next file starts'
const BATCH_FILES_MAX = 100
/** Hooks that would run for the tests of other files too, and code that changes or measures the whole process. */
const NEEDS_OWN_PROCESS = [
  /^(describe|before|beforeEach|afterEach)\(/m,
  /[^.]\bmock\.\w+[.(]|process\.(env\S* =|chdir|umask|on)|node:v8|\/proc\/self/,
]

/** Neighbours stay together, since they load the same code. Single files come last, and fill the gaps at the end. */
export function formBatches(
  files: readonly string[],
  read = (file: string): string => readFileSync(file, 'utf8'),
): readonly (readonly string[])[] {
  const single = files.filter(file => NEEDS_OWN_PROCESS.some(sign => sign.test(read(file))))
  const sharing = files.filter(file => !single.includes(file))
  const batches: string[][] = []
  while (sharing.length > 0) batches.push(sharing.splice(0, BATCH_FILES_MAX))
  return [...batches, ...single.map(file => [file])]
}

/** How many files of a batch have ended, by its results so far. */
export const countEnded = (results: string): number => Math.max(0, results.split(FILE_MARK).length - 2)

/** Divides the run of a batch among its files. A file that the process never reached has no results, and so fails. */
export function splitBatch(files: readonly string[], run: FileRun): readonly FileRun[] {
  const sections: TestResult[][] = []
  for (const line of run.results.split('\n').filter(Boolean)) {
    const result = JSON.parse(line) as TestResult
    if (result.test === FILE_MARK) sections.push([])
    else sections.at(-1)?.push(result)
  }
  const isExplained = sections.flat().some(({ kind }) => kind === 'failed')
  const fault = run.fault === undefined || isExplained ? undefined : `${run.fault}, in the process of ${files[0]}`
  return files.map((file, at) => ({
    file,
    seconds: (sections[at] ?? []).reduce((sum, { seconds = 0 }) => sum + seconds, 0),
    fault: at >= sections.length - 1 ? fault : undefined,
    results: (sections[at] ?? []).map(result => JSON.stringify(result)).join('\n'),
    output: run.output,
  }))
}
