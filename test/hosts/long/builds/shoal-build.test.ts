/** `shoal build` as a client of BuildKit's API: what it sends, lends and receives, and the ways to the daemon. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { existsSync, readFileSync, statSync } from 'node:fs'
import { createServer, request } from 'node:http'
import { join } from 'node:path'
import { after, before, beforeEach, test } from 'node:test'
import { loadExtendedAttributes } from '../../../../src/platform/files/extended-attributes.ts'
import { BuildxUser } from '../../../support/current-clients.ts'
import { unpackCurrentDocker } from '../../../support/current-docker.ts'
import { DebianRegistry } from '../../../support/debian-registry.ts'
import { dispose } from '../../../support/dispose.ts'
import { Lab, run } from '../../../support/lab.ts'
import { Terminal } from '../../../support/terminal.ts'
import { eventually } from '../../../support/until.ts'

await unpackCurrentDocker()
const REGISTRY = 'localhost:5000'
const SHOAL = join(process.cwd(), 'deploy/bin/shoal')
const RANDOM = 'cat /proc/sys/kernel/random/uuid'
const WAIT_MS = 60_000
let lab: Lab
let registry: DebianRegistry
let user: BuildxUser

before(async () => {
  lab = await Lab.up('shoalclient', 0, { idleHosts: 2, images: false })
  user = new BuildxUser(lab)
  const issue = (name: string, more: string): string =>
    `openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=${name} -days 2 ` +
    `-keyout ${name}.key -out ${name}.pem ${more}`
  const signed = '-CA ca.pem -CAkey ca.key -addext subjectAltName=IP:10.99.0.1'
  await ok(`cd ..; ${issue('ca', '')}; ${issue('server', signed)}; ${issue('client', signed)}`)
  await lab.start(1, '-H', 'tcp://0.0.0.0:2376', ...tlsFlags('server'))
  await lab.importBusybox([1])
  registry = await DebianRegistry.start(lab, 1, { address: '127.0.0.1', port: 5000, auth: true })
  await ok(`echo secret | shoal login -u user --password-stdin ${REGISTRY}`)
})
beforeEach(async () => {
  await ok('find . -mindepth 1 -delete')
})
after(async () => {
  await dispose(registry)
  await dispose(lab)
})

function tlsFlags(name: string): readonly string[] {
  const file = (each: string): string => join(lab.folder, each)
  return [
    '--tlsverify',
    '--tlscacert',
    file('ca.pem'),
    '--tlscert',
    file(`${name}.pem`),
    '--tlskey',
    file(`${name}.key`),
  ]
}

/** Runs a script in the user's folder, to its first failure. @returns both of its outputs */
async function ends(status: number, script: string): Promise<string> {
  const output = await user.sh(`set -e; exec 2>&1; shoal() { ${SHOAL} "$@"; }; ${script}`)
  assert.equal(output.status, status, `${script}\n${output.stdout}`)
  return output.stdout.trim()
}
const ok = (script: string): Promise<string> => ends(0, script)
const textOf = (name: string): string => readFileSync(join(user.folder, name), 'utf8')
const inRegistry = (what: string): Promise<string> =>
  ok(
    `LAB=${lab.name} ${lab.script} exec 1 skopeo inspect --raw --tls-verify=false --creds user:secret docker://${what}`,
  )

test('a context arrives as buildx sends it, and -o writes the same files as buildx', async () => {
  user.write({
    'app/Dockerfile': ['FROM scratch', 'COPY . /all', 'COPY current/*.jar /jars/'],
    'app/.dockerignore': ['**/*.log', 'private', '!private/shared', 'a,b', 'größe *'],
  })
  await ok(`cd app; mkdir -p v1/empty private; touch v1/a.log private/key private/shared a,b 'größe 1' a b größe
    head -c 5000000 /dev/urandom >v1/a.jar; ln v1/a.jar same; ln -s v1 current; ln -s /etc/passwd out; chmod 4750 a`)
  const attributes = await loadExtendedAttributes()
  attributes.write(join(user.folder, 'app/b'), { 'user.note': Buffer.from('kept') })
  const list = "find . -type f -printf '%p %m %n %s %Ts\\n' -o -printf '%p %m %y %l\\n' | sort"
  const ours = await ok(`shoal build -q -o ours app; cmp app/same ours/jars/a.jar; cd ours; ${list}`)
  assert.equal(ours, await ok(`docker build -q --no-cache -o theirs app >/dev/null; cd theirs; ${list}`))
  assert.doesNotMatch(ours, /a\.log|key|a,b|größe 1/)
  assert.match(ours, /private\/shared/)
  const [one, other] = ['ours', 'theirs'].map(name => attributes.read(join(user.folder, name, 'all/b')))
  assert.deepEqual(one, other)
  assert.equal(await ok('echo new >app/b; shoal build -q -o ours app; cat ours/all/b'), 'new')
  assert.equal(await ok('rm app/b; shoal build -q -o ours app; cat ours/all/b'), 'new')
  await ok('shoal build -o type=local,dest=ours,mode=delete app; test -e ours/all/a; test ! -e ours/all/b')
})

