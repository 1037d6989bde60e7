/** Caches that today's docker build keeps in registries and folders, and builds for other platforms. */
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { BuildxUser } from '../../../support/current-clients.ts'
import { unpackCurrentDocker } from '../../../support/current-docker.ts'
import { DebianRegistry, hasRegistry } from '../../../support/debian-registry.ts'
import { Lab } from '../../../support/lab.ts'
import { canRunContainers } from '../../end-to-end/engine-fixture.ts'

await unpackCurrentDocker()
const skip = canRunContainers() && hasRegistry() ? false : 'needs root, a runtime and docker-registry'
const CACHE = 'localhost:5000/team/site'
let lab: Lab
let user: BuildxUser
const owned: AsyncDisposable[] = []

before(async () => {
  if (skip !== false) return
  lab = await Lab.up('shoalcaches', 1)
  owned.push(lab)
  owned.push(await DebianRegistry.start(lab, 1, { address: '127.0.0.1', port: 5000 }))
  user = new BuildxUser(lab)
  user.write({
    Dockerfile: [
      'FROM busybox AS made',
      // With a second file its layer is not that of the COPY.
      'RUN echo made | tee /other >/made',
      'FROM busybox',
      'COPY --from=made /made /',
      'RUN cat /made >/own',
    ],
    '.dockerignore': '*\n',
  })
})
after(async () => {
  for (const each of owned.splice(0).reverse()) await each[Symbol.asyncDispose]()
})

