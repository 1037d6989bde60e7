import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { eventually } from '../../../../support/until.ts'
import { words, type ApiStep, type Difference, type Scenario, type Step } from '../cases/case.ts'
import { ABSENT_FIELDS, REWORDED } from '../cases/differences.ts'
import type { Answer, Command, Place, Respondent } from './daemon.ts'

const SETTLE_MS = 5_000
const SETTLE_POLL_MS = 500

type Pair = readonly [theirs: Answer, ours: Answer]

export interface Daemons {
  readonly theirs: Respondent
  readonly ours: Respondent
}
/** What one step said on both daemons. */
export interface Compared {
  readonly scenario: string
  readonly line: string
  readonly step: Step | ApiStep
  readonly theirs?: Answer
  readonly ours: Answer
}

/** Runs the steps in order, each on both daemons at once, and removes what the scenario made. */
export async function runScenario(
  scenario: Scenario,
  daemons: Daemons,
  client: Omit<Place, 'folder'>,
): Promise<readonly Compared[]> {
  const folder = mkdtempSync(join(tmpdir(), 'differential-'))
  const place = (name: 'theirs' | 'ours'): Place => ({
    ...client,
    folder: join(folder, name),
  })
  try {
    writeFiles(scenario, [place('theirs').folder, place('ours').folder])
    const results: Compared[] = []
    for (const each of scenario.steps) {
      const step = typeof each === 'string' ? { line: each } : each
      const ask = (name: 'theirs' | 'ours', asked = step): Promise<Answer> =>
        daemons[name].ask(commandOf(asked, place(name)), place(name))
      const askBoth = (asked: typeof step): Promise<Pair> => Promise.all([ask('theirs', asked), ask('ours', asked)])
      const [theirs, ours] = scenario.onlyShoal === true ? [undefined, await ask('ours')] : await settled(step, askBoth)
      const line = 'api' in step ? step.api : step.line
      results.push({
        scenario: scenario.name,
        line,
        step,
        ours,
        ...(theirs === undefined ? {} : { theirs: reworded(theirs) }),
      })
    }
    return results
  } finally {
    await Promise.all([daemons.theirs.clean(client.prefix), daemons.ours.clean(client.prefix)])
    rmSync(folder, { recursive: true, force: true })
  }
}

/** What a step waits for may come in a passing state, in which the two daemons need not be at the same point. */
async function settled(step: Step | ApiStep, askBoth: (step: Step | ApiStep) => Promise<Pair>): Promise<Pair> {
  const first = await askBoth(step)
  const { until, ...once } = step
  const isSame = ([theirs, ours]: Pair): boolean => reworded(theirs).stdout === ours.stdout
  if (until === undefined || isSame(first)) return first
  const again = async (): Promise<Pair | undefined> => {
    const pair = await askBoth(once)
    return isSame(pair) && until.test(pair[1].stdout) ? pair : undefined
  }
  return eventually('both answer alike', SETTLE_MS, again, SETTLE_POLL_MS).catch(() => first)
}

function commandOf(step: Step | ApiStep, place: Place): Command | ApiStep {
  return 'api' in step
    ? step
    : {
        ...step,
        args: words(
          step.line.replaceAll('~dir', place.folder).replaceAll('~disk', disk()).replaceAll('~', place.prefix),
        ),
      }
}

/** Any disk of this machine. */
function disk(): string {
  return `/dev/${readdirSync('/sys/block').find(name => existsSync(`/dev/${name}`)) ?? 'sda'}`
}

function writeFiles(scenario: Scenario, folders: readonly string[]): void {
  for (const folder of folders) {
    mkdirSync(folder, { recursive: true })
    for (const [name, content] of Object.entries(scenario.files ?? {})) {
      const path = join(folder, name)
      mkdirSync(name.endsWith('/') ? path : dirname(path), { recursive: true })
      if (!name.endsWith('/')) writeFileSync(path, content)
    }
  }
}

/** dockerd's answer in Shoal's words. */
export function reworded({ status, stdout, stderr }: Answer): Answer {
  const reword = (text: string): string =>
    REWORDED.reduce((before, { theirs, ours }) => before.replace(new RegExp(theirs, `${theirs.flags}g`), ours), text)
  return { status, stdout: reword(stdout), stderr: reword(stderr) }
}

/** Why the answers to a step are not as they should be; undefined when they are. */
export function fault(compared: Compared, difference: Difference | undefined): string | undefined {
  const { step, theirs, ours } = compared
  if ('line' in step && step.quiet === true)
    return (theirs?.status ?? 0) === 0 && ours.status === 0 ? undefined : report(compared, 'must succeed')
  const unexpected = theirs === undefined || step.says !== undefined ? expected(compared) : undefined
  if (theirs === undefined || unexpected !== undefined) return unexpected
  const same =
    theirs.status === ours.status &&
    theirs.stderr === ours.stderr &&
    (isShape(step, ours) ? missing(theirs, ours).length === 0 : theirs.stdout === ours.stdout)
  if (difference === undefined) return same ? undefined : report(compared, 'differs')
  if (!same && difference.ours !== undefined && !difference.ours.test(`${ours.stdout}\n${ours.stderr}`))
    return report(compared, `differs otherwise than listed (${difference.reason})`)
  return undefined
}

function isShape(step: Step | ApiStep, ours: Answer): boolean {
  return 'api' in step && step.compare === undefined && ours.status < 300
}

/** The fields that Shoal's answer lacks. It may have more: clients ignore what they do not know. */
function missing(theirs: Answer, ours: Answer): readonly string[] {
  const has = new Set(ours.stdout.split('\n'))
  // What is null may as well be empty, or not be there.
  return theirs.stdout
    .split('\n')
    .filter(
      field =>
        field !== '' &&
        !has.has(field) &&
        !field.endsWith(': null') &&
        !ABSENT_FIELDS.some(absent => absent.test(field)),
    )
}

function expected(compared: Compared): string | undefined {
  const { step, ours } = compared
  const { says, exits } = 'line' in step ? step : { says: step.says, exits: step.status ?? 200 }
  if (ours.status !== (exits ?? 0)) return report(compared, `exits with ${exits ?? 0}`)
  return says === undefined || says.test(`${ours.stdout}\n${ours.stderr}`)
    ? undefined
    : report(compared, `says ${says}`)
}

function report({ line, step, theirs, ours }: Compared, what: string): string {
  if (theirs !== undefined && isShape(step, ours) && theirs.status === ours.status)
    return `${what}: ${line}\n  shoal lacks\n    ${missing(theirs, ours).join('\n    ')}`
  return `${what}: ${line}\n${theirs === undefined ? '' : `${show('dockerd', theirs)}\n`}${show('shoal', ours)}`
}

function show(name: string, { status, stdout, stderr }: Answer): string {
  return `  ${name}: ${status}\n${[
    ...stdout.split('\n'),
    ...stderr.split('\n').map(line => (line === '' ? '' : `! ${line}`)),
  ]
    .filter(line => line !== '')
    .map(line => `    ${line}`)
    .join('\n')}`
}