test('the Dockerfile and the context come from links, pipes, standard input and URLs', async t => {
  user.write({ 'app/file': 'text', 'app/.env': '', ignore: '.env', recipe: ['FROM scratch', 'COPY . /'] })
  const files = (script: string): Promise<string> => ok(`rm -rf out; ${script} -q -o out; ls -A out | xargs`)
  await ok('ln -s ../ignore app/.dockerignore; ln -s ../recipe app/Dockerfile; tar czf app.tgz recipe')
  const all = '.dockerignore Dockerfile file'
  assert.equal(await files('shoal build app'), all)
  assert.equal(await files('shoal buildx build -f - app <recipe'), all)
  assert.equal(await files('cat recipe | shoal builder build -f /dev/stdin app'), all)
  assert.equal(await files('shoal image build - <recipe'), '')
  assert.equal(await files('shoal build -f recipe - <app.tgz'), 'recipe')
  const server = createServer(({ url = '' }, answer) => answer.end(readFileSync(join(user.folder, url))))
  t.after(() => server.close())
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const { port } = server.address() as { readonly port: number }
  assert.equal(await files(`shoal build -f http://127.0.0.1:${port}/recipe app`), all)
  const serve = `require('http').createServer((q, s) => s.end(require('fs').readFileSync('$PWD/app.tgz'))).listen(8080)`
  const inHost = `LAB=${lab.name} ${lab.script} exec 1`
  const url = 'http://127.0.0.1:8080/app.tgz'
  const script = `${inHost} node -e "${serve}" & trap "kill $!" EXIT
    until ${inHost} curl -so /dev/null ${url}; do :; done
    shoal build -q -f recipe -o one ${url}
    printf 'FROM scratch\\nCOPY --from=web / /' | shoal build -q --build-context web=${url} -o two -; ls one/* two/*`
  assert.equal(await ok(script), 'one/recipe\ntwo/recipe')
})

test('archives go to files and to standard output, and serve as contexts like folders and images', async () => {
  user.write({ Dockerfile: ['FROM scratch', 'COPY file /'], file: 'one ', 'more/file': 'two' })
  assert.equal(await ok('shoal build -q -o - . | tar t'), 'file')
  await ok(
    'shoal build -o type=docker,dest=new/d.tar -o type=oci,dest=o.tar -t packed .; mkdir oci; tar xf o.tar -C oci',
  )
  await ok('shoal build -o type=oci,dest=unpacked,tar=false -t packed:2 .')
  await ok(
    'echo FROM packed | shoal build --build-context packed=oci-layout://unpacked:2 -o again -; cmp file again/file',
  )
  assert.doesNotMatch(await ok('shoal build -o type=cacheonly -t packed .; shoal images'), /packed/)
  assert.match(await ok('shoal load -i new/d.tar'), /packed/)
  user.write({
    Dockerfile: ['FROM base', 'COPY --from=layout file a', 'COPY --from=dockerfile file b', 'CMD cat a b'],
  })
  const contexts = 'base=docker-image://busybox layout=oci-layout://oci dockerfile=more'.replace(
    /\S+/g,
    '--build-context $&',
  )
  assert.equal(
    await ok(`shoal build -q --load -o files -t all ${contexts} . >/dev/null; shoal run --rm all`),
    'one two',
  )
  assert.equal(textOf('files/b'), 'two')
})

test('--push uses the login, for several platforms and with annotations, and files report the result', async () => {
  const name = `${REGISTRY}/site:1`
  user.write({ Dockerfile: ['FROM scratch', 'ARG TARGETARCH', 'COPY Dockerfile /$TARGETARCH'] })
  const flags = '--platform linux/amd64,linux/arm64 --annotation index:a=b --iidfile id --metadata-file metadata'
  const id = await ok(`shoal build -q --push -t ${name} ${flags} .`)
  assert.deepEqual([textOf('id'), await ok(`shoal inspect -f '{{.Id}}' ${name}`)], [id, id])
  assert.equal((JSON.parse(textOf('metadata')) as Record<string, string>)['image.name'], name)
  assert.match(await inRegistry(name), /(?=.*"arm64")(?=.*attestation-manifest)(?=.*"a":\s*"b")/s)
  await ok(`shoal build --provenance=false -o type=registry,name=${REGISTRY}/plain .`)
  assert.doesNotMatch(await inRegistry(`${REGISTRY}/plain`), /attestation-manifest/)
  user.write({ Dockerfile: [`FROM ${REGISTRY}/plain`] })
  await ok('shoal build --pull .')
  assert.match(await ends(1, 'DOCKER_CONFIG=none shoal build --pull .'), /auth/)
})

