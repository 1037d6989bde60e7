/** Where the files of a build by today's docker come from: folders, images, repositories, addresses, other builds. */
import assert from 'node:assert/strict'
import { spawn, type ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { BuildxUser } from '../../../support/current-clients.ts'
import { unpackCurrentDocker } from '../../../support/current-docker.ts'
import { Lab } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'
import { canRunContainers } from '../../end-to-end/engine-fixture.ts'

await unpackCurrentDocker()
const skip = canRunContainers() && existsSync('/usr/bin/git') ? false : 'needs root, a runtime and git'
const REPOSITORY = 'git://127.0.0.1/site.git'
let lab: Lab
let user: BuildxUser
const servers: ChildProcess[] = []

before(async () => {
  if (skip !== false) return
  lab = await Lab.up('shoalcontexts', 1)
  user = new BuildxUser(lab)
  user.write({
    'site/Dockerfile': ['FROM busybox', 'COPY . /site', 'RUN cat /site/page && ls -A /site'],
    'site/page': 'first\n',
    'site/sub/Dockerfile': ['FROM busybox', 'RUN echo in the sub directory'],
    'site/docker-bake.hcl': 'target "default" { tags = ["baked-from-git"] }\n',
  })
  const commit = 'git add -A && git -c user.name=a -c user.email=a@example.com commit -qm'
  const { status, stderr } = await user.sh(
    `cd site && git init -q -b main && ${commit} 1 && git tag v1 && echo second >page && ${commit} 2 && ` +
      'git clone -q --bare . ../repositories/site.git && touch ../repositories/site.git/git-daemon-export-ok',
  )
  assert.equal(status, 0, stderr)
  const path = join(user.folder, 'repositories')
  serve('git', 'daemon', '--listen=127.0.0.1', `--base-path=${path}`)
  serve('busybox', 'httpd', '-f', '-p', '127.0.0.1:8000', '-h', user.folder)
  await eventually('git answers', 20_000, async () =>
    (await lab.lab('exec', '1', 'git', 'ls-remote', REPOSITORY)).status === 0 ? true : undefined,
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

test('docker build takes a repository, a branch or tag of it, and a directory in it', { skip }, async () => {
  const latest = await user.ok('build', REPOSITORY)
  assert.match(latest, / second\n/)
  assert.doesNotMatch(latest, / \.git\n/)
  assert.match(await user.ok('build', `${REPOSITORY}#v1`), / first\n/)
  assert.match(await user.ok('build', `${REPOSITORY}#main:sub`), / in the sub directory\n/)
  assert.match(await user.ok('build', '--build-arg', 'BUILDKIT_CONTEXT_KEEP_GIT_DIR=1', REPOSITORY), / \.git\n/)
  const { status, stderr } = await user.docker('build', `${REPOSITORY}#none`)
  assert.notEqual(status, 0)
  assert.match(stderr, /none/)
})

/** Serves repositories to who sends the header. */
const PRIVATE_SERVER = `
const { readFile } = require('node:fs')
const [, header, root] = process.argv
require('node:http').createServer(({ headers, url }, answer) => {
  if (headers.authorization !== header) return answer.writeHead(401, { 'www-authenticate': 'Basic' }).end()
  readFile(root + url.split('?')[0], (error, data) => error ? answer.writeHead(404).end() : answer.end(data))
}).listen(8001, '127.0.0.1')`

test('docker build reads a private repository with the token that the client lends it', { skip }, async () => {
  const token = `token-${process.pid}`
  const header = `basic ${Buffer.from(`x-access-token:${token}`).toString('base64')}`
  await user.sh('git -C repositories/site.git update-server-info')
  serve(process.execPath, '-e', PRIVATE_SERVER, header, join(user.folder, 'repositories'))
  const url = 'http://127.0.0.1:8001/site.git'
  await eventually('the server answers', 20_000, async () =>
    (await lab.lab('exec', '1', 'curl', '-s', url)).status === 0 ? true : undefined,
  )
  const refused = await user.docker('build', url)
  assert.match(refused.stderr, /could not read Username|Authentication failed/)
  const build = async (secret: string, value: string, ...args: readonly string[]): Promise<string> => {
    const { status, stdout } = await user.sh(
      `VALUE='${value}' docker build --no-cache --secret id=${secret},env=VALUE "$@" 2>&1`,
      ...args,
    )
    assert.equal(status, 0, stdout)
    return stdout
  }
  assert.match(await build('GIT_AUTH_TOKEN', token, `${url}#v1`), / first\n/)
  assert.match(await build('GIT_AUTH_HEADER.127.0.0.1:8001', header, url), / second\n/)
  user.write({ Adding: ['FROM busybox', `ADD --keep-git-dir=true ${url} /site`, 'RUN cat /site/page'] })
  assert.match(await build('GIT_AUTH_TOKEN', token, '-f', 'Adding', '.'), / second\n/)
  const { stdout } = await lab.lab('exec', '1', 'grep', '-rlaF', token, join(lab.folder, 'h1/data'))
  assert.equal(stdout, '')
})

test('docker build takes an archive or a Dockerfile from an address, and from standard input', { skip }, async () => {
  await user.sh('tar cf site.tar -C site Dockerfile page')
  assert.match(await user.ok('build', '--no-cache', 'http://127.0.0.1:8000/site.tar'), / second\n/)
  assert.match(
    await user.ok('build', '--no-cache', 'http://127.0.0.1:8000/site/sub/Dockerfile'),
    / in the sub directory\n/,
  )
  assert.match((await user.sh('docker build --no-cache - <site.tar 2>&1')).stdout, / second\n/)
  assert.match((await user.sh('docker build --no-cache - <site/sub/Dockerfile 2>&1')).stdout, / in the sub directory\n/)
  assert.match(
    (await user.sh('docker build --no-cache -f - site <site/sub/Dockerfile 2>&1')).stdout,
    / in the sub directory\n/,
  )
})

test('--build-context names folders, images and repositories for FROM and COPY --from', { skip }, async () => {
  user.write({
    Dockerfile: [
      'FROM base',
      'COPY --from=files . /files',
      'COPY --from=source page /page',
      'RUN cat /mark /page; ls /files',
    ],
    'mark/Dockerfile': ['FROM busybox', 'RUN echo marked >/mark'],
    'files/kept': '',
    'files/ignored': '',
    'files/.dockerignore': 'ignored\n',
  })
  await user.ok('build', '-t', 'marked', 'mark')
  const base = ['--build-context', 'base=docker-image://marked']
  const output = await user.ok(
    'build',
    ...base,
    '--build-context',
    'files=files',
    '--build-context',
    `source=${REPOSITORY}#v1`,
    '.',
  )
  assert.match(output, / marked\n[^]* first\n[^]* kept\n/)
  assert.doesNotMatch(output, / ignored\n/)
  const layout = await user.docker('build', ...base, '--build-context', 'files=oci-layout://none', '.')
  assert.notEqual(layout.status, 0)
})

test('--no-cache-filter builds only the named stages again', { skip }, async () => {
  user.write({
    Dockerfile: [
      'FROM busybox AS one',
      'RUN echo 1 >/one',
      'FROM busybox AS two',
      'COPY --from=one /one /',
      'RUN echo 2',
    ],
  })
  await user.ok('build', '.')
  const output = await user.ok('build', '--no-cache-filter', 'two', '.')
  const steps = new Map(
    [...output.matchAll(/#(\d+) \[(one|two) [^\]]*\] RUN/g)].map(([, id = '', stage]) => [stage, id]),
  )
  assert.match(output, new RegExp(`#${steps.get('one')} CACHED`))
  assert.match(output, new RegExp(`#${steps.get('two')} DONE`))
})

test('bake links targets, shares their context, and reads its file from a repository', { skip }, async () => {
  const library = 'FROM busybox\\nCOPY site/page /page\\nENV OF=library'
  const app = 'FROM library\\nCOPY --from=library /page /copy\\nCOPY site /site\\nRUN cat /copy; echo $OF'
  user.write({
    'docker-bake.hcl': [
      `target "library" { dockerfile-inline = "${library}" }`,
      `target "default" {\n  contexts = { library = "target:library" }\n  dockerfile-inline = "${app}"\n}`,
    ],
  })
  assert.match(await user.ok('buildx', 'bake'), / second\n[^]* library\n/)
  await user.ok('buildx', 'bake', REPOSITORY)
  await user.ok('inspect', 'baked-from-git')
})

test('--build-context takes an image from an OCI layout, which stays there', { skip }, async () => {
  user.write({
    Base: ['FROM busybox', 'ENV FROM_LAYOUT=yes', 'RUN echo "from the layout" >/mark'],
    Dockerfile: ['FROM base', 'COPY --from=base /mark /copied', 'RUN cat /copied; echo "env $FROM_LAYOUT"'],
  })
  const images = await lab.ok(1, 'images', '-aq')
  const made = await user.sh(
    'docker build -f Base -t base:1 -o type=oci,dest=base.tar,compression=zstd . && mkdir layout && ' +
      'tar x -C layout -f base.tar && grep -l "tar+zstd" layout/blobs/sha256/*',
  )
  assert.equal(made.status, 0, made.stderr)
  for (const name of ['layout:1', `layout@${/"digest":"(sha256:\w+)"/.exec(await index())?.[1]}`]) {
    await user.ok('builder', 'prune', '-af')
    const output = await user.ok('build', '--build-context', `base=oci-layout://${user.folder}/${name}`, '-o', 'o', '.')
    assert.match(output, / from the layout\n[^]* env yes\n/)
  }
  assert.equal(await lab.ok(1, 'images', '-aq'), images)
})
const index = async (): Promise<string> => (await user.sh('cat layout/index.json')).stdout
