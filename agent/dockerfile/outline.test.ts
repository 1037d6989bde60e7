import assert from 'node:assert/strict'
import { test } from 'node:test'
import { outlineDockerfile } from './outline.ts'
import { answerSubrequest } from './subrequest.ts'

const DOCKERFILE = `
# REGISTRY where base images come from
ARG REGISTRY=example.com
ARG BASE=\${REGISTRY}/base
ARG UNUSED=1

FROM \${BASE} AS tools
ARG LEVEL=2
RUN --mount=type=secret,id=token,required --mount=type=ssh make

FROM scratch AS other
ARG OTHER
RUN --mount=type=secret,target=/run/other true

# site is served by nginx
FROM \${REGISTRY}/nginx AS site
# VERSION of the release
ARG VERSION
COPY --from=tools /out /
RUN --mount=type=ssh,id=key\${VERSION} true

FROM site
`
const CONTEXT = {
  buildPlatform: 'linux/amd64',
  targetPlatform: 'linux/arm64',
  buildArgs: { VERSION: '7' },
  stage: 'site',
  allStages: true,
  readPlatform: () => assert.fail(),
  filename: 'Dockerfile',
}

test('the outline of a target has the arguments, secrets and agents of all stages that it needs', () => {
  const { args, secrets, ssh, name, description } = outlineDockerfile(DOCKERFILE, CONTEXT)
  assert.deepEqual([name, description], ['site', 'is served by nginx'])
  const lines = args.map(arg => `${arg.location.ranges[0]?.start.line} ${arg.name}=${arg.value} ${arg.description}`)
  assert.deepEqual(lines, [
    '3 REGISTRY=example.com where base images come from',
    '4 BASE=example.com/base undefined',
    '8 LEVEL=2 undefined',
    '18 VERSION=7 of the release',
  ])
  const mounts = [...secrets, ...ssh].map(mount => [mount.name, mount.required === true])
  assert.deepEqual(mounts, [
    ['token', true],
    ['default', false],
    ['key7', false],
  ])
  assert.throws(() => outlineDockerfile(DOCKERFILE, { ...CONTEXT, stage: 'nobody' }), { code: 'unknown-target' })
})

test('subrequests are answered in the JSON that clients print', () => {
  const answer = (id: Parameters<typeof answerSubrequest>[0], text = DOCKERFILE): Record<string, unknown> => {
    const metadata = answerSubrequest(id, text, { ...CONTEXT, stage: '' })
    return { ...(JSON.parse(metadata['result.json'] ?? '') as object), status: metadata['result.statuscode'] }
  }
  const { targets, sources } = answer('frontend.targets')
  assert.deepEqual((targets as readonly unknown[])[2], {
    name: 'site',
    description: 'is served by nginx',
    base: '${REGISTRY}/nginx',
    location: { ranges: [{ start: { line: 16 }, end: { line: 16 } }] },
  })
  assert.deepEqual(sources, [Buffer.from(DOCKERFILE).toString('base64')])
  assert.deepEqual(answer('frontend.lint').status, '0')
  assert.deepEqual(answer('frontend.lint', 'FROM scratch AS A'), {
    warnings: [
      {
        ruleName: 'StageNameCasing',
        description: 'Stage names should be lowercase',
        url: 'https://docs.docker.com/go/dockerfile/rule/stage-name-casing/',
        detail: "Stage name 'A' should be lowercase",
        location: { ranges: [{ start: { line: 1 }, end: { line: 1 } }] },
      },
    ],
    sources: [
      { filename: 'Dockerfile', language: 'Dockerfile', data: Buffer.from('FROM scratch AS A').toString('base64') },
    ],
    status: '1',
  })
})
