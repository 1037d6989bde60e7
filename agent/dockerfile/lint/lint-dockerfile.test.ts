import assert from 'node:assert/strict'
import { test } from 'node:test'
import { lintDockerfile, type LintContext, type LintResult } from './lint-dockerfile.ts'
import { RULES, ruleUrl, type RuleName } from './rules.ts'

const lint = (text: string, more: Partial<LintContext> = {}): LintResult =>
  lintDockerfile(text, {
    buildPlatform: 'linux/amd64',
    targetPlatform: 'linux/amd64',
    stage: '',
    buildArgs: {},
    allStages: true,
    readPlatform: text => {
      const [os = '', architecture = ''] = text.split('/')
      if (architecture === '') throw new Error('no architecture')
      return { os, architecture }
    },
    isIgnored: path => path === 'secret.txt',
    baseImage: name => (name === 'unknown' ? undefined : { config: {}, platform: `linux/${name.replace(/:.*/, '')}` }),
    ...more,
  })
const said = ({ findings }: LintResult): readonly string[] =>
  findings.map(({ ruleName, detail, location }) => `${location.ranges[0]?.start.line ?? 0} ${ruleName}: ${detail}`)

/** A Dockerfile for each rule, and what the rule says of it. */
const CASES: Readonly<Record<RuleName, readonly [dockerfile: string, finding: string]>> = {
  StageNameCasing: ['FROM scratch AS Web', "1 StageNameCasing: Stage name 'Web' should be lowercase"],
  FromAsCasing: ['FROM scratch as web', "1 FromAsCasing: 'as' and 'FROM' keywords' casing do not match"],
  NoEmptyContinuation: ['FROM scratch\nCOPY a \\\n\n  /', '4 NoEmptyContinuation: Empty continuation line'],
  ConsistentInstructionCasing: [
    'FROM scratch\nCOPY a /\nexpose 80',
    "3 ConsistentInstructionCasing: Command 'expose' should match the case of the command majority (uppercase)",
  ],
  DuplicateStageName: [
    'FROM scratch AS a\nFROM scratch AS a',
    '2 DuplicateStageName: Duplicate stage name "a", stage names should be unique',
  ],
  ReservedStageName: [
    'FROM scratch AS context',
    '1 ReservedStageName: Stage name should not use the same name as reserved stage "context"',
  ],
  JSONArgsRecommended: [
    'FROM scratch\nCMD serve',
    '2 JSONArgsRecommended: JSON arguments recommended for CMD to prevent unintended behavior related to OS signals',
  ],
  MaintainerDeprecated: [
    'FROM scratch\nMAINTAINER me',
    '2 MaintainerDeprecated: Maintainer instruction is deprecated in favor of using label',
  ],
  UndefinedArgInFrom: [
    'ARG VERSION=1\nFROM amd64:1$VERSOIN',
    "2 UndefinedArgInFrom: FROM argument 'VERSOIN' is not declared (did you mean VERSION?)",
  ],
  WorkdirRelativePath: [
    'FROM amd64\nWORKDIR app',
    '2 WorkdirRelativePath: Relative workdir "app" can have unexpected results if the base image changes',
  ],
  UndefinedVar: [
    'FROM amd64\nENV PATH=$PAHT:/x',
    "2 UndefinedVar: Usage of undefined variable '$PAHT' (did you mean $PATH?)",
  ],
  MultipleInstructionsDisallowed: [
    'FROM scratch\nCMD ["a"]\nCMD ["b"]',
    '2 MultipleInstructionsDisallowed: Multiple CMD instructions should not be used in the same stage because only ' +
      'the last one will be used',
  ],
  LegacyKeyValueFormat: [
    'FROM scratch\nENV a b',
    '2 LegacyKeyValueFormat: "ENV key=value" should be used instead of legacy "ENV key value" format',
  ],
  InvalidBaseImagePlatform: [
    'FROM arm64',
    '1 InvalidBaseImagePlatform: Base image arm64 was pulled with platform "linux/arm64", expected "linux/amd64" for ' +
      'current build',
  ],
  RedundantTargetPlatform: [
    'FROM --platform=$TARGETPLATFORM amd64',
    '1 RedundantTargetPlatform: Setting platform to predefined $TARGETPLATFORM in FROM is redundant as this is the ' +
      'default behavior',
  ],
  SecretsUsedInArgOrEnv: [
    'FROM scratch\nARG GITHUB_TOKEN',
    '2 SecretsUsedInArgOrEnv: Do not use ARG or ENV instructions for sensitive data (ARG "GITHUB_TOKEN")',
  ],
  InvalidDefaultArgInFrom: [
    'ARG TAG\nFROM amd64:$TAG',
    '2 InvalidDefaultArgInFrom: Default value for ARG amd64:$TAG results in empty or invalid base image name',
  ],
  FromPlatformFlagConstDisallowed: [
    'FROM --platform=linux/arm64 scratch',
    '1 FromPlatformFlagConstDisallowed: FROM --platform flag should not use constant value "linux/arm64"',
  ],
  CopyIgnoredFile: [
    'FROM scratch\nADD ./secret.txt /',
    '2 CopyIgnoredFile: Attempting to Add file "secret.txt" that is excluded by .dockerignore',
  ],
  InvalidDefinitionDescription: [
    '# check=experimental=all\n# the version\nARG VERSION=1\nFROM scratch',
    '3 InvalidDefinitionDescription: Comment for ARG should follow the format: `# VERSION <description>`',
  ],
  ExposeProtoCasing: [
    'FROM scratch\nEXPOSE 80/TCP',
    "2 ExposeProtoCasing: Defined protocol '80/TCP' in EXPOSE instruction should be lowercase",
  ],
  ExposeInvalidFormat: [
    'FROM scratch\nEXPOSE 8080:80',
    '2 ExposeInvalidFormat: EXPOSE instruction should not define an IP address or host-port mapping, found ' +
      "'8080:80'",
  ],
}
for (const [name, [dockerfile, finding]] of Object.entries(CASES))
  test(`${name} finds its mistake, and can be skipped`, () => {
    const result = lint(dockerfile)
    assert.deepEqual(said(result), [finding])
    assert.equal(result.findings[0]?.description, RULES[name as RuleName].description)
    assert.deepEqual(said(lint(`# check=skip=${name}\n${dockerfile.replace('# check=experimental=all\n', '')}`)), [])
  })

