import { readFileSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { FEW_ROUNDS } from '../rounds.ts'
import type { Suite } from './run-suite.ts'

export type SuiteName = 'unit' | 'tour' | 'contracts' | 'simulation' | 'end-to-end' | 'long' | 'machines' | 'upgrade'

export const TOUR = 'test/hosts/tour.test.ts'
/** Unit tests that check their results with programs that `npm start` does not install. */
const NEED_TEST_TOOLS = [
  'agent/engine/runtime/app-armor.test.ts',
  'agent/network/dns/challenge-server.test.ts',
  'src/cli/describe/describe.test.ts',
  'src/features/volumes/node/transfer/tree-puller.test.ts',
]
const SIMULATION = /^test\/simulation\/(cluster|core|cycles|slots|world)\//
/** Repeatable, so that a red run is about the change. */
const FUZZ_SEED = '6'
const PROCESSES_MAX = 8
/** Node.js 20 would parse these certificates at each start, for tests that never leave the machine. */
const NO_CERTIFICATES = { NODE_EXTRA_CA_CERTS: '' }
const SYSTEM_CERTIFICATES = '/etc/ssl/certs/ca-certificates.crt'
/** Of the Node.js programs on hosts only npm leaves the machine, and its own setting can name the system's roots. */
const CERTIFICATES_FOR_NPM =
  process.env['NODE_EXTRA_CA_CERTS'] === SYSTEM_CERTIFICATES
    ? { ...NO_CERTIFICATES, npm_config_cafile: SYSTEM_CERTIFICATES }
    : {}

/** Sorts test files into suites. */
export function suitesOf(files: readonly string[], fuzzSeed = FUZZ_SEED): Readonly<Record<SuiteName, Suite>> {
  const below = (folder: string): readonly string[] => files.filter(file => file.startsWith(`test/hosts/${folder}/`))
  const long = {
    concurrency: availableParallelism() + 2,
    onHosts: true,
    sideBySide: true,
    env: { ...CERTIFICATES_FOR_NPM, FUZZ_SEED: fuzzSeed },
  }
  const units = files.filter(file => !file.startsWith('test/hosts/') && !SIMULATION.test(file))
  const isQuick = (file: string): boolean => !file.startsWith('test/') && !NEED_TEST_TOOLS.includes(file)
  return {
    unit: {
      name: 'unit tests',
      files: units.filter(isQuick),
      // More than there are cores, because some tests wait for timers.
      concurrency: Math.min(availableParallelism() + 2, PROCESSES_MAX),
      sharesProcesses: true,
      env: { ...NO_CERTIFICATES, [FEW_ROUNDS]: '1' },
    },
    tour: {
      name: 'tour with real containers',
      files: files.filter(file => file === TOUR),
      concurrency: 1,
      onHosts: true,
      env: NO_CERTIFICATES,
    },
    contracts: {
      name: 'contracts, rules and crash tests',
      files: units.filter(file => !isQuick(file)),
      concurrency: 2,
      env: NO_CERTIFICATES,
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
      env: CERTIFICATES_FOR_NPM,
    },
    long: { ...long, name: 'long', files: below('long') },
    machines: { ...long, name: 'whole machines', files: below('machines') },
    upgrade: { ...long, name: 'upgrade', files: below('upgrade') },
  }
}

/** The unit tests that played only some of their rounds, now with all of them. */
export function withAllRounds(unit: Suite): Suite {
  const files = unit.files.filter(file => readFileSync(file, 'utf8').includes('/support/rounds.ts'))
  return { name: 'property tests with all rounds', variant: 'all rounds', files, concurrency: 2, env: NO_CERTIFICATES }
}

/** A suite with the files whose names have one of the words in them. */
export function narrow(suite: Suite, words: readonly string[]): Suite {
  return words.length === 0
    ? suite
    : { ...suite, files: suite.files.filter(file => words.some(word => file.includes(word))) }
}
