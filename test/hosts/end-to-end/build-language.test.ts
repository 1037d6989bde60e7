/** What Dockerfiles of today say, on real files, processes and repositories. */
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { createReadStream, existsSync, mkdirSync, writeFileSync } from 'node:fs'
import http from 'node:http'
import { createServer, type AddressInfo } from 'node:net'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { after, before, test, type TestContext } from 'node:test'
import type { BuildRequest, NamedContext } from '../../../src/api/engine/build-request.ts'
import { tarOf } from '../../support/tar-of.ts'
import { canRunContainers, createEngineFixture, type EngineFixture } from './engine-fixture.ts'

const skip = canRunContainers() ? false : 'needs root, busybox-static, crun or runc, and agent/monitor built'
const skipGit = skip !== false || existsSync('/usr/bin/git') ? skip : 'needs git'
let fixture: EngineFixture

before(async () => {
  if (skip !== false) return
  fixture = await createEngineFixture()
})
after(async () => {
  if (skip === false) await fixture[Symbol.asyncDispose]()
})

const REQUEST: BuildRequest = {
  dockerfile: '',
  tags: [],
  quiet: false,
  noCache: false,
  cacheFrom: [],
  pull: false,
  removeContainers: true,
  alwaysRemoveContainers: true,
  buildArgs: {},
  labels: {},
  target: '',
  platform: '',
  hostConfig: { NetworkMode: 'none' },
  registryAuth: {},
  secrets: new Map(),
  buildId: '',
}

/** Builds on busybox. @returns what it printed */
async function build(
  lines: string,
  files: Readonly<Record<string, string>> = {},
  more: Partial<BuildRequest> = {},
): Promise<string> {
  const request = { ...REQUEST, ...more }
  const context = await tarOf(Object.entries({ Dockerfile: `FROM busybox\n${lines}`, ...files }))
  const output: string[] = []
  const signal = new AbortController().signal
  for await (const { stream, error } of fixture.engine.builder.build(request, Readable.from([context]), signal)) {
    assert.equal(error, undefined)
    if (typeof stream === 'string') output.push(stream)
  }
  return output.join('')
}

test('COPY takes what --exclude leaves, with the directories that --parents keeps', { skip }, async () => {
  const files = { 'dir/a.md': '', 'dir/a.txt': '', 'dir/sub/b.md': '', 'dir/sub/b.txt': '' }
  const output = await build(
    'COPY --exclude=*.md dir /one/\nCOPY --parents --exclude=**/*.md dir/./sub dir/a.* /two/\nRUN ls -R /one /two',
    files,
  )
  assert.match(output, /\/one:\na\.txt\nsub\n\n\/one\/sub:\nb\.md\nb\.txt\n/)
  assert.match(output, /\/two:\ndir\nsub\n\n\/two\/dir:\na\.txt\n\n\/two\/sub:\nb\.txt\n/)
})

test('an image may have the same layer twice', { skip }, async () => {
  const lines = 'COPY f /f\nRUN rm /f\nCOPY f /f\nRUN cat /f'
  assert.match(await build(lines, { f: 'again\n' }), /\nagain\n/)
})

test('a cache mount begins with the files of the stage that it names', { skip }, async () => {
  const lines =
    'FROM busybox AS base\nRUN mkdir -p /c/d && echo first > /c/d/log\nFROM busybox\nARG RUN\n' +
    'RUN --mount=type=cache,target=/cache,from=base,source=/c/d echo $RUN >> /cache/log && cat /cache/log'
  const inBase = (run: string): Promise<string> => build(lines, {}, { buildArgs: { RUN: run } })
  const text = (output: string): string => /\n(first\n[^]*?) ---> Removed/.exec(output)?.[1] ?? output
  assert.equal(text(await inBase('1')), 'first\n1\n')
  assert.equal(text(await inBase('2')), 'first\n1\n2\n')
  const inside = 'RUN --mount=type=cache,id=nested,target=/c'
  const nested = `${inside} mkdir /c/sub; echo deep > /c/sub/f; ln -s /etc /c/out\n${inside}`
  assert.match(await build(`${nested},source=sub cat /c/f`), /\ndeep\n/)
  await assert.rejects(build(`${inside},source=out ls /c`), /out is no directory in the cache/)
  const other = 'RUN --mount=type=cache,target=/cache,id=shared'
  await build(`${other} echo mine > /cache/x`, {}, { buildArgs: { BUILDKIT_CACHE_MOUNT_NS: 'team' } })
  assert.match(await build(`${other} ls /cache | wc -l`), /\n0\n/)
})

test('a step runs privileged only if its client may and does grant it', { skip }, async () => {
  const mounts = 'mkdir /m && mount -t tmpfs none /m && echo mounted'
  const insecure = { entitlements: ['security.insecure'] }
  assert.match(await build(`RUN --security=insecure ${mounts}`, {}, insecure), /mounted/)
  await assert.rejects(build(`RUN --security=insecure ${mounts}`), { code: 'entitlement-denied' })
  assert.match(await build(`RUN ${mounts} || echo refused`, {}, insecure), /refused/)
})

