import assert from 'node:assert/strict'
import { test } from 'node:test'
import { BuildArguments } from '../../dockerfile/build-arguments.ts'
import { lintDockerfile } from '../../dockerfile/lint/lint-dockerfile.ts'
import { outlineDockerfile } from '../../dockerfile/outline.ts'
import { parseDockerfile } from '../../dockerfile/parse-dockerfile.ts'
import { frontendRequest } from '../buildkit/frontend/frontend-request.ts'
import { BUILDKIT } from '../dialect.ts'
import { readStages } from './read-stages.ts'
import { StagePlanner } from './stage-planner.ts'

const BUILD = { buildPlatform: 'linux/amd64', targetPlatform: 'linux/amd64', stage: '', buildArgs: {} }
const lint = (text: string) => lintDockerfile(text, { ...BUILD, allStages: true, readPlatform: () => assert.fail() })
const plan = async (text: string) =>
  new StagePlanner(readStages(parseDockerfile(text)), {
    request: frontendRequest({}, { registryAuth: {}, secrets: new Map() }),
    args: new BuildArguments(new Map(), 'amd64', BUILDKIT),
    architecture: 'amd64',
    context: { kind: 'folder', open: () => assert.fail() },
    images: { get: () => assert.fail() },
    folders: { want: () => undefined },
  }).plan()

/** A stage whose variable A has 16 * 2 ** times characters. */
const doubled = (times: number): string => `FROM scratch AS s\nENV A=${'x'.repeat(16)}\n${'ENV A=$A$A\n'.repeat(times)}`

const TOO_LARGE: Readonly<Record<string, readonly [text: string, message: RegExp]>> = {
  'a variable that doubles': [doubled(24), /a word expands to more than the 1 MiB/],
  'a global argument that doubles': [`ARG A=x\n${'ARG A=$A$A\n'.repeat(40)}FROM scratch`, /a word expands/],
  'a variable that squares': [`${doubled(8)}ENV A=\${A//x/$A}`, /a word expands/],
  'a here-document': [`${doubled(12)}COPY <<E /f\n${'$A\n'.repeat(100)}E`, /a word expands/],
  'many large variables': [doubled(14) + 'ENV B=$A\n'.repeat(100), /history of a stage take more than the 4 MiB/],
  'many large words': [`${doubled(14)}COPY ${'$A '.repeat(1000)}/`, /expands to more than the 64 MiB/],
  'a global argument that a stage repeats': [
    `ARG A=${'x'.repeat(100_000)}\nFROM scratch\nARG ${'A '.repeat(10_000)}`,
    /expands to more than the 64 MiB/,
  ],
  'ranges of ports': [`FROM scratch\nEXPOSE ${'1-65535 '.repeat(1000)}`, /takes too long/],
  'a pattern with many stars': [`${doubled(12)}ENV B=\${A//*x*x*x*x*x*x*y/z}`, /takes too long/],
  'variables within variables': [`FROM scratch\nENV A=${'${A:-'.repeat(50_000)}`, /more than 100 variables within/],
}

for (const [name, [text, message]] of Object.entries(TOO_LARGE))
  test(`${name} beyond the limit: the build and its check are refused`, async () => {
    await assert.rejects(plan(text), { code: 'dockerfile-too-large', message })
    assert.match(lint(text).error?.message ?? '', message)
  })

test('an outline has the same limits', () => {
  assert.throws(() => outlineDockerfile(doubled(24), BUILD), { code: 'dockerfile-too-large' })
})

test('triggers that many stages repeat count each time', async () => {
  const stages = Array.from({ length: 300 }, (_none, at) => `FROM s AS t${at}\nCOPY --from=${at} a b\n`)
  const text = `FROM scratch AS s\n${'ONBUILD USER a\n'.repeat(300)}${stages.join('')}`
  await assert.rejects(plan(text), { code: 'dockerfile-too-large' })
})

test('all ports can be exposed', async () => {
  const { target } = await plan('FROM scratch\nEXPOSE 1-65535')
  assert.equal(Object.keys(target.stage.config.ExposedPorts ?? {}).length, 65_535)
})

test('instructions are counted before any is read', () => {
  assert.match(lint('WRONG\n'.repeat(2001)).error?.message ?? '', /too many; 2000 are allowed/)
  assert.equal(lint('FROM scratch\n'.repeat(2000)).error, undefined)
})

test('a check ends its list of findings', () => {
  const names = Array.from({ length: 2000 }, (_none, at) => `$u${at}`)
  assert.equal(lint(`FROM scratch\nUSER ${names.join('')}`).findings.length, 500)
})
