import type { Suite } from './run-suite.ts'

export type SuiteName = 'unit' | 'simulation' | 'end-to-end' | 'long' | 'machines' | 'upgrade'

const SIMULATION = /^test\/simulation\/(cluster|core|cycles|world)\//
/** Repeatable, so that a red run is about the change. */
const FUZZ_SEED = '6'
/** Sorts test files into suites. */
export function suitesOf(files: readonly string[], fuzzSeed = FUZZ_SEED): Readonly<Record<SuiteName, Suite>> {
  const below = (folder: string): readonly string[] => files.filter(file => file.startsWith(`test/hosts/${folder}/`))
  const env = { FUZZ_SEED: fuzzSeed }
  return {
    unit: {
      name: 'unit tests',
      files: files.filter(file => !file.startsWith('test/hosts/') && !SIMULATION.test(file)),
      concurrency: 2,
    },
    // Simulated time does not pass while others work, so it gets what they leave of the processor.
    simulation: {
      name: 'simulation',
      files: files.filter(file => SIMULATION.test(file)),
      concurrency: 2,
      lowPriority: true,
    },
    // Each file has hosts of its own, and waits more than it works.
    'end-to-end': {
      name: 'end to end',
      files: below('end-to-end'),
      concurrency: 3,
      onHosts: true,
      // As packages ship them. Each daemon then starts with a quarter of the processor time.
      env: { SHOAL_BUNDLES: '1' },
    },
    long: {
      name: 'long',
      files: below('long'),
      concurrency: 1,
      onHosts: true,
      env,
    },
    machines: { name: 'whole machines', files: below('machines'), concurrency: 1, onHosts: true },
    upgrade: { name: 'upgrade', files: below('upgrade'), concurrency: 1, onHosts: true },
  }
}

/** A suite with the files whose names have one of the words in them. */
export function narrow(suite: Suite, words: readonly string[]): Suite {
  return words.length === 0
    ? suite
    : { ...suite, files: suite.files.filter(file => words.some(word => file.includes(word))) }
}