test('caches go to folders, registries and images, and are found there', async () => {
  user.write({ Dockerfile: ['FROM busybox AS made', `RUN ${RANDOM} >/id`, 'CMD cat /id'] })
  const built = async (flags: string): Promise<string> =>
    ok(`shoal build -q -t cached ${flags} . >/dev/null; shoal run --rm cached`)
  const to = `--cache-to type=local,dest=../cache,mode=max --cache-to ${REGISTRY}/cache`
  const first = await built(`--cache-from type=local,src=../cache ${to}`)
  await ok(`shoal build --cache-to type=inline --push -t ${REGISTRY}/inline .; shoal rmi ${REGISTRY}/inline`)
  for (const from of ['type=local,src=../cache', `type=registry,ref=${REGISTRY}/cache`, `${REGISTRY}/inline`]) {
    await ok('shoal rmi cached; shoal builder prune -af')
    assert.equal(await built(`--cache-from ${from}`), first, from)
  }
  assert.notEqual(await built('--no-cache-filter made'), first)
})

test('steps get secrets, hosts, limits and entitlements', async () => {
  const mounts = '--mount=type=secret,id=a --mount=type=secret,id=b --mount=type=secret,id=absent'
  const limit = 'cat /sys/fs/cgroup/memory.max /sys/fs/cgroup/memory/memory.limit_in_bytes'
  user.write({
    Dockerfile: ['FROM busybox', `RUN ${mounts} wc -c /run/secrets/*; cat /etc/hosts; ulimit -n; df /dev/shm`],
    limited: ['FROM busybox', `RUN ${limit}; true`],
    host: ['FROM busybox', 'RUN --network=host ip address'],
    token: 'x'.repeat(20_000),
  })
  const flags = '--secret id=a,src=token --secret id=b,env=B --add-host h:host-gateway --ulimit nofile=99 --shm-size 5m'
  const printed = await ok(`B=four shoal build ${flags} .`)
  for (const line of [/ 20000 \/run\/secrets\/a/, / 4 \/run\/secrets\/b/, /\.1\th\n/, / 99\n/, / 5120 /])
    assert.match(printed, line)
  assert.match(await ok('shoal build -f limited --memory 100m --force-rm --rm .'), /104857600/)
  assert.match(await ends(1, 'shoal build -f host .'), /network\.host is not allowed/)
  assert.match(await ok('shoal build -f host --allow network.host .'), /10\.99\.0\.1/)
})

test('--ssh lends an agent or a key file, which a step can sign with but not change', async () => {
  const libraries = (await run('ldd', ['/usr/bin/ssh-add'])).stdout.match(/\/\S+/g) ?? []
  await ok(`mkdir -p app/rootfs; cp --parents -L /usr/bin/ssh-add ${libraries.join(' ')} app/rootfs
    ssh-keygen -q -t ed25519 -N '' -C 'key of a test' -f key; cp key.pub app/rootfs`)
  const step = 'RUN --mount=type=ssh,required ! ssh-add -D && ssh-add -l && ssh-add -T /key.pub'
  user.write({ 'app/Dockerfile': ['FROM busybox', 'COPY rootfs /', step] })
  for (const script of [
    `ssh-agent sh -c 'ssh-add -q key && ${SHOAL} build --no-cache --ssh default app'`,
    'shoal build --no-cache --ssh default=key app',
    `printf %s "$(sed 's/$/\\r/' key)" >pasted; chmod 644 pasted; shoal build --no-cache --ssh default=pasted app`,
  ])
    assert.match(await ok(script), /key of a test \(ED25519\)/)
  assert.match(await ends(125, 'SSH_AUTH_SOCK= shoal build --ssh default app'), /start ssh-agent/)
  assert.match(await ends(125, 'shoal build --ssh default=key.pub app'), /load the key with ssh-add/)
})

