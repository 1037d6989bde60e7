/** Builds and runs the fuzz targets: one for each parser in C that reads what users or containers wrote. */
import { execFile } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { chunkSeeds, logSeeds, tarSeeds } from './seeds.ts'

const SOURCES = join(import.meta.dirname, '../../../../../../test/hosts/long/hardening/c-fuzz')
const TAR_FLAGS = ['-max_len=8192', `-dict=${join(SOURCES, 'tar.dict')}`]

export const TARGETS = {
  tar: { seeds: tarSeeds, flags: TAR_FLAGS },
  chunks: { seeds: chunkSeeds, flags: ['-max_len=1024'] },
  log: { seeds: logSeeds, flags: ['-max_len=20000'] },
  unpack: { seeds: tarSeeds, flags: TAR_FLAGS },
} as const
export type Target = keyof typeof TARGETS

export interface Figures {
  readonly executions: number
  /** Edges of the control flow that inputs reached, and all that the program has. */
  readonly edges: number
  readonly allEdges: number
  /** Those that the first inputs reached. */
  readonly firstEdges: number
}

/**
 * @param folder gets the program, its corpus, and the input of a failure
 * @throws with libFuzzer's report when an input fails
 */
export async function fuzz(target: Target, folder: string, limits: readonly string[]): Promise<Figures> {
  const run = promisify(execFile)
  const { seeds, flags } = TARGETS[target]
  const [program, corpus] = [join(folder, target), join(folder, `${target}-corpus`)]
  mkdirSync(corpus, { recursive: true })
  for (const [at, seed] of seeds().entries()) writeFileSync(join(corpus, `seed-${at}`), seed)
  await run('make', ['-s', '-C', SOURCES, program])
  const argv = [...flags, ...limits, `-artifact_prefix=${program}-`, corpus]
  const { stderr } = await run(program, argv, { cwd: folder, maxBuffer: 1 << 28 })
  const figure = (pattern: RegExp): number => Number(pattern.exec(stderr)?.[1])
  return {
    executions: figure(/^#(\d+)\s+DONE/m),
    edges: figure(/DONE\s+cov: (\d+)/),
    allEdges: figure(/\((\d+) inline 8-bit counters\)/),
    firstEdges: figure(/INITED cov: (\d+)/),
  }
}
