/** COPY and ADD by today's docker, where they need real layers, a server or git. */
import assert from 'node:assert/strict'
import { spawn, type ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { sha256Hex } from '../../../../src/system/sha256.ts'
import { BuildxUser } from '../../../support/current-clients.ts'
import { unpackCurrentDocker } from '../../../support/current-docker.ts'
import { Lab } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'
import { canRunContainers } from '../../end-to-end/engine-fixture.ts'

await unpackCurrentDocker()
const skip = canRunContainers() ? false : 'needs root and a runtime'
const SERVER = 'http://127.0.0.1:8000'
const REPOSITORY = 'git://127.0.0.1/site.git'
/** Serves the file "served" under every name, and notes each request. */
const WEB = `const fs = require('node:fs')
require('node:http').createServer(({ url, headers }, response) => {
  const body = fs.readFileSync(process.argv[2] + '/served', 'utf8')
  const status = url === '/none' ? 404 : url.includes('.tgz') ? 302 : headers['if-none-match'] === body ? 304 : 200
  fs.appendFileSync(process.argv[2] + '/requests', [url, status, headers.authorization ?? '-'].join(' ') + '\\n')
  response.writeHead(status, {
    etag: body,
    location: 'http://localhost:8000/stored',
    'last-modified': 'Sun, 09 Sep 2001 01:46:40 GMT',
    'content-disposition': 'attachment; filename=suggested',
  })
  response.end(body)
}).listen(8000)`
const MANY = 'for n in $(seq 40); do echo $n >$n; done'
let lab: Lab
let user: BuildxUser
const servers: ChildProcess[] = []

before(async () => {
  if (skip !== false) return
  lab = await Lab.up('shoalcopies', 1)
  user = new BuildxUser(lab)
  user.write({ 'web.cjs': WEB, served: 'one', 'site/page': 'first\n', 'context/f': '' })
  await must(
    'cd site && git init -q -b main && git add -A && git -c user.name=a -c user.email=a@example.com commit -qm 1 && ' +
      'git -c user.name=a -c user.email=a@example.com tag -am one v1 && git clone -q --bare . ../repositories/site.git',
  )
  serve('git', 'daemon', '--listen=127.0.0.1', '--export-all', `--base-path=${join(user.folder, 'repositories')}`)
  serve(process.execPath, join(user.folder, 'web.cjs'), user.folder)
  for (const asking of [
    ['git', 'ls-remote', REPOSITORY],
    ['busybox', 'wget', '-qO-', SERVER],
  ])
    await eventually('the server answers', 60_000, async () =>
      (await lab.lab('exec', '1', ...asking)).status === 0 ? true : undefined,
    )
})
after(async () => {
  for (const server of servers) {
    const closed = once(server, 'close')
    if (server.kill()) await closed
  }
  if (skip === false) await lab[Symbol.asyncDispose]()
})

/** Runs a server on the daemon's host. */
function serve(...command: readonly string[]): void {
  const args = [lab.script, 'exec', '1', ...command]
  servers.push(spawn('bash', args, { env: { ...process.env, LAB: lab.name }, stdio: 'ignore' }))
}

async function must(script: string): Promise<string> {
  const { status, stdout, stderr } = await user.sh(script)
  assert.equal(status, 0, stderr)
  return stdout.trim()
}

/** Builds on busybox, and leaves the image's /out in the folder "out". @returns the progress */
async function build(lines: readonly string[], ...options: readonly string[]): Promise<string> {
  user.write({ Dockerfile: ['FROM busybox AS built', ...lines, 'FROM scratch', 'COPY --from=built /out /'] })
  rmSync(join(user.folder, 'out'), { recursive: true, force: true })
  return user.ok('build', '-f', 'Dockerfile', '-o', 'out', ...options, 'context')
}

/** What the server was asked during a build. */
async function requestsOf(lines: readonly string[], ...options: readonly string[]): Promise<string> {
  user.write({ requests: '' })
  await build(lines, ...options)
  return readFileSync(join(user.folder, 'requests'), 'utf8').trim()
}

test('a large directory replaces no link and no directory, alone or with other sources', { skip }, async () => {
  await must(`mkdir -p context/tree/sub/lib && cd context/tree && ${MANY}`)
  for (const sources of ['tree', 'f tree']) {
    const copy = `COPY ${sources} /out/`
    await assert.rejects(build(['RUN mkdir -p /out/sub && ln -s /bin /out/sub/lib', copy]), {
      message: /cannot copy to non-directory: \/out\/sub\/lib\n/,
    })
    await assert.rejects(build(['RUN mkdir -p /out/7', copy]), /cannot replace to directory \/out\/7 with file\n/)
  }
  await build(['RUN mkdir -p /out/sub && ln -s /bin /out/7 && touch /out/sub/old', 'COPY tree /out'])
  assert.equal(await must('cat out/7 && ls out/sub'), '7\nlib\nold')
})

test('--chmod and --chown reach all of a large directory, and nothing beside it', { skip }, async () => {
  await must(`mkdir -p context/modes/sub && cd context/modes && ln -s 7 link && ${MANY}`)
  for (const [flags, seen] of [
    ['--chmod=2770 --chown=3:4', '770 3 2770 3 2770 3 777 3'],
    ['--chmod=500', '500 0 500 0 500 0 777 0'],
    ['--chmod=a=rX', '755 0 444 0 555 0 777 0'],
  ] as const) {
    const list = "RUN mkdir /out && stat -c '%a %u' /srv/m /srv/m/7 /srv/m/sub /srv/m/link /srv | xargs >/out/seen"
    await build(['RUN mkdir -m 711 /srv', `COPY ${flags} modes /srv/m`, list])
    assert.equal(await must('cat out/seen'), `${seen} 711 0`)
  }
})

test('a large file of another stage replaces no directory', { skip }, async () => {
  const lines = ['RUN truncate -s 33M /large', 'FROM busybox AS other', 'RUN mkdir -p /out/large']
  await assert.rejects(build([...lines, 'COPY --from=built /large /out/'], '--target=other'), {
    message: /cannot replace to directory \/out\/large with file\n/,
  })
})

test('an attribute that alone has changed reaches the image, also in a large directory', { skip }, async () => {
  await must(`mkdir context/marked && cd context/marked && ${MANY}`)
  for (const value of ['one', 'two']) {
    await must(`setfattr -n user.note -v ${value} context/marked/7`)
    await build(['COPY marked /out'])
    assert.equal(await must('getfattr --only-values -n user.note out/7'), value)
  }
})

test('new directories get the group of a parent with the set-group-id bit, or the owner named', { skip }, async () => {
  await build([
    'RUN mkdir -m 2775 /g /out && chown 0:9 /g',
    'COPY f /g/copied/',
    'COPY --chown=3:4 f /g/owned/',
    'WORKDIR /g/work',
    'USER 5',
    'WORKDIR /g/users',
    'USER 0',
    "RUN stat -c '%u:%g %a' /g/* | xargs >/out/seen",
  ])
  assert.equal(await must('cat out/seen'), '0:9 2755 3:4 2755 5:5 2755 0:9 2755')
})

test('--chown applies to what an archive has, not to the directories that it implies', { skip }, async () => {
  await must('tar -cf context/site.tar site/page')
  const list = 'RUN mkdir /out && stat -c %u:%g /a /a/site /a/site/page | xargs >/out/seen'
  await build(['ADD --chown=3:4 site.tar /a', list])
  assert.equal(await must('cat out/seen'), '3:4 0:0 3:4')
})

test('a download is named by the URL as written, and its token stays with its host', { skip }, async () => {
  user.write({ token: 'secret\n' })
  const lines = [`ADD ${SERVER}/v%201.tgz?x ${SERVER}/v2.tgz ${SERVER} /out/`]
  const requests = await requestsOf(lines, '--secret', 'id=HTTP_AUTH_TOKEN_127.0.0.1,src=token')
  assert.match(requests, /^\/v2.tgz 302 Bearer secret\n\/stored 200 -$/m)
  assert.equal(
    await must("cd out && LC_ALL=C && stat -c '%n %a %Y' *"),
    ['__unnamed__', 'v 1.tgz', 'v2.tgz'].map(name => `${name} 600 1000000000`).join('\n'),
  )
  await assert.rejects(build([`ADD ${SERVER}/none /out/`]), /failed to load cache key: invalid response status 404/)
})

test('a download is fetched again only when its ETag changes, and with a checksum never', { skip }, async () => {
  const add = (flag: string, name: string): readonly string[] => [`ADD ${flag} ${SERVER}/tool /out/${name}`]
  assert.equal(await requestsOf(add('', 'a')), '/tool 200 -')
  assert.equal(await requestsOf(add('', 'b')), '/tool 304 -')
  assert.equal(await must('cat out/b'), 'one')
  user.write({ served: 'two' })
  assert.equal(await requestsOf(add('', 'b')), '/tool 200 -')
  assert.equal(await requestsOf(add(`--checksum=sha256:${sha256Hex('two')}`, 'c')), '')
  assert.equal(await must('cat out/c'), 'two')
  await assert.rejects(build(add(`--checksum=sha256:${sha256Hex('three')}`, 'c')), /digest mismatch/)
  await user.ok('builder', 'prune', '-af')
  assert.equal(await requestsOf(add('', 'b')), '/tool 200 -')
})

test('a repository keeps its tag in .git and is cached, a commit also without the server', { skip }, async () => {
  const tagged = [`ADD --keep-git-dir ${REPOSITORY}#v1 /out`]
  await build(tagged)
  assert.equal(await must('git -C out describe'), 'v1')
  assert.match(await build(tagged), /#(\d+) \[built 2\/2\] ADD[^]*#\1 CACHED/)
  await assert.rejects(build([`ADD ${REPOSITORY}#v1:page /out`]), /invalid subdir page/)
  const pinned = [`ADD ${REPOSITORY}#${await must('git -C site rev-parse HEAD')} /out`]
  await build(pinned)
  await must('mv repositories/site.git repositories/gone.git')
  await build(pinned)
  assert.equal(await must('ls -A out'), 'page')
})
