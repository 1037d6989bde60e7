import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { BuildRequest, FolderSource } from '../../../src/api/engine/build-request.ts'
import { BuildArguments } from '../../dockerfile/build-arguments.ts'
import { parseDockerfile } from '../../dockerfile/parse-dockerfile.ts'
import { frontendRequest } from '../buildkit/frontend/frontend-request.ts'
import { BUILDKIT } from '../dialect.ts'
import { readStages } from './read-stages.ts'
import { SourceFolders } from './source-folders.ts'
import { SCRATCH, type StagePlan } from './stage-plan.ts'
import { StagePlanner } from './stage-planner.ts'

interface Planned {
  readonly target: StagePlan
  readonly images: readonly string[]
  /** The paths that each folder is asked for; undefined for all. */
  readonly asked: Readonly<Record<string, readonly string[] | undefined>>
}

/** Plans a Dockerfile with a named context "docs". Every image has the variable SRC and the given triggers. */
async function plan(
  lines: readonly string[],
  more: Partial<BuildRequest> = {},
  OnBuild: string[] = [],
): Promise<Planned> {
  const images: string[] = []
  const asked: Record<string, readonly string[] | undefined> = {}
  const folder = (name: string): FolderSource => ({
    kind: 'folder',
    open: async paths => {
      asked[name] = paths
      return { root: '', [Symbol.asyncDispose]: async () => undefined }
    },
  })
  const base = { ...SCRATCH, stage: { ...SCRATCH.stage, config: { Env: ['SRC=from-base'], OnBuild } } }
  const given = { registryAuth: {}, secrets: new Map() }
  await using folders = new SourceFolders(new AbortController().signal)
  const { target } = await new StagePlanner(readStages(parseDockerfile(lines.join('\n'))), {
    request: { ...frontendRequest({}, given), contexts: new Map([['docs', folder('docs')]]), ...more },
    args: new BuildArguments(new Map(), 'amd64', BUILDKIT),
    architecture: 'amd64',
    context: folder('context'),
    images: { get: async name => (images.push(name), base) },
    folders,
  }).plan()
  folders.prefetch()
  return { target, images: [...new Set(images)].sort(), asked }
}

test('the client is asked for the paths that needed stages name, with their variables expanded', async () => {
  const lines = [
    'FROM base AS unused',
    'COPY pgdata /',
    'FROM base AS tools',
    'RUN --mount=source=./scripts/,target=/s true',
    'FROM base',
    'COPY $SRC *.json ../above /app/',
    'ADD https://example.com/a.tgz /',
    'COPY --from=tools /bin/sh /',
    'COPY --from=docs /guide /',
  ]
  assert.deepEqual((await plan(lines, {}, ['COPY triggered /'])).asked, {
    context: ['*.json', 'above', 'from-base', 'scripts', 'triggered'],
    docs: ['guide'],
  })
})

test('the client is asked for everything by a dot, and for nothing without a COPY', async () => {
  assert.deepEqual((await plan(['FROM base', 'COPY a . /'])).asked, { context: undefined })
  assert.deepEqual((await plan(['FROM base', 'RUN true', 'COPY <<a /', 'text', 'a'])).asked, {})
})

test('images are those of needed stages, and scratch is none', async () => {
  const lines = [
    'ARG REGISTRY="registry.example.com"',
    'ARG BASE=${REGISTRY}/base',
    'FROM unused',
    'FROM $BASE',
    'RUN --mount=from=tools,target=/t true',
    'COPY --from=scratch / /',
  ]
  assert.deepEqual((await plan(lines)).images, ['registry.example.com/base', 'tools'])
})

test('of two stages with one name FROM takes the last one before it', async () => {
  const { target } = await plan(['FROM one AS a', 'LABEL n=1', 'FROM a AS a', 'LABEL n=2 m=2', 'FROM a', 'LABEL m=3'])
  assert.deepEqual(target.stage.config.Labels, { n: '2', m: '3' })
})

test('a mistake is found before any step runs, with its line', async () => {
  await assert.rejects(plan(['FROM base', 'RUN make', 'EXPOSE http']), { line: 3 })
  await assert.rejects(plan(['FROM base', 'COPY --from=later / /', 'FROM base AS later'], { target: '0' }), {
    line: 2,
    message: /needs to be defined before/,
  })
})

test('a typo gets its line and a hint', async () => {
  await assert.rejects(plan(['FROM base', 'ENV A=b c']), { line: 2, message: /can't find = in "c"/ })
  await assert.rejects(plan(['FROM base', 'coppy a b']), { line: 2, message: /coppy \(did you mean COPY\?\)$/ })
  await assert.rejects(plan(['FROM base', 'COPY --form=a a b']), /--form \(did you mean from\?\)$/)
  await assert.rejects(plan(['FROM base AS prod'], { target: 'prd' }), /found \(did you mean prod\?\)$/)
})

test('the longest chain of stages is planned', async () => {
  const chain = Array.from({ length: 1998 }, (_, at) => `FROM s${at} AS s${at + 1}`)
  const { target } = await plan(['FROM base AS s0', 'USER first', ...chain])
  assert.equal(target.stage.config.User, 'first')
})
