import assert from 'node:assert/strict'
import { mkdir, mkdtemp, rm, symlink, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test, type TestContext } from 'node:test'
import { BuildArguments } from '../dockerfile/build-arguments.ts'
import { takeDockerfile } from './build-context.ts'
import { applyMetadata, type MetadataInstruction, type StageConfig } from '../dockerfile/metadata.ts'
import { nodeOf, parseDockerfile } from '../dockerfile/parse-dockerfile.ts'
import { readInstruction } from '../dockerfile/read-instruction.ts'
import { CLASSIC } from './dialect.ts'
import { splitFrames } from './run/split-frames.ts'
import { buildKeyOf } from './classic/step-image.ts'

const EMPTY: StageConfig = { config: {}, author: '', hasCmd: false }
const args = (given: Readonly<Record<string, string>> = {}): BuildArguments =>
  new BuildArguments(new Map(Object.entries(given)), 'amd64', CLASSIC)

/** The configuration of a stage after these lines, and the comment in its last history entry. */
function after(
  lines: string,
  given: Readonly<Record<string, string>> = {},
): { readonly stage: StageConfig; readonly comment: string } {
  const context = { args: args(given), escape: '\\' }
  return parseDockerfile(lines).nodes.reduce(
    (state, node) => applyMetadata(state.stage, readInstruction(node, '\\') as MetadataInstruction, context),
    { stage: EMPTY, comment: '' },
  )
}

async function tree(t: TestContext, files: Readonly<Record<string, string | Buffer>>): Promise<string> {
  const root = await mkdtemp(join(tmpdir(), 'shoal-build-'))
  t.after(() => rm(root, { recursive: true }))
  for (const [path, text] of Object.entries(files)) {
    await mkdir(join(root, path, '..'), { recursive: true })
    await writeFile(join(root, path), text)
  }
  return root
}

test('a build writes the configuration and history of the classic builder', () => {
  const { stage } = after(
    'ENV A=1 B="two words"\nENV A=$B-x C=$A\nLABEL "a b"=c\nEXPOSE 80 90-91/udp 8080:70\nVOLUME /v\nUSER ' +
      'u\nSTOPSIGNAL SIGKILL\nENTRYPOINT ["e"]\nCMD echo hi',
  )
  assert.deepEqual(stage.config, {
    Env: ['A=two words-x', 'B=two words', 'C=1'],
    Labels: { 'a b': 'c' },
    ExposedPorts: { '80/tcp': {}, '90/udp': {}, '91/udp': {}, '70/tcp': {} },
    Volumes: { '/v': {} },
    User: 'u',
    StopSignal: 'SIGKILL',
    Entrypoint: ['e'],
    Cmd: ['/bin/sh', '-c', 'echo hi'],
  })
  assert.equal(after('CMD ["a","b c"]').comment, 'CMD ["a" "b c"]')
  assert.equal(after('ENV A=1 B="two words"').comment, 'ENV A=1 B=two words')
  assert.equal(
    after('HEALTHCHECK --interval=90s --retries=3 CMD true').comment,
    'HEALTHCHECK &{[CMD-SHELL true] 1m30s 0s 0s 0s 3}',
  )
})

test("ENTRYPOINT resets the CMD of the base image, but not the stage's own", () => {
  assert.equal(
    applyMetadata(
      { ...EMPTY, config: { Cmd: ['x'] } },
      readInstruction(nodeOf('ENTRYPOINT ["e"]', 1), '\\') as MetadataInstruction,
      { args: args(), escape: '\\' },
    ).stage.config.Cmd,
    null,
  )
  assert.deepEqual(after('CMD ["x"]\nENTRYPOINT ["e"]').stage.config.Cmd, ['x'])
})

test('an instruction with an invalid value is refused with that value in the error', () => {
  assert.throws(() => after('EXPOSE abc'), { message: 'Invalid containerPort: abc' })
  assert.throws(() => after('STOPSIGNAL FOO'), { message: 'invalid signal: FOO' })
})

test('a cache key covers everything that affects the step, independent of key order', () => {
  const key = (stage: Partial<StageConfig>, createdBy = 'x'): string => buildKeyOf(createdBy, { ...EMPTY, ...stage })
  assert.equal(key({ config: { Labels: { a: '1', b: '2' } } }), key({ config: { Labels: { b: '2', a: '1' } } }))
  assert.notEqual(key({ config: { Env: ['a', 'b'] } }), key({ config: { Env: ['b', 'a'] } }))
  assert.notEqual(key({}), key({ author: 'me' }))
  assert.notEqual(key({}), key({}, 'y'))
})

test('.dockerignore can remove the Dockerfile from the context', async t => {
  const root = await tree(t, { Dockerfile: 'FROM x', '.dockerignore': '# comment\n*\n!keep\n', keep: '' })
  assert.equal(await takeDockerfile(root, ''), 'FROM x')
  await assert.rejects(takeDockerfile(root, ''), { message: 'Cannot locate specified Dockerfile: Dockerfile' })
})

test('a Dockerfile that links out of the context is not found', async t => {
  const root = await tree(t, { x: '' })
  await symlink('/etc/passwd', join(root, 'Dockerfile'))
  await assert.rejects(takeDockerfile(root, 'Dockerfile'), { code: 'no-dockerfile' })
})

test('the frame splitter separates stdout and stderr without splitting a character', async () => {
  const frame = (stream: number, bytes: Buffer): Buffer => {
    const header = Buffer.alloc(8)
    header[0] = stream
    header.writeUInt32BE(bytes.length, 4)
    return Buffer.concat([header, bytes])
  }
  const umlaut = Buffer.from('ü')
  const all = Buffer.concat([
    frame(1, umlaut.subarray(0, 1)),
    frame(2, Buffer.from('err')),
    frame(1, umlaut.subarray(1)),
  ])
  const pieces = []
  for await (const piece of splitFrames(
    (async function* () {
      for (const byte of all) yield Buffer.from([byte])
    })(),
  ))
    pieces.push(piece)
  assert.deepEqual(pieces, [
    { isError: true, text: 'err' },
    { isError: false, text: 'ü' },
  ])
})

test('a Dockerfile in UTF-16 is read, and one with an invalid character is refused with its position', async t => {
  const text = '# für alle\r\nFROM busybox\r\nLABEL a=é\r\n'
  const root = await tree(t, {
    Dockerfile: Buffer.from(`\ufeff${text}`, 'utf16le'),
    old: Buffer.from(text, 'latin1'),
    comment: Buffer.from(text.replace('é', 'e'), 'latin1'),
  })
  assert.equal(await takeDockerfile(root, ''), text.replaceAll('\r', ''))
  assert.match(await takeDockerfile(root, 'comment'), /^# f.r alle\nFROM busybox\nLABEL a=e\n$/)
  await assert.rejects(takeDockerfile(root, 'old'), {
    code: 'bad-dockerfile',
    message: /^old:3:9: the byte 0xE9 is not/,
  })
})
