/** What today's docker build asks for besides a Dockerfile: options of outputs, caches, policies and prunes. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { BuildxUser } from '../../../support/current-clients.ts'
import { CURRENT_DOCKER, unpackCurrentDocker } from '../../../support/current-docker.ts'
import { DebianRegistry, hasRegistry } from '../../../support/debian-registry.ts'
import { Lab } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'
import { canRunContainers } from '../../end-to-end/engine-fixture.ts'

await unpackCurrentDocker()
const skip = canRunContainers() && hasRegistry() ? false : 'needs root, a runtime and docker-registry'
const SITE = 'localhost:5000/site'
const BOTH = '--platform linux/amd64,linux/arm64'
let lab: Lab
let user: BuildxUser
let registry: DebianRegistry
const owned: AsyncDisposable[] = []

before(async () => {
  if (skip !== false) return
  owned.push((lab = await Lab.up('shoaloutputs', 1)))
  owned.push((registry = await DebianRegistry.start(lab, 1, { address: '127.0.0.1', port: 5000 })))
  user = new BuildxUser(lab)
  user.write({
    Dockerfile: ['FROM busybox', 'RUN echo made >/made'],
    Files: ['FROM scratch', 'ARG TARGETARCH', 'COPY Files /bin/$TARGETARCH'],
  })
})
after(async () => {
  for (const each of owned.splice(0).reverse()) await each[Symbol.asyncDispose]()
})

/** @returns standard output and error of a script that succeeds */
async function sh(script: string): Promise<string> {
  const { status, stdout, stderr } = await user.sh(`set -e; export LC_ALL=C TZ=UTC; ${script}`)
  assert.equal(status, 0, `${script}: ${stderr}`)
  return `${stdout}${stderr}`.trim()
}
const fails = (script: string): Promise<string> => sh(`if ${script}; then exit 1; fi`)

interface Document {
  readonly mediaType: string
  readonly artifactType?: string
  readonly digest: string
  readonly annotations?: Readonly<Record<string, string>>
  readonly manifests: readonly Document[]
  readonly layers: readonly Document[]
}
const jsonAt = <T = Document>(path: string): T => JSON.parse(readFileSync(join(user.folder, path), 'utf8')) as T
async function pushed(reference: string): Promise<Document> {
  const name = `docker://${SITE}${reference.includes(':') ? '@' : ':'}${reference}`
  const { stdout } = await lab.lab('exec', '1', 'skopeo', 'inspect', '--tls-verify=false', '--raw', name)
  return JSON.parse(stdout) as Document
}

test('annotations reach the registry, and a build that is only loaded says that it has none', { skip }, async () => {
  await sh(`docker build --annotation a=1 --annotation index:b=2 --push -t ${SITE} .`)
  const index = await pushed('latest')
  assert.deepEqual(index.annotations, { b: '2' })
  assert.deepEqual((await pushed(index.manifests[0]?.digest ?? '')).annotations, { a: '1' })
  assert.match(await sh('docker build --annotation a=1 --load -t loaded .'), /annotations are not kept here/)
})

test('a push has the compression and media types that were asked for, and can be pulled', { skip }, async () => {
  for (const [options, type] of [
    ['compression=gzip', 'docker.image.rootfs.diff.tar.gzip'],
    ['oci-mediatypes=true,compression-level=1,registry.insecure=true', 'oci.image.layer.v1.tar+gzip'],
    ['compression=zstd,force-compression=true,compression-level=20', 'oci.image.layer.v1.tar+zstd'],
    ['compression=uncompressed,force-compression=true,oci-mediatypes=true', 'oci.image.layer.v1.tar'],
  ] as const) {
    await sh(`docker build --no-cache --provenance=false -o type=registry,name=${SITE}:c,store=false,${options} .`)
    assert.equal((await pushed('c')).layers.at(-1)?.mediaType, `application/vnd.${type}`)
    assert.equal(await sh(`docker images -q ${SITE}:c; docker builder prune -af >/dev/null`), '')
    assert.match(await sh(`docker run --rm ${SITE}:c cat /made; docker rmi ${SITE}:c`), /^made/)
  }
  await sh(`docker build -o type=registry,name=${SITE}:artifact,oci-artifact=true .`)
  assert.match((await pushed((await pushed('artifact')).manifests[1]?.digest ?? '')).artifactType ?? '', /attestation/)
  assert.match(await fails('docker build -o type=image,colour=red .'), /option colour of an output of type image/)
})

test('an OCI layout may be a folder, and an archive of type docker can be loaded', { skip }, async () => {
  await sh('docker build -t laid -o type=oci,dest=layout,tar=false -o type=docker,dest=d.tar,compression=zstd .')
  assert.equal(jsonAt('layout/index.json').manifests[0]?.mediaType, 'application/vnd.oci.image.manifest.v1+json')
  await sh('skopeo copy oci:layout dir:copied')
  assert.match(await sh('docker load -i d.tar; docker run --rm laid cat /made'), /made$/)
})

