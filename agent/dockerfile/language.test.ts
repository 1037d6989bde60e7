import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { ImageConfig } from '../../src/api/engine/engine-json.ts'
import { BuildArguments } from './build-arguments.ts'
import { readStages } from './dockerfile-stages.ts'
import { expandWord } from './expand-word.ts'
import type { Instruction } from './instruction.ts'
import { BUILDKIT_LANGUAGE, CLASSIC_LANGUAGE, type LanguageRules } from './language-rules.ts'
import { applyMetadata, beginStage, workdirPath, type MetadataInstruction } from './metadata.ts'
import { parseDockerfile } from './parse-dockerfile.ts'
import { readInstruction, readTriggers } from './read-instruction.ts'

const BASE: ImageConfig = { Env: ['PATH=/bin', 'MODE=base'], Healthcheck: { Test: ['NONE'], Retries: 1 } }

/** The end of a Dockerfile without files, whose first stage is based on BASE and each other on the one before it. */
function after(text: string, given: Readonly<Record<string, string>> = {}, rules: LanguageRules = BUILDKIT_LANGUAGE) {
  const { globals, stages } = readStages(parseDockerfile(text.includes('FROM') ? text : `FROM base\n${text}`))
  let args = new BuildArguments(new Map(Object.entries(given)), 'amd64', rules)
  for (const { instruction } of globals) args.declareGlobals(instruction.args, '\\')
  let stage = { config: BASE, author: '', hasCmd: false }
  let history: string | undefined
  for (const { instructions } of stages) {
    args = args.forStage(args)
    stage = beginStage(stage, args.budget).stage
    for (const { instruction } of instructions)
      ({ stage, history } = applyMetadata(stage, instruction as MetadataInstruction, { args, escape: '\\' }))
  }
  const run = args.forRun(stage.config)
  return { config: stage.config, history, run, own: run.env.filter(entry => !BASE.Env?.includes(entry)).join(' ') }
}

function read(text: string): Instruction {
  const { nodes, escape } = parseDockerfile(text)
  return readInstruction(nodes[0] ?? assert.fail(), escape)
}

const ARGUMENTS: readonly (readonly [string, Readonly<Record<string, string>>, buildkit: string, classic: string])[] = [
  ['ARG MODE\nENV SEEN=$MODE', { MODE: 'given' }, 'MODE=given SEEN=given', 'SEEN=base'],
  ['ARG MODE=arg\nENV MODE=env', {}, 'MODE=env', 'MODE=env'],
  ['ARG MODE', {}, '', ''],
  ['FROM base\nARG MODE=arg\nFROM first', {}, '', ''],
  ['ARG A=1\nARG A', {}, 'A=1', ''],
  ['ARG A=1\nARG A\nFROM base\nARG A', {}, 'A=1', ''],
  ['ARG A=global\nFROM base\nARG A=own\nARG A', {}, 'A=global', 'A=global'],
  ['ARG V=1 F=tool-$V', {}, 'V=1 F=tool-1', 'V=1 F=tool-'],
  ['ARG V=1 F=tool-$V\nFROM base\nARG F', {}, 'F=tool-1', 'F=tool-'],
  ['ARG TARGETARCH BUILDOS', { BUILDOS: 'mine' }, 'TARGETARCH=amd64 BUILDOS=mine', 'TARGETARCH=amd64 BUILDOS=mine'],
  ['ENV A=$NO_PROXY', { NO_PROXY: 'x', OTHER: 'y' }, 'A= NO_PROXY=x no_proxy=x', 'A=x NO_PROXY=x'],
  ['ENV no_proxy=env', { no_proxy: 'x' }, 'no_proxy=x NO_PROXY=x', 'no_proxy=env'],
]

test('ARG, ENV and --build-arg give RUN the variables that each builder gives it', () => {
  for (const [text, given, buildkit, classic] of ARGUMENTS)
    assert.deepEqual([after(text, given).own, after(text, given, CLASSIC_LANGUAGE).own], [buildkit, classic], text)
})

test('a stage keeps the arguments of its base stage when it repeats their names', () => {
  assert.equal(after('FROM base\nARG DIR=/srv\nFROM first\nARG DIR\nENV DATA=$DIR/data').own, 'DIR=/srv DATA=/srv/data')
})

test('a default that --build-arg overrides is not expanded', () => {
  assert.equal(after('ARG A=${NONE:?}\nFROM base\nARG B=${NONE:?}', { A: '1', B: '2' }).own, 'B=2')
  assert.throws(() => after('ARG B=${NONE:?}'), /NONE: is not allowed to be unset/)
})

test('a proxy is part of the cache key and history of RUN only with an ARG', () => {
  const { keyed, history } = after('ARG Z=1 A HTTP_PROXY', { HTTP_PROXY: 'p', NO_PROXY: 'n' }).run
  assert.deepEqual(keyed, ['PATH=/bin', 'MODE=base', 'Z=1', 'HTTP_PROXY=p'])
  assert.deepEqual(history, ['|3', 'Z=1', 'A=', 'HTTP_PROXY=p'])
  assert.deepEqual(after('ARG Z=1 A B=2', {}, CLASSIC_LANGUAGE).run.history, ['|2', 'B=2', 'Z=1'])
})