test('pages of rules have the addresses that Docker gives them', () => {
  assert.equal(ruleUrl('JSONArgsRecommended'), 'https://docs.docker.com/go/dockerfile/rule/json-args-recommended/')
  assert.equal(ruleUrl('UndefinedArgInFrom'), 'https://docs.docker.com/go/dockerfile/rule/undefined-arg-in-from/')
  assert.equal(ruleUrl('InvalidBaseImagePlatform'), '')
})

test('a comment before an instruction skips rules for it alone', () => {
  const dockerfile = 'FROM scratch\n# check=skip=SecretsUsedInArgOrEnv // a path\nENV API_KEY=/a\nENV API_KEY=/b'
  assert.deepEqual(said(lint(dockerfile)), [
    '4 SecretsUsedInArgOrEnv: Do not use ARG or ENV instructions for sensitive data (ENV "API_KEY")',
  ])
})

test('findings are an error when the Dockerfile or BUILDKIT_DOCKERFILE_CHECK says so', () => {
  const dockerfile = '# check=error=true\nFROM scratch AS A\nFROM scratch as b'
  assert.equal(lint(dockerfile).error?.message, 'lint violation found for rules: StageNameCasing, FromAsCasing')
  assert.equal(lint(dockerfile, { buildArgs: { BUILDKIT_DOCKERFILE_CHECK: 'skip=all' } }).error, undefined)
  assert.match(lint('# check=skp=all\nFROM scratch').error?.message ?? '', /invalid check option "skp=all"/)
})

test('a mistake in the Dockerfile ends the check, with its line and the findings before it', () => {
  const { findings, error } = lint('FROM scratch AS A\nFOO')
  assert.equal(findings.length, 1)
  assert.deepEqual(error, {
    message: 'dockerfile parse error on line 2: unknown instruction: FOO (did you mean FROM?)',
    location: { ranges: [{ start: { line: 2 }, end: { line: 2 } }] },
  })
})

test('variables of a base image that is not here may exist', () => {
  assert.deepEqual(said(lint('FROM unknown\nENV A=$NODE_VERSION')), [])
})

test('only stages that the build needs are checked, unless all are asked for', () => {
  const dockerfile = 'FROM scratch AS a\nWORKDIR x\nFROM scratch AS b\nWORKDIR y\nFROM a\nCOPY --from=a /x /'
  const lines = (result: LintResult): readonly string[] => said(result).map(text => text.split(' ')[0] ?? '')
  assert.deepEqual(lines(lint(dockerfile)), ['2', '4'])
  assert.deepEqual(lines(lint(dockerfile, { allStages: false })), ['2'])
  assert.deepEqual(lines(lint(dockerfile, { allStages: false, stage: 'b' })), ['4'])
})

test('a FROM that is no image name refuses the build, also in a stage that it does not need', () => {
  const { error, refusal } = lint('ARG TAG\nFROM kibana:$TAG\nFROM scratch', { allStages: false })
  assert.equal(error?.message, 'failed to parse stage name "kibana:": invalid reference format')
  assert.equal(error.location.ranges[0]?.start.line, 2)
  assert.equal(refusal?.code, 'bad-dockerfile')
})

test('a mistake within a stage has its line, unless a variable of an unknown base may explain it', () => {
  const { error, refusal } = lint('FROM scratch\nENV P=$PORT\nEXPOSE $P/tcp')
  assert.deepEqual([error?.location.ranges[0]?.start.line, refusal], [3, undefined])
  assert.equal(lint('FROM unknown\nENV P=$PORT\nEXPOSE $P/tcp').error, undefined)
  assert.equal(lint('FROM scratch\nUSER ${A:?}\nFROM scratch', { allStages: false }).error, undefined)
})

test('triggers of a base define variables, and an overridden default may fail', () => {
  assert.deepEqual(lint('FROM scratch AS a\nONBUILD ARG U=1\nFROM a\nUSER $U'), { findings: [] })
  assert.deepEqual(lint('ARG B=${NONE:?}\nFROM $B', { buildArgs: { B: 'amd64' } }), { findings: [] })
})