test('rewrite-timestamp gives equal images of builds at different times, on the same base', { skip }, async () => {
  user.write({ Dated: ['FROM busybox', 'RUN touch /now && touch -d @5 /old && touch -d @$((2000 + $RANDOM)) /any'] })
  const build = 'SOURCE_DATE_EPOCH=1000 docker build -q --no-cache -f Dated -o type=image,rewrite-timestamp=true'
  assert.equal(await sh(`${build} -t dated .`), await sh(`${build} -t dated .`))
  assert.equal(await sh('docker run --rm dated stat -c %Y /now /old'), '1000\n5')
  const layers = await sh('docker inspect -f "{{index .RootFS.Layers 0}}" dated busybox | uniq | wc -l')
  assert.equal(layers, '1')
})

test('exported files have their owners, modes, links and attributes, and the time of the epoch', { skip }, async () => {
  await sh('echo >noted; setfattr -n user.note -v kept noted; tar c --xattrs -f noted.tar noted')
  user.write({
    Kinds: [
      'ARG SOURCE_DATE_EPOCH=60',
      'FROM busybox AS made',
      'RUN mkdir /o && cd /o && echo 1 >f && chown 5:6 f && chmod 4750 f && ln f h && ln -s f l && mkfifo p',
      'FROM scratch',
      'COPY --from=made /o /',
      'ADD noted.tar /',
    ],
  })
  await sh('docker build -f Kinds -o kinds -o type=tar,dest=kinds.tar .')
  assert.deepEqual((await sh('tar tv --numeric-owner -f kinds.tar | tr -s " "')).split('\n'), [
    '-rwsr-x--- 5/6 2 1970-01-01 00:01 f',
    'hrwsr-x--- 5/6 0 1970-01-01 00:01 h link to f',
    'lrwxrwxrwx 0/0 0 1970-01-01 00:01 l -> f',
    '-rw-r--r-- 0/0 1 1970-01-01 00:01 noted',
    'prw-r--r-- 0/0 0 1970-01-01 00:01 p',
  ])
  assert.match(await sh('tar tvv --xattrs -f kinds.tar'), /user\.note/)
  assert.equal(
    await sh('stat -c "%a %h %Y" kinds/h; getfattr --only-values -n user.note kinds/noted'),
    '4750 2 60\nkept',
  )
})

test('files of several platforms are in folders or merged, with provenance on request', { skip }, async () => {
  assert.equal(
    await sh(`docker build -q ${BOTH} -f Files -o - . | tar t | grep 'bin/.'`),
    'linux_amd64/bin/amd64\nlinux_arm64/bin/arm64',
  )
  await sh(`docker build ${BOTH} -f Files --provenance=mode=max -o type=local,dest=merged,platform-split=false .`)
  assert.equal(
    await sh('cd merged; echo bin/* *.json'),
    'bin/amd64 bin/arm64 provenance.linux_amd64.json provenance.linux_arm64.json',
  )
  assert.equal(
    jsonAt<{ subject: { name: string }[] }>('merged/provenance.linux_arm64.json').subject[0]?.name,
    'bin/arm64',
  )
  const same = `docker build ${BOTH} -f Files --build-arg TARGETARCH=one -o type=local,dest=x,platform-split=false .`
  assert.match(await fails(same), /cannot overwrite bin\/one/)
  assert.match(await sh('docker build -q -f Files --build-arg BUILDKIT_MULTI_PLATFORM=1 -o - . | tar t'), /^linux_/)
})

test('a cache with damaged layers is a miss, and one that is not supported is named', { skip }, async () => {
  user.write({ Random: ['FROM busybox', 'RUN head -c 9 /dev/urandom | md5sum >/value'] })
  const value = (flags: string): Promise<string> =>
    sh(`docker builder prune -af >log; docker build -f Random ${flags} -o v . 2>log; cat v/value`)
  const places = [`type=registry,ref=${SITE}:cache`, 'type=local,src=cache,dest=cache']
  const first = await value(places.map(place => `--cache-to ${place}`).join(' '))
  for (const place of places) assert.equal(await value(`--cache-from ${place}`), first)
  const hex = (await pushed('cache')).layers[0]?.digest.slice('sha256:'.length) ?? ''
  const stored = `${registry.folder}/data/docker/registry/v2/blobs/sha256/${hex.slice(0, 2)}/${hex}/data`
  await sh(`for blob in ${stored} cache/blobs/sha256/${hex}; do printf x | dd of=$blob bs=1 seek=40 conv=notrunc; done`)
  for (const place of places) {
    assert.notEqual(await value(`--cache-from ${place}`), first)
    assert.match(await sh('cat log'), /importing cache layer[^]*ERROR/)
  }
  const s3 = 'type=s3,bucket=none,region=none,access_key_id=a,secret_access_key=b'
  assert.match(await fails(`docker build --cache-to ${s3} .`), /--cache-to type=s3 is not supported by shoal/)
  const skipped = await sh(`docker build --cache-from ${s3} --cache-to ${s3},ignore-error=true .`)
  for (const flag of ['from', 'to']) assert.match(skipped, new RegExp(`--cache-${flag} type=s3 is not supported`))
})

