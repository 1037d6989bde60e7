/** Gives generated environment files to Shoal's loader and to Compose, which needs no daemon for that. */
import assert from 'node:assert/strict'
import { before, test } from 'node:test'
import { loadStack } from '../../../../src/compose/load/load-stack.ts'
import { SeededRandom } from '../../../../src/platform/clock/seeded-random.ts'
import { CURRENT_DOCKER, unpackCurrentDocker } from '../../../support/current-docker.ts'
import { run } from '../../../support/lab.ts'
import { ProjectFolder } from '../../../support/project-folder.ts'

const SEED = Number(process.env['SEED'] ?? 1)
const FILES = Number(process.env['ENV_FILES'] ?? 1500)
/** Each file that Shoal refuses needs a run of Compose, which stops at the first error. */
const REFUSED_MAX = FILES / 25
const SHELL = { OUTER: 'of the shell', EMPTY: '' }
const NAMES = ['A', 'B', 'A', 'B', 'OUTER', 'OWN', 'a.b-c[0]', '1st', 'größe', 'export', 'export A', 'export\t B', ' A']
const SEPARATORS = ['=', '=', '=', '=', ' = ', '=\t', ':', ': ', '=\u00a0']
const PIECES = [
  ...['a', 'b c', 'é', '0', '=', ':', ' ', '\t', '\u00a0', '\u0085', '\u2003', '#', ' #', '\t#', '#363636', '"', "'"],
  ...[
    '\\',
    '\\\\',
    '\\n',
    '\\t',
    '\\c',
    '\\x41',
    '\\"',
    "\\'",
    '\\$',
    '\\0',
    '\\012',
    '\\0101',
    '\\0351',
    '\\0400',
    '\\089',
  ],
  ...['$', '$$', '$A', '${B}', '$OUTER', '${OWN}', '$NO', '${NO:-d}', '${EMPTY-d}', '${A:+y}', '${NO:-$B}', '$(id)'],
]
const ENDS = ['', '', '', '', ' ', ' # note', '# note', '\t# note', ' B=2', 'OUTER']

type Variables = Readonly<Record<string, string | null>>

function drawFile(random: SeededRandom): string {
  const pick = <T>(items: readonly T[]): T => items[Math.floor(random.next() * items.length)] as T
  const drawLine = (): string => {
    if (random.next() < 0.1) return pick(['', '  ', '# A=1', ' #"', 'OUTER', 'A', 'export OUTER', 'B C=1', 'A!=1'])
    const quote = pick(['', '', '"', "'"])
    const pieces = Array.from({ length: pick([0, 1, 2, 3, 4]) }, () => pick(quote ? [...PIECES, '\n'] : PIECES))
    return pick(NAMES) + pick(SEPARATORS) + quote + pieces.join('') + quote + pick(ENDS)
  }
  return Array.from({ length: pick([1, 2, 3]) }, () => `${drawLine()}\n`).join('')
}

/** A project with one service for each text. */
function projectOf(texts: readonly string[]): ProjectFolder {
  const service = (at: number) => ({ image: 'a', env_file: [`${at}.env`], environment: { OWN: 'of the service' } })
  return new ProjectFolder({
    ...Object.fromEntries(texts.map((text, at) => [`${at}.env`, text])),
    'compose.yaml': JSON.stringify({ services: Object.fromEntries(texts.map((_, at) => [`s${at}`, service(at)])) }),
  })
}

async function readWithShoal(text: string): Promise<Variables | undefined> {
  using project = projectOf([text])
  const options = { files: ['compose.yaml'], folder: project.path, environment: SHELL, dialect: 'compose' } as const
  return (await loadStack(options).catch(() => undefined))?.services['s0']?.environment
}

/** The variables of each text, or Compose's error. */
async function readWithCompose(texts: readonly string[]): Promise<readonly Variables[] | string> {
  using project = projectOf(texts)
  const compose = [CURRENT_DOCKER.compose, '--project-directory', project.path, 'config', '--format', 'json']
  const shell = Object.entries(SHELL).map(entry => entry.join('='))
  const { status, stdout, stderr } = await run('env', ['-i', ...shell, ...compose])
  if (status !== 0) return stderr.trim().split('\n').at(-1) ?? ''
  // Compose prints a file that it can read again, so it doubles each dollar.
  const { services } = JSON.parse(stdout.replaceAll('$$', '$')) as {
    services: Record<string, { environment: Variables }>
  }
  // No container can have a variable without a name, so Shoal drops it.
  return texts.map((_, at) => {
    const { '': _nameless, ...variables } = services[`s${at}`]?.environment ?? {}
    return variables
  })
}

before(unpackCurrentDocker)

test(`generated files have the values that Compose gives them, or both refuse them (SEED=${SEED})`, async () => {
  const random = new SeededRandom(SEED)
  const [read, refused] = [new Map<string, Variables>(), [] as string[]]
  for (const text of Array.from({ length: FILES }, () => drawFile(random))) {
    const variables = await readWithShoal(text)
    if (variables === undefined) refused.push(text)
    // Compose refuses a comment after a name without a value, and Shoal accepts it.
    else if (!/(^|["'])[^=:\n"'#]*[^=:\s"'#][^=:\n"'#]*#/m.test(text)) read.set(text, variables)
  }
  assert.ok(read.size > FILES / 2 && refused.length > REFUSED_MAX, `${read.size} read, ${refused.length} refused`)
  const theirs = await readWithCompose([...read.keys()])
  if (typeof theirs === 'string') assert.fail(theirs)
  for (const [at, [text, variables]] of [...read].entries())
    assert.deepEqual({ ...variables }, theirs[at], JSON.stringify(text))
  for (const text of refused.slice(0, REFUSED_MAX))
    assert.match(JSON.stringify(await readWithCompose([text])), /^"failed to read .*0\.env/, JSON.stringify(text))
})

test("a variable of the shell that hides the file's own is named with its line", async () => {
  using project = projectOf(['OUTER=of the file\nA=$OUTER\nEMPTY=\nB=$EMPTY\n'])
  const options = { files: ['compose.yaml'], folder: project.path, environment: SHELL, dialect: 'compose' } as const
  const { services, warnings } = await loadStack(options)
  assert.equal(services['s0']?.environment?.['A'], SHELL.OUTER)
  assert.match(warnings.join('\n'), /^0\.env:2:1: \$OUTER is that of the shell.*rename one of them.*$/)
})
