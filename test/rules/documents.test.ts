import assert from 'node:assert/strict'
import { existsSync, readFileSync, readdirSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { test } from 'node:test'
import { readSources, type Source } from './tidy.ts'

const ERRORS = 'docs/reference/errors.md'
const ERROR_CODES = 'src/base/error-code.ts'
const README_LINES_MAX = 90
const DECISION_LINES_MAX = 12

const product = (): readonly Source[] =>
  readSources('.').filter(source => !source.path.startsWith('test/') && !source.path.endsWith('.test.ts'))

function pages(): readonly Source[] {
  const docs = readdirSync('docs', { recursive: true, encoding: 'utf8' }).filter(name => name.endsWith('.md'))
  const features = readdirSync('src/features').filter(name => !name.includes('.'))
  return ['README.md', 'CONTRIBUTING.md', 'CHANGELOG.md', 'SECURITY.md', 'manager/raft-ts/README.md']
    .concat(features.map(name => `src/features/${name}/README.md`))
    .concat(docs.map(name => join('docs', name)))
    .map(path => ({ path, text: readFileSync(path, 'utf8') }))
}

function documentedCodes(): ReadonlySet<string> {
  return new Set([...readFileSync(ERRORS, 'utf8').matchAll(/^\| `([a-z0-9-]+)` \|/gm)].map(([, code = '']) => code))
}

test('ErrorCode and the error reference list the same codes', () => {
  const declared = [...readFileSync(ERROR_CODES, 'utf8').matchAll(/'([a-z0-9-]+)'/g)].map(([, code]) => code)
  assert.deepEqual(declared, [...documentedCodes()].sort())
})

test('every error code of the reference is thrown somewhere', () => {
  const sources = product()
    .filter(({ path }) => path !== ERROR_CODES)
    .map(({ text }) => text)
    .join('\n')
  const isThrown = (code: string): boolean => sources.includes(`'${code}'`)
  const unused = [...documentedCodes()].filter(code => !isThrown(code) && !isThrown(code.replace(/^swarm-/, '')))
  assert.deepEqual(unused, [])
})

test('every decision that code or pages name stands on one page of the architecture, in few lines', () => {
  const sections = pages().flatMap(({ text }) => text.split(/^(?=#{2,3} )/m).filter(part => part.startsWith('### D-')))
  const numbers = sections.map(section => /D-\d+/.exec(section)?.[0] ?? '')
  assert.deepEqual(
    numbers.filter((number, at) => numbers.indexOf(number) !== at),
    [],
  )
  const dangling = [...readSources('.'), ...pages()].flatMap(({ path, text }) =>
    [...text.matchAll(/\bD-\d{3,4}\b/g)]
      .filter(([number]) => !numbers.includes(number))
      .map(([number]) => `${path}: ${number}`),
  )
  assert.deepEqual(dangling, [])
  assert.deepEqual(
    sections
      .filter(section => section.trim().split('\n').length > DECISION_LINES_MAX)
      .map(section => section.slice(4, 60)),
    [],
  )
})

test('links between pages lead to files and headings that exist', () => {
  const broken = pages().flatMap(({ path, text }) =>
    [...text.matchAll(/\]\(([^)\s]+)\)/g)]
      .map(([, target = '']) => target)
      .filter(target => !/^https?:/.test(target) && !leadsSomewhere(path, target))
      .map(target => `${path}: ${target}`),
  )
  assert.deepEqual(broken, [])
})

function leadsSomewhere(from: string, target: string): boolean {
  const [file = '', anchor] = target.split('#')
  const path = file === '' ? from : join(dirname(from), file)
  if (!existsSync(path)) return false
  if (anchor === undefined) return true
  const headings = readFileSync(path, 'utf8').matchAll(/^#+ (.*)$/gm)
  return [...headings].some(([, heading = '']) => anchorOf(heading) === anchor)
}

/** As GitHub makes it. */
function anchorOf(heading: string): string {
  return heading
    .toLowerCase()
    .replace(/[^\p{L}\p{N}\s_-]/gu, '')
    .replace(/\s/g, '-')
}

test('the README is short enough to read', () => {
  assert.ok(readFileSync('README.md', 'utf8').split('\n').length <= README_LINES_MAX)
})

test('the top level holds what the layout says and nothing else', () => {
  const allowed = ['package.json', 'package-lock.json', 'tsconfig.json', 'LICENSE']
    .concat('README.md', 'CONTRIBUTING.md', 'CHANGELOG.md', 'SECURITY.md')
    .concat('proto', 'src', 'agent', 'manager', 'test', 'deploy', 'docs', 'node_modules', 'dist', 'bundle')
  assert.deepEqual(
    readdirSync('.').filter(name => !/^\.|\.(deb|rpm|tgz)$/.test(name) && !allowed.includes(name)),
    [],
  )
})