test('a failed step shows its output and its line, gives its status, and leaves no id', async () => {
  user.write({ Dockerfile: ['FROM busybox', 'RUN echo last words; exit 3'], id: 'old' })
  const printed = await ends(3, 'shoal build -q --iidfile id .')
  assert.match(printed, /\d last words\n[^]* 2 \| >>> RUN echo[^]*\nERROR: .*exit code: 3$/)
  assert.equal(existsSync(join(user.folder, 'id')), false)
  const lines = (await ends(3, 'shoal build --progress rawjson .')).split('\n').filter(line => line.startsWith('{'))
  const logs = lines.flatMap(line => (JSON.parse(line) as { logs?: { data: string }[] }).logs ?? [])
  assert.equal(logs.map(({ data }) => atob(data)).join(''), 'last words\n')
})

test('a terminal shows the steps in place, and ctrl-C ends the step', async () => {
  user.write({ Dockerfile: ['FROM busybox', 'RUN echo begun; sleep 4321'] })
  const env = { ...user.env, BUILDKIT_PROGRESS: '' }
  await using terminal = await Terminal.open(`exec ${SHOAL} build ${user.folder}`, { rows: 24, columns: 80, env })
  await terminal.shows(/\[\+\] Building [^]* => => # [\d.]+ begun/)
  terminal.type('\x03')
  assert.equal(await terminal.ended(), 130)
  await eventually('the step has ended', WAIT_MS, async () =>
    (await run('pgrep', ['-xf', 'sleep 4321'])).status === 1 ? true : undefined,
  )
})

test('--check and --call print what buildx prints', async () => {
  user.write({ Dockerfile: ['# base is the start', 'FROM busybox as base', '# A is a letter', 'ARG A=1', 'FROM base'] })
  for (const flags of ['--check', '--call outline --target base', '--call targets', '--call check,format=json']) {
    const words = async (program: string): Promise<readonly string[]> =>
      (await ok(`${program} build -q ${flags} . 2>/dev/null || echo "status $?"`)).split('\n').flatMap(line =>
        // The lines around a finding, and the path before the name of the Dockerfile, are buildx's own choice.
        /^ +\d+ \| {4}/.test(line) ? [] : [line.replace(/\s+/g, ' ').trim()],
      )
    assert.deepEqual(await words('shoal'), await words('docker'), flags)
  }
})

test('source policies apply; Rego and the other commands of docker plugins are refused with the way on', async () => {
  user.write({ Dockerfile: ['FROM busybox'], 'Dockerfile.rego': 'package docker' })
  assert.match(await ends(1, 'shoal build .'), /Dockerfile\.rego.*--policy disabled=true/)
  await ok('shoal build --policy disabled=true .; rm Dockerfile.rego')
  const rules = (key: string): string =>
    JSON.stringify({ rules: [{ [key]: 'DENY', selector: { identifier: 'docker-image://*/busybox:*' } }] })
  user.write({ right: rules('action'), misspelled: rules('acton') })
  assert.match(await ends(1, 'EXPERIMENTAL_BUILDKIT_SOURCE_POLICY=right shoal build .'), /denied by policy/)
  assert.match(await ends(125, 'EXPERIMENTAL_BUILDKIT_SOURCE_POLICY=misspelled shoal build .'), /unknown field "acton"/)
  assert.match(await ends(125, 'shoal buildx bake'), /use the docker CLI/)
})

test('it builds over TLS, over ssh and through a context', async () => {
  user.write({
    Dockerfile: ['FROM scratch', 'COPY large /'],
    'bin/ssh': ['#!/bin/sh', `exec ${SHOAL} -H unix://${lab.socket(1)} system dial-stdio`],
  })
  const remote = `LAB=${lab.name} ${lab.script} client ${SHOAL}`
  await ok('chmod +x bin/ssh; shoal context create far --docker host=ssh://me@there')
  for (const shoal of [
    `${remote} -H tcp://10.99.0.1:2376 ${tlsFlags('client').join(' ')}`,
    'PATH=$PWD/bin:$PATH shoal -H ssh://me@there',
    'unset DOCKER_HOST; PATH=$PWD/bin:$PATH shoal --context far',
  ])
    await ok(`head -c 9000000 /dev/urandom >large; ${shoal} build -o "$PWD/out" "$PWD"; cmp large out/large`)
  const certificates = 'mkdir tls; cp ../ca.pem tls; cp ../client.pem tls/cert.pem; cp ../client.key tls/key.pem'
  const tls = 'DOCKER_HOST=tcp://10.99.0.1:2376 DOCKER_TLS_VERIFY=1 DOCKER_CERT_PATH="$PWD/tls"'
  await ok(`${certificates}; LAB=${lab.name} ${lab.script} client env ${tls} docker build "$PWD"`)
})

test('the classic API serves DOCKER_BUILDKIT=0, its own flags, and daemons that have no other', async t => {
  user.write({ Dockerfile: ['FROM busybox', 'RUN true'] })
  // A proxy that only passes the classic API on.
  const proxy = createServer((asked, answer) => {
    const { method, url: path, headers } = asked
    if (path === '/grpc') return void answer.writeHead(501).end('{"message":"BuildKit is not supported"}')
    const onward = request({ socketPath: lab.socket(1), method, path, headers })
    asked.pipe(onward).on('response', got => got.pipe(answer.writeHead(got.statusCode ?? 500, got.headers)))
  })
  t.after(() => proxy.close())
  await once(proxy.listen(join(lab.folder, 'proxy.sock')), 'listening')
  await ok('shoal network create own')
  for (const build of [
    'DOCKER_BUILDKIT=0 shoal build',
    'shoal build --network own',
    `shoal -H unix://${lab.folder}/proxy.sock build`,
  ]) {
    assert.match(await ok(`${build} .`), /Successfully built/)
    assert.match(await ends(1, `${build} -o out .`), /--output needs BuildKit's API, but/)
  }
})

test('on one node, stack deploy --build rolls out each changed image, whatever its registry has', async () => {
  const service = (image: string): object => ({ image, build: 'web', stop_grace_period: '0s' })
  user.write({
    'web/Dockerfile': ['FROM busybox', 'COPY page /', 'CMD sleep 1000'],
    'web/page': 'pushed',
    'compose.yaml': JSON.stringify({ services: { own: service('own'), named: service(`${REGISTRY}/named`) } }),
  })
  await lab.ok(1, 'swarm', 'init', '--advertise-addr', '10.99.0.1')
  await ok(`shoal build --push -t ${REGISTRY}/named web`)
  const deploy = 'shoal stack deploy -d --build --with-registry-auth -c compose.yaml one'
  for (const page of ['first', 'second']) {
    user.write({ 'web/page': page })
    assert.doesNotMatch(await ok(deploy), /Unchanged|Could not resolve/)
    await eventually(`both tasks have the page ${page}`, WAIT_MS, async () => {
      const pages = await ok('for id in $(shoal ps -q -f name=one_); do shoal exec $id cat /page; done')
      return pages === page.repeat(2) || undefined
    })
  }
  assert.match(await ok(deploy), /Unchanged service one_\w+\n[^]*Unchanged service/)
  await ok('shoal stack rm one')
})

test('stack deploy --build builds the services in order, with their contexts, secrets and caches', async () => {
  user.write({
    'stack/app/Own': ['FROM base', 'COPY --from=more file /', 'RUN --mount=type=secret,id=s cp /run/secrets/s /s'],
    'stack/more/file': 'more ',
    'stack/token': 'token',
    'stack/compose.yaml': JSON.stringify({
      services: {
        app: {
          image: `${REGISTRY}/app`,
          deploy: { replicas: 0 },
          build: {
            ...{ context: 'app', dockerfile: 'Own', tags: ['other'], secrets: ['s'], ssh: ['default=../key'] },
            additional_contexts: { base: 'service:base', more: './more' },
            cache_to: ['type=local,dest=cache'],
          },
        },
        base: {
          image: `${REGISTRY}/base`,
          deploy: { replicas: 0 },
          build: {
            dockerfile_inline: 'FROM busybox\nRUN --network=host echo -n "base " >/base',
            entitlements: ['network.host'],
          },
        },
        both: {
          image: `${REGISTRY}/both`,
          deploy: { replicas: 0 },
          build: { dockerfile_inline: 'FROM scratch\nCOPY token /', platforms: ['linux/amd64', 'linux/arm64'] },
        },
      },
      secrets: { s: { file: './token' } },
    }),
  })
  await lab.start(2)
  await lab.ok(2, 'swarm', 'join', '--token', await lab.ok(1, 'swarm', 'join-token', '-q', 'worker'), '10.99.0.1:2377')
  await ok(`ssh-keygen -q -t ed25519 -N '' -f key; shoal stack deploy -d --build -c stack/compose.yaml site`)
  assert.equal(await ok('shoal run --rm other cat /base /file /s'), 'base more token')
  assert.ok(statSync(join(user.folder, 'cache/index.json')).isFile())
  assert.match(await inRegistry(`${REGISTRY}/app`), /"layers"/)
  assert.match(await inRegistry(`${REGISTRY}/both`), /"arm64"/)
})