test("HEALTHCHECK, CMD and WORKDIR differ from BuildKit's only in the classic builder", () => {
  const text = 'HEALTHCHECK --timeout=2s CMD ["a"]\nCMD'
  assert.deepEqual(after(text).config, {
    ...BASE,
    Healthcheck: { Test: ['CMD', 'a'], Timeout: 2e9 },
    Cmd: ['/bin/sh', '-c', ''],
    ArgsEscaped: true,
  })
  assert.deepEqual(after(text, {}, CLASSIC_LANGUAGE).config, {
    ...BASE,
    Healthcheck: { Test: ['CMD', 'a'], Timeout: 2e9, Retries: 1 },
    Cmd: ['/bin/sh', '-c'],
  })
  assert.equal(workdirPath('/w', '/a//b/../c/', BUILDKIT_LANGUAGE), '/a//b/../c/')
  assert.equal(workdirPath('/w', '/a//b/../c/', CLASSIC_LANGUAGE), '/a/c')
})

test("history entries have BuildKit's words", () => {
  for (const [text, history] of [
    ['ARG A=1 B C=$A', 'ARG A=1 B C=1'],
    ['CMD ["\\u0001\\u00e4\\u00a0\\n"]', 'CMD ["\\x01ä\\u00a0\\n"]'],
    ['EXPOSE 90/ [::1]:1:2 80-81/UDP', 'EXPOSE [80/udp 81/udp 90/tcp 2/tcp]'],
    ['VOLUME [" /a "]', 'VOLUME [/a]'],
    ['STOPSIGNAL 99', 'STOPSIGNAL 99'],
  ] as const)
    assert.equal(after(text).history, history)
})

test('a here-document is announced by a word of the shell, not within quotes', () => {
  const names = (line: string): readonly string[] =>
    parseDockerfile(`${line}\nE\n`).nodes[0]?.heredocs.map(({ name, expand }) => `${name} ${expand}`) ?? []
  for (const line of ["RUN cat >/f << 'E'", 'ONBUILD COPY <<-"E" /f']) assert.deepEqual(names(line), ['E false'], line)
  for (const line of ['RUN cat <<\\E', 'RUN [ -e f ] || cat 3<<E']) assert.deepEqual(names(line), ['E true'], line)
  for (const line of ["RUN echo 'cat <<E' >f", 'RUN cat <<<E', 'RUN ["cat", " <<E "]', 'ENV A <<E'])
    assert.deepEqual(names(line), [], line)
})

test('a here-document keeps its line ends, and in a trigger its tabs', () => {
  const onbuild = read('ONBUILD COPY <<-E /f\n\ta\r\n\tE\r\n')
  assert.ok(onbuild.kind === 'onbuild')
  assert.equal(onbuild.trigger, 'COPY <<-E /f\n\ta\r\nE')
  const copy = readTriggers([onbuild.trigger])[0]?.instruction
  assert.ok(copy?.kind === 'copy')
  assert.deepEqual([copy.sources, copy.heredocs[0]?.content], [[], 'a\r\n'])
})

test('a trigger is checked by the build that runs it', () => {
  assert.equal(read('ONBUILD COPY --future a b').kind, 'onbuild')
  assert.throws(() => readTriggers(['COPY --future a b']), /unknown flag: --future/)
  assert.throws(() => readTriggers(['USER a\nUSER b']), /single expression/)
})

test('flags resolve quotes and escapes, and are refused when repeated or of the wrong kind', () => {
  const run = read('RUN --mount=type=cache,\\"target=/a,b\\" --mount="target=/a b" -- --x')
  assert.ok(run.kind === 'run')
  assert.deepEqual([run.mounts, run.command.words], [['type=cache,"target=/a,b"', 'target=/a b'], ['--x']])
  for (const [text, message] of [
    ['COPY --chown=a --chown=b x y', /duplicate flag specified: --chown/],
    ['COPY --from x y', /missing a value on flag: --from/],
    ['COPY --link=0 x y', /expecting boolean value for flag --link, not: 0/],
    ['COPY x <<E\nE', /cannot accept a heredoc as a destination/],
    ['RUN --network=bridge x', /invalid network mode "bridge"/],
    ['HEALTHCHECK --interval=1us CMD x', /"interval" cannot be less than 1ms/],
  ] as const)
    assert.throws(() => read(text), message)
})

test("words expand as in BuildKit's lexer", () => {
  const variables = new Map(Object.entries({ a: 'x*y*z', é: '😀b', n: 'a\nb' }))
  for (const [word, value] of [
    ['a\\', 'a'],
    ['$é', '😀b'],
    ['${é#?}', 'b'],
    ['${a#*\\*}', 'y*z'],
    ['${a%\\**}', 'x*y'],
    ['${a//\\*/-}', 'x-y-z'],
    ['${a///-}', '-x-*-y-*-z-'],
    ['${a//*/-}', '-'],
    ['${n##*}', '\nb'],
  ] as const)
    assert.equal(expandWord(word, variables, '\\'), value, word)
  for (const word of ['${}', '${a:#x}', '${a#\\x}', '${a/x}'])
    assert.throws(() => expandWord(word, variables, '\\'), { code: 'bad-substitution' }, word)
})