test("a step sees the client's SSH agent as a socket, and leaves nothing of it", { skip }, async t => {
  const path = join(fixture.root, 'agent.sock')
  const server = createServer().listen(path)
  t.after(() => server.close())
  const closed: string[] = []
  const openAgent: BuildRequest['openAgent'] = async id =>
    id === 'default' ? { path, [Symbol.asyncDispose]: async () => void closed.push(id) } : undefined
  const look = 'test -S $SSH_AUTH_SOCK && ls -ln $SSH_AUTH_SOCK'
  const output = await build(
    `RUN --mount=type=ssh,uid=7,mode=0640 ${look}\nRUN ls -d /run/buildkit || true`,
    {},
    { openAgent },
  )
  assert.match(output, /srw-r----- +1 7 +0 .*\/run\/buildkit\/ssh_agent\.0\n/)
  assert.match(output, /ls: \/run\/buildkit: No such file/)
  assert.deepEqual(closed, ['default'])
  assert.match(
    await build(
      'RUN --mount=type=ssh,id=none [ -e "$SSH_AUTH_SOCK" ] || echo "without: $SSH_AUTH_SOCK"',
      {},
      { openAgent },
    ),
    /^without: \/run\/buildkit\/ssh_agent.0\n/m,
  )
  await assert.rejects(build('RUN --mount=type=ssh,required true'), { code: 'no-such-agent' })
})

test('BUILDKIT_SANDBOX_HOSTNAME names the host that steps see', { skip }, async () => {
  assert.match(await build('RUN hostname', {}, { buildArgs: { BUILDKIT_SANDBOX_HOSTNAME: 'builder' } }), /\nbuilder\n/)
})

test('a named context takes the place of an image, a stage and a folder to copy from', { skip }, async () => {
  const folder = join(fixture.root, 'named')
  mkdirSync(join(folder, 'bin'), { recursive: true })
  execFileSync('cp', ['/bin/busybox', join(folder, 'bin/sh')])
  writeFileSync(join(folder, 'note'), 'from a folder\n')
  const contexts = new Map<string, NamedContext>([
    ['files', { kind: 'folder', open: async () => ({ root: folder, [Symbol.asyncDispose]: async () => undefined }) }],
    ['base', { kind: 'image', reference: 'busybox' }],
    ['tools', { kind: 'image', reference: 'busybox' }],
  ])
  const logs: string[] = []
  const lines = [
    'FROM nowhere/base AS tools',
    'RUN this is not run',
    'FROM base AS first',
    'COPY --from=files note /copied',
    'RUN cat /copied',
    'FROM files',
    'COPY --from=tools /etc/passwd /etc/',
    'COPY --from=first /copied /copied',
    'RUN ["/bin/sh", "-c", "echo is base: $PATH; read line </note; echo $line"]',
  ]
  const step = { log: (text: string) => void logs.push(text), cached: () => undefined, end: () => undefined }
  await fixture.engine.builder.solve(
    { ...REQUEST, contexts, dockerfileText: lines.join('\n') },
    Readable.from([await tarOf([['x', '']])]),
    { begin: () => step },
    new AbortController().signal,
  )
  assert.match(logs.join(''), /from a folder\n[^]*is base: \/usr[^]*from a folder\n/)
})

/** A repository with two commits, a tag and a branch, served as static files. @returns its address */
async function repository(t: TestContext): Promise<{ readonly address: string; readonly commit: string }> {
  const folder = join(fixture.root, `repository-${t.name.length}`)
  const git = (...args: readonly string[]): string =>
    execFileSync('git', ['-c', 'user.name=a', '-c', 'user.email=a@example.com', ...args], {
      cwd: folder,
      encoding: 'utf8',
    }).trim()
  mkdirSync(join(folder, 'docs'), { recursive: true })
  git('init', '-q', '-b', 'main')
  writeFileSync(join(folder, 'run.sh'), '#!/bin/sh\n', { mode: 0o755 })
  writeFileSync(join(folder, 'docs/a.md'), 'one\n')
  git('add', '.')
  git('commit', '-qm', 'one')
  git('tag', 'v1')
  writeFileSync(join(folder, 'docs/a.md'), 'two\n')
  git('commit', '-qam', 'two')
  git('update-server-info')
  const server = http.createServer((request, response) => {
    const file = join(folder, '.git', decodeURIComponent((request.url ?? '').replace(/^\/site\.git|\?.*$/g, '')))
    createReadStream(file)
      .on('error', () => response.writeHead(404).end())
      .pipe(response)
  })
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  t.after(() => server.close())
  return {
    address: `http://127.0.0.1:${(server.address() as AddressInfo).port}/site.git`,
    commit: git('rev-parse', 'v1'),
  }
}

test('ADD checks a repository out, at a tag, a directory or a commit', { skip: skipGit }, async t => {
  const { address, commit } = await repository(t)
  const output = await build(
    `ADD ${address} /all\nADD ${address}#v1:docs /docs/\nADD --keep-git-dir --checksum=${commit.slice(0, 9)} ` +
      `${address}#v1 /kept\nADD ${address}?tag=v1&subdir=docs /query\n` +
      'RUN ls -A /all /docs; cat /all/docs/a.md /docs/a.md /query/a.md; ls -ln /all/run.sh; ls /kept/.git/HEAD',
  )
  assert.match(
    output,
    /\/all:\ndocs\nrun\.sh\n\n\/docs:\na\.md\ntwo\none\none\n-rwxr-xr-x +1 0 +0 .*\n\/kept\/\.git\/HEAD\n/,
  )
  await assert.rejects(build(`ADD --checksum=${'0'.repeat(40)} ${address} /x`), /expected checksum to match/)
  await assert.rejects(build(`ADD ${address}#nobody /x`), /does not contain ref nobody/)
  await assert.rejects(build(`COPY ${address} /x`), /source can't be a git ref for COPY/)
})