test('a source policy denies and replaces images and downloads, also those of a cached build', { skip }, async () => {
  const under = (rules: readonly object[], flags: string): string => {
    user.write({ 'policy.json': JSON.stringify({ rules }) })
    return `EXPERIMENTAL_BUILDKIT_SOURCE_POLICY=policy.json docker build ${flags} .`
  }
  const deny = (identifier: string) => ({ action: 'DENY', selector: { identifier } })
  const convert = (from: string, to: string) => ({ ...deny(from), action: 'CONVERT', updates: { identifier: to } })
  user.write({
    Other: ['FROM localhost:5000/none', 'RUN cat /made'],
    Download: ['FROM scratch', 'ADD http://localhost:5000/none /answer'],
  })
  await sh(`docker build --push -t ${SITE}:base . && docker rmi ${SITE}:base`)
  assert.match(await fails(under([deny('docker-image://*busybox*')], '')), /busybox:latest" denied by policy/)
  assert.match(await fails(under([deny('local://*')], '')), /source "local:\/\/dockerfile" denied by policy/)
  const image = convert('docker-image://localhost:5000/none:*', `docker-image://${SITE}:base`)
  assert.match(await fails(under([image, deny('*@sha256:*')], '-f Other')), /site:base@sha256:\w+" denied/)
  assert.match(await sh(under([image], '-f Other')), / made\n/)
  const download = convert('http://localhost:5000/none', 'http://localhost:5000/v2/')
  assert.match(await sh(`${under([download], '-q -f Download -o got')}; cat got/answer`), /\{\}$/)
  assert.match(await fails(under([deny('http://*')], '-f Download')), /5000\/none" denied by policy/)
})

test('prunes during an export take nothing that it needs, and a killed client leaves nothing', { skip }, async () => {
  user.write({
    Slow: ['FROM busybox AS a', 'RUN date >/a', 'FROM busybox', 'COPY --from=a /a /', 'RUN yes | head -c 60000000 >/b'],
  })
  // The export waits for its reader, which takes one byte and then runs the action.
  const exporting = (flags: string, action: string): Promise<string> =>
    sh(`rm -f pipe; mkfifo pipe; ${CURRENT_DOCKER.buildx} build -f Slow -o - ${flags} . >pipe 2>log &
      { head -c 1 >/dev/null; ${action}; cat >/dev/null; } <pipe; wait $! || cat log`)
  const prune = 'docker builder prune -af >/dev/null; docker image prune -f >/dev/null'
  const layers = (): Promise<string> => sh(`${prune}; ls ${lab.folder}/h1/data/layers ${lab.folder}/h1/data/snapshots`)
  const before = await layers()
  assert.equal(await exporting('-o type=image,name=slow --cache-to type=local,dest=all,mode=max', prune), '')
  await sh('docker run --rm slow cat /a; docker rmi slow')
  await exporting('', 'kill -9 $!')
  await eventually('its layers and snapshots are gone', 30_000, async () => (await layers()) === before || undefined)
})

test('host-gateway is the address that containers have for it', { skip }, async () => {
  user.write({ Hosts: ['FROM busybox', 'RUN grep gate /etc/hosts'] })
  const line = await sh('docker run --rm --add-host gate:host-gateway busybox grep gate /etc/hosts')
  assert.ok((await sh('docker build -f Hosts --add-host gate:host-gateway .')).includes(line))
})

test('a prune keeps to --max-used-space and --min-free-space', { skip }, async () => {
  user.write({ Large: ['FROM busybox', ...[1, 2, 3].map(n => `RUN head -c 1000000 /dev/urandom >/${n}`)] })
  await sh('docker builder prune -af; docker build -f Large -o type=cacheonly .')
  const leftAfter = (flags: string): Promise<string> =>
    sh(`docker buildx prune -f ${flags} >log; docker buildx du --filter description~=urandom | grep -c ' true ' || :`)
  assert.equal(await leftAfter('--min-free-space 1kB'), '3')
  assert.equal(await leftAfter('--max-used-space 2500kB'), '2')
  assert.equal(await leftAfter('--min-free-space 900TB --reserved-space 1500kB'), '1')
})