/** Makes this host one that has built nothing. */
async function forget(): Promise<void> {
  await user.ok('builder', 'prune', '-af')
  await user.ok('image', 'prune', '-f')
  await user.sh(`docker rmi -f ${CACHE}:1`)
}
/** RUN and COPY steps that came from a cache, by their stage. */
function cachedIn(output: string): readonly string[] {
  const steps = [...output.matchAll(/^#(\d+) \[([^\s\]]+) [^\]]*\] (RUN|COPY)/gm)]
  return steps
    .filter(([, id = '']) => new RegExp(`^#${id} CACHED$`, 'm').test(output))
    .map(([, , stage = '', kind = '']) => `${stage} ${kind}`)
    .sort()
}
const ALL = ['made RUN', 'stage-1 COPY', 'stage-1 RUN']

test('a host that has built nothing takes the steps of a build from a folder or a registry', { skip }, async () => {
  for (const [to, from] of [
    ['type=local,dest=cache,mode=max', 'type=local,src=cache'],
    [`type=registry,ref=${CACHE}:cache,mode=max`, `type=registry,ref=${CACHE}:cache`],
  ] as const) {
    await forget()
    assert.deepEqual(cachedIn(await user.ok('build', '--cache-to', to, '.')), [])
    await forget()
    const output = await user.ok('build', '--cache-from', from, '.')
    assert.deepEqual(cachedIn(output), ALL, output)
    assert.doesNotMatch(await user.ok('images', '-a'), /team\/site/)
  }
  await user.ok('run', '--rm', (await user.ok('images', '-aq', '--filter', 'dangling=true')).trim(), 'cat', '/own')
})

test('an image carries the steps that made its layers, with --cache-to type=inline', { skip }, async () => {
  await forget()
  await user.ok('build', '--cache-to', 'type=inline', '-t', `${CACHE}:1`, '--push', '.')
  await forget()
  const output = await user.ok('build', '--cache-from', `${CACHE}:1`, '.')
  assert.deepEqual(cachedIn(output), ['stage-1 COPY', 'stage-1 RUN'])
})

test('a cache that is not there is shown, and the build goes on', { skip }, async () => {
  await forget()
  const output = await user.ok('build', '--cache-from', `${CACHE}:none`, '.')
  assert.match(output, /importing cache manifest from localhost:5000\/team\/site:none\n[^]*ERROR: manifest for/)
})

test('a build for another processor copies files, and the rest is refused by name', { skip }, async () => {
  // An empty program for arm64.
  const program = Buffer.alloc(120)
  program.write('\x7fELF\x02\x01\x01', 'latin1')
  program.writeUInt16LE(2, 16)
  program.writeUInt16LE(process.arch === 'arm64' ? 62 : 183, 18)
  const other = process.arch === 'arm64' ? 'linux/amd64' : 'linux/arm64'
  user.write({ 'foreign/bin/sh': '' })
  writeFileSync(join(user.folder, 'foreign/bin/sh'), program, { mode: 0o755 })
  const imported = await user.sh(`tar c -C foreign bin | docker import --platform ${other} - foreign`)
  assert.equal(imported.status, 0, imported.stderr)
  user.write({
    Copying: ['FROM --platform=$BUILDPLATFORM busybox AS own', 'FROM foreign', 'COPY --from=own /bin/busybox /b'],
    Running: ['FROM foreign', 'RUN true'],
  })
  await user.ok('build', '--platform', other, '-t', 'copied', '-f', 'Copying', '.')
  assert.equal((await user.ok('inspect', '-f', '{{.Os}}/{{.Architecture}}', 'copied')).trim(), other)
  const { stderr } = await user.docker('build', '--platform', other, '-f', 'Running', '.')
  assert.match(stderr, new RegExp(`RUN for ${other} needs emulation.*qemu-user-static`))
  assert.match(await user.ok('buildx', 'ls'), /linux\/(amd64|arm64)/)
})

test('COPY --link keeps its layer when the base changes, and hides nothing of the base', { skip }, async () => {
  user.write({
    '.dockerignore': '',
    page: 'linked',
    Dockerfile: [
      'FROM busybox',
      'ARG V=1',
      'RUN mkdir -p /site && echo "$V" >/site/version',
      'COPY --link page /site/',
      'COPY --link --chown=5:6 page /site/deep/owned',
      'RUN cat /site/version /site/page',
    ],
  })
  await user.ok('build', '-t', 'linked', '.')
  const output = await user.ok('build', '-t', 'linked', '--build-arg', 'V=2', '.')
  const cached = [...output.matchAll(/^#(\d+) .*COPY --link/gm)].map(([, id]) => new RegExp(`^#${id} CACHED$`, 'm'))
  assert.equal(cached.length, 2)
  for (const line of cached) assert.match(output, line)
  const look = ['run', '--rm', 'linked', 'sh', '-c', 'cd /site; cat version page; stat -c " %u:%g" deep/owned']
  assert.equal(await lab.ok(1, ...look), '2\nlinked 5:6')
  const { status, stderr } = await user.sh(
    'docker save linked -o l.tar && docker rmi -f linked && docker load -i l.tar',
  )
  assert.equal(status, 0, stderr)
  assert.equal(await lab.ok(1, ...look), '2\nlinked 5:6')
})

test('a large context, which is listed in shards, follows each kind of change', { skip }, async () => {
  const describe = `find . -mindepth 1 | sort | xargs stat -c '%n %F %a %h'; find . -type f | sort | xargs md5sum`
  const inFolder = async (script: string): Promise<string> => {
    const { status, stdout, stderr } = await user.sh(`set -e; export LC_ALL=C; mkdir -p large; cd large; ${script}`)
    assert.equal(status, 0, stderr)
    return stdout
  }
  await inFolder(`for p in $(seq 45); do mkdir -p lib/p$p/x
    for f in $(seq 100); do echo $p-$f >lib/p$p/x/$f; done; done
    printf 'FROM busybox\\nCOPY . /src\\nWORKDIR /src\\nRUN true\\n' >Dockerfile; echo '**/*.log' >.dockerignore`)
  for (const change of [
    'true',
    'echo new >lib/p7/x/7; rm lib/p8/x/1; chmod 700 lib/p9; mkdir lib/new top; echo 1 >lib/new/f; echo >lib/p3/a.log',
    'rm -r lib/p1 lib/p2 lib/p3; echo file >lib/p2; ln -s p4 lib/p3; mv lib/p5 lib/p6/moved',
    'ln lib/p10/x/1 lib/p11/link',
    'rm lib/p11/link',
    'mv lib old; ln -s old lib',
  ]) {
    await inFolder(change)
    await user.ok('build', '-t', 'large', 'large')
    const again = await user.ok('build', '-t', 'large', 'large')
    assert.match(again, /^#(\d+) \[\S+\] COPY .*\n#\1 CACHED/m, change)
    const expected = await inFolder(`find . -name '*.log' -delete; ${describe}`)
    assert.equal(await user.ok('run', '--rm', 'large', 'sh', '-c', describe), expected, change)
  }
})
