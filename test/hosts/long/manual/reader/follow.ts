/**
 * Follows a guide page: saves its files, runs its commands, and compares what they print with the page.
 * With DRAFT=1 it prints the whole session and continues after a difference, for the writer of the page.
 */
import assert from 'node:assert/strict'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Output } from '../../../../support/lab.ts'
import { type CommandStep, type FileStep, isShown, readSteps, withAddition } from './page.ts'

/** Text of the page, and what replaces it in files, commands and expected output. */
export type StandIns = Readonly<Record<string, string>>

/** Where a page's commands run. */
export interface Terminal {
  /** The working directory. */
  readonly folder: string
  readonly standIns: StandIns
  /** Runs a line of bash, with standard error sent to standard output. */
  run(line: string, host?: string): Promise<Output>
}

/** All that a test does differently from the page. Commands are named by a part of their line. */
export interface Directions {
  readonly standIns?: StandIns
  /** What else differs from run to run. */
  readonly varying?: readonly RegExp[]
  /** Commands whose exit status may be other than 0. Their output is still compared. */
  readonly failing?: readonly string[]
  /** Further commands that are repeated until they print what the page shows. */
  readonly repeated?: readonly string[]
  /** What happens before a command first runs, such as the loss of a host. */
  readonly before?: Readonly<Record<string, () => Promise<unknown>>>
  /** Checks what the page leaves behind. */
  readonly after?: () => Promise<unknown>
  /** Commands that the test runs its own way, such as those that never end. Each returns what was printed. */
  readonly instead?: Readonly<Record<string, (command: CommandStep) => Promise<string>>>
}

const IS_DRAFT = process.env['DRAFT'] === '1'
const WAIT_MS = IS_DRAFT ? 10_000 : 120_000
const REPEAT_MS = 1000
/** Commands that change nothing. A reader takes a moment to type them, so they are repeated until they agree. */
const READING = /^(curl (?!.*-[Xd] )|(shoal|docker) (\w+ )?(ls|ps|inspect|logs|services|status|why|check|history)\b)/
/** Times, identifiers, addresses of tasks, and which manager leads. */
const VARYING = [
  /\b\d{4}-\d\d-\d\d[T ][\d:.]+Z?/g,
  /\b(\d+|about an?|less than a) (second|minute|hour)s? ago/gi,
  /\b([0-9a-f]{8,}|[0-9a-z]{25}|[0-9a-z]{12})\b/g,
  /\b10\.0\.\d+\.\d+/g,
  /Leader|Reachable/g,
]

export const readPage = (name: string, folder = 'docs/guide'): string => readFileSync(`${folder}/${name}.md`, 'utf8')

export async function follow(page: string, terminal: Terminal, directions: Directions = {}): Promise<void> {
  const { standIns = {}, failing = [], repeated = [], before = {}, instead = {} } = directions
  for (const text of [...failing, ...repeated, ...Object.keys({ ...standIns, ...before, ...instead })])
    assert(page.includes(text), `the test names what the page does not have: ${text}`)
  const replaced = (text: string): string =>
    [standIns, terminal.standIns]
      .flatMap(each => Object.entries(each))
      .reduce((rest, [from, to]) => rest.replaceAll(from, () => to), text)
  const events = new Map(Object.entries(before))
  const differing: string[] = []

  for (const step of readSteps(page)) {
    if (step.kind !== 'command') {
      save(terminal.folder, { ...step, text: replaced(step.text) })
      continue
    }
    for (const [part, happen] of events) if (step.line.includes(part) && events.delete(part)) await happen()
    const { isRight, session } = await type(step, terminal, directions, replaced)
    const report = isRight ? session : `${session}--- but the page shows:\n${step.output}---\n`
    if (IS_DRAFT) process.stdout.write(report)
    else assert(isRight, report)
    if (!isRight) differing.push(step.line)
  }
  await directions.after?.()
  assert.deepEqual(differing, [])
}

function save(folder: string, { kind, name, text }: FileStep): void {
  const path = join(folder, name)
  mkdirSync(dirname(path), { recursive: true })
  if (kind === 'file') writeFileSync(path, text)
  else if (/\.ya?ml$/.test(name)) writeFileSync(path, withAddition(readFileSync(path, 'utf8'), text))
  else writeFileSync(path, `${readFileSync(path, 'utf8')}\n${text}`)
}

async function type(
  step: CommandStep,
  terminal: Terminal,
  { varying = [], failing = [], repeated = [], instead = {} }: Directions,
  replaced: (text: string) => string,
): Promise<{ readonly isRight: boolean; readonly session: string }> {
  const names = (part: string): boolean => step.line.includes(part)
  const [, own] = Object.entries(instead).find(([part]) => names(part)) ?? []
  const command = { ...step, line: replaced(step.line), output: replaced(step.output) }
  const endMs = READING.test(step.line) || repeated.some(names) ? performance.now() + WAIT_MS : 0
  for (;;) {
    const { status, stdout } =
      own === undefined ? await terminal.run(command.line, command.host) : { status: 0, stdout: await own(command) }
    const isRight = (status === 0 || failing.some(names)) && isShown(stdout, command.output, [...varying, ...VARYING])
    if (isRight || performance.now() > endMs)
      return { isRight, session: `$ ${step.line}\n${stdout}${status === 0 ? '' : `--- exit status ${status}\n`}` }
    await sleep(REPEAT_MS)
  }
}
