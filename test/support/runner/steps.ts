/** What the steps of a plan consist of. */
import { SEED_RANGE } from './ci.ts'
import { longTestOf } from './long-tests.ts'
import type { Plan, Step } from './plans.ts'
import type { Suite } from './run-suite.ts'
import { withAllRounds, type SuiteName } from './suites.ts'
import type { Piece } from './test-record.ts'

/** A command that ends with status 0 when all is well. */
export interface Check extends Piece {
  readonly command: readonly string[]
}

type Suites = Readonly<Record<SuiteName, Suite>>

const checkOf = (name: string, seconds: number, command: string, file = ''): Check => ({
  name,
  file,
  seconds,
  command: command.split(' '),
})

const seedsCheck = (options: string, seconds: number): Check =>
  checkOf(
    `the simulated world keeps all guarantees (npm run sim:world -- ${options})`,
    seconds,
    `node dist/test/simulation/world/main.js ${options}`,
  )

const CHECKS: Readonly<Partial<Record<Step, readonly Check[]>>> = {
  checks: [
    checkOf('generated code is what proto/ says', 5, 'node proto/generate.mjs --check'),
    checkOf('house rules (layers, cycles, ambient effects)', 5, 'node dist/test/rules/main.js'),
    checkOf('mistakes that the linter knows (npm run lint)', 60, 'npm run --silent lint'),
    checkOf('shell and Lua (npm run lint:scripts)', 20, 'npm run --silent lint:scripts'),
    checkOf('layout (npm run format)', 5, 'npm run --silent format:check'),
  ],
  'few-seeds': [seedsCheck('--from 21 --seeds 4 --workers 1', 15)],
  'seed-range': [seedsCheck(SEED_RANGE.join(' '), 500)],
  'switched-off': [
    checkOf(
      'tests notice a missing capability (npm run suite -- switched-off)',
      1200,
      'node dist/test/hosts/long/compatibility/switched-off/main.js',
      'test/hosts/long/compatibility/switched-off/main.ts',
    ),
  ],
}

export const checksOf = (step: Step): readonly Check[] => CHECKS[step] ?? []

/** The test files of a step, unless they depend on the landing. */
export function suiteOf(step: Step, suites: Suites): Suite | undefined {
  if (step === 'all-rounds') return withAllRounds(suites.unit)
  if (step === 'all-long')
    return { ...suites.long, files: [suites.long, suites.upgrade, suites.machines].flatMap(({ files }) => files) }
  return Object.hasOwn(suites, step) ? suites[step as SuiteName] : undefined
}

/** Only long tests have a time of their own. */
export function pieceOf({ variant, onHosts, lowPriority }: Suite, file: string): Piece {
  const seconds = longTestOf(file)?.seconds ?? (onHosts || lowPriority ? 30 : 1)
  return { name: variant === undefined ? file : `${file} (${variant})`, file, seconds }
}

export function piecesOf({ steps }: Plan, suites: Suites): readonly Piece[] {
  return steps.flat().flatMap<Piece>(step => {
    const suite = suiteOf(step, suites)
    return suite === undefined ? checksOf(step) : suite.files.map(file => pieceOf(suite, file))
  })
}
