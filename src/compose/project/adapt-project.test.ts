import assert from 'node:assert/strict'
import { chmodSync, truncateSync } from 'node:fs'
import { join, win32 } from 'node:path'
import { test } from 'node:test'
import { ProjectFolder, type ProjectFiles } from '../../../test/support/project-folder.ts'
import { messageOf } from '../../base/errors.ts'
import { convertStack } from '../convert/convert-stack.ts'
import { loadStack } from '../load/load-stack.ts'
import type { ServiceModel } from '../model-service.ts'
import { adaptProject, type Project, type ProjectOptions } from './adapt-project.ts'
import { withImageVolumes } from './adapt-services.ts'
import { accessOf, TREE_BYTES_MAX } from './local-tree.ts'

type Options = Partial<ProjectOptions> & { readonly files?: readonly string[] }

async function adaptFolder({ path: folder }: ProjectFolder, options: Options = {}): Promise<Project> {
  const { files = ['compose.yaml'] } = options
  const environment = { PWD: folder, HOME: join(folder, '../home') }
  const model = await loadStack({ files, folder, environment, dialect: 'compose' })
  return adaptProject(model, { stack: 'shop', folder, nodeCount: 3, ...options })
}
async function adapt(compose: string, files: ProjectFiles = {}, options: Options = {}): Promise<Project> {
  using folder = new ProjectFolder({ 'compose.yaml': compose, ...files })
  return await adaptFolder(folder, options)
}
async function refusal(...args: Parameters<typeof adapt>): Promise<string> {
  return adapt(...args).then(() => '', messageOf)
}
const web = (keys: string): string => `services: {web: {image: x, ${keys}}}`
const mounting = (...mounts: readonly string[]): string => web(`volumes: ${JSON.stringify(mounts)}`)
const webOf = ({ model }: Project): ServiceModel => model.services['web'] ?? {}

test('a file becomes a config whose name stays when its content changes, also by $PWD', async () => {
  const one = await adapt(mounting('./a/nginx.conf:/etc/nginx.conf:ro'), { 'a/nginx.conf': 'one' })
  const two = await adapt(mounting('${PWD}/a/nginx.conf:/etc/nginx.conf:ro'), { 'a/nginx.conf': 'two' })
  assert.deepEqual(webOf(one), webOf(two))
  assert.deepEqual([webOf(one).volumes, one.warnings], [[], []])
  const [{ source = '', target } = {}] = webOf(two).configs ?? []
  assert.deepEqual([String(two.model.configs[source]?.data), target], ['two', '/etc/nginx.conf'])
})

test('names of configs fit beside a long stack name, and differ for paths that look alike', async () => {
  const stack = 's'.repeat(50)
  const files = { 'конф/a': '1', 'данные/a': '2' }
  const { model } = await adapt(mounting('./конф/a:/a:ro', './данные/a:/b:ro'), files, { stack })
  assert.deepEqual(
    Object.keys(model.configs).map(name => /^[\w-]{1,64}$/.test(`${stack}_${name}`)),
    [true, true],
  )
})

test('keys, .env and private files become secrets, which plans do not show', async () => {
  const files = { '.env': 'A=1', 'tls.pem': '-----BEGIN PRIVATE KEY-----', own: { text: 'x', mode: 0o600 } }
  const project = await adapt(mounting('./.env:/.env', './tls.pem:/tls.pem', './own:/own'), files)
  assert.deepEqual([Object.keys(project.model.secrets).length, project.model.configs], [3, {}])
})

test('files beyond the size of configs, or of all configs together, become images', async () => {
  const names = Array.from({ length: 10 }, (_, at) => `f${at}`)
  const files = Object.fromEntries(names.map((name, at) => [name, new Uint8Array(1000 * 1024 - Math.sign(at))]))
  const project = await adapt(mounting(...names.map(name => `./${name}:/${name}:ro`)), files)
  assert.deepEqual(
    webOf(project).volumes?.map(({ type, target }) => `${type} ${target}`),
    ['image /f0', 'image /f9'],
  )
})

test('modes are those of git, so that another umask changes nothing; private files and Windows differ', () => {
  const user = { uid: 1000, gid: 100 }
  assert.deepEqual(accessOf({ mode: 0o100664, ...user }), { mode: 0o644, uid: 0, gid: 0 })
  assert.deepEqual(accessOf({ mode: 0o104775, ...user }), { mode: 0o755, uid: 0, gid: 0 })
  assert.deepEqual(accessOf({ mode: 0o100640, ...user }), { mode: 0o640, ...user })
  assert.deepEqual(accessOf({ mode: 0o100666, ...user }, win32), { mode: 0o755, uid: 0, gid: 0 })
})

test('without :ro, a file, the folder of a global service and one deployed as a copy stay read-only', async () => {
  const files = { Caddyfile: 'x', 'conf/a.conf': 'x' }
  const deployedCopies = new Map([['web', ['/conf']]])
  const cases: readonly (readonly [string, Options])[] = [
    [mounting('./Caddyfile:/etc/caddy/Caddyfile'), {}],
    [web('deploy: {mode: global}, volumes: ["./conf:/conf"]'), {}],
    [mounting('./conf:/conf'), { deployedCopies }],
    [mounting('./conf:/conf'), { deployedCopies, localNode: 'n1' }],
  ]
  for (const [compose, options] of cases)
    assert.match((await adapt(compose, files, options)).warnings.join(), /is sent as a read-only copy/, compose)
  assert.equal((await adapt(mounting('./conf:/conf:rw'), files, { deployedCopies })).data.length, 1)
})

test('writable mounts that cannot become a volume are refused with the remedy that fits', async () => {
  const cases: readonly (readonly [string, ProjectFiles, RegExp])[] = [
    [web('deploy: {mode: global}, volumes: ["./pg:/var/lib/pg"]'), {}, /is writable.*"pg:\/var\/lib\/pg"/],
    [mounting('../home:/data'), { '../home/key': 'x' }, /outside the project, so its files are not sent/],
  ]
  for (const [compose, files, remedy] of cases) assert.match(await refusal(compose, files), remedy)
})

test('a folder is source code by its place, whatever its files are', async () => {
  const codeOf = async (keys: string): Promise<unknown> =>
    (await adapt(web(keys), { 'app/main.py': 'x' })).data[0]?.code
  assert.equal(await codeOf('volumes: [".:/app"]'), 'contains')
  assert.equal(await codeOf('build: app, volumes: ["./app:/app"]'), 'contains')
  assert.equal(await codeOf('build: {}, volumes: ["./app:/app"]'), 'inside')
  assert.equal(await codeOf('volumes: ["./app:/app"]'), undefined)
})

test('a writable folder or file with data becomes a volume, which is filled with what it has', async () => {
  const cases: readonly (readonly [string, ProjectFiles, string, string | undefined])[] = [
    ['./pg:/var/lib/postgresql/data', {}, 'none', undefined],
    ['./uploads:/uploads', { 'uploads/.gitkeep': '' }, 'none', undefined],
    ['~/.app/state:/state', {}, 'none', undefined],
    ['./certs:/etc/letsencrypt', { 'certs/a.pem': 'x' }, 'folder', undefined],
    ['./config:/config', { 'config/a.yaml': 'x' }, 'folder', undefined],
    ['./conf.d:/etc/nginx/conf.d', { 'conf.d/a.conf': 'x' }, 'folder', undefined],
    ['./dags:/opt/dags', { 'dags/daily.py': 'x' }, 'folder', undefined],
    ['./app.db:/app/app.db', { 'app.db': 'x' }, 'file', 'app.db'],
  ]
  for (const [mount, files, content, subpath] of cases) {
    const project = await adapt(mounting(mount), files)
    const [{ type, source, volume } = {}] = webOf(project).volumes ?? []
    const [folder] = project.data
    assert.deepEqual([type, source, volume?.subpath, folder?.content], ['volume', folder?.volume, subpath, content])
    assert.equal((await adapt(mounting(mount), files)).data[0]?.volume, source, 'in another checkout')
  }
})

test('all mounts of a data folder, or of a part of it, get one volume', async () => {
  const compose = `services:
    certbot: {image: x, volumes: ['./certs:/etc/letsencrypt', './logs:/var/log/certbot']}
    web: {image: x, volumes: ['./certs/live:/certs:ro', './certs/:/all']}`
  const files = { 'certs/live/a.pem': 'x' }
  const project = await adapt(compose, files)
  const [certs, logs] = project.data
  assert.deepEqual([certs?.subpaths, logs?.path, project.data.length], [['live'], './logs', 2])
  assert.deepEqual(webOf(project).volumes, [
    {
      type: 'volume',
      source: certs?.volume,
      target: '/certs',
      read_only: true,
      volume: { subpath: 'live', nocopy: true },
    },
    { type: 'volume', source: certs?.volume, target: '/all' },
  ])
  assert.equal(webOf(await adapt(compose, files, { localNode: 'n1' })).volumes?.[0]?.type, 'bind')
})

test('a read-only folder is sent without a data folder in it, whose volume is mounted there', async () => {
  const files = { 'site/index.php': 'x', 'site/uploads/a': 'x' }
  const project = await adapt(mounting('./site:/site:ro', './site/uploads:/uploads'), files)
  const mounts = webOf(project).volumes?.map(({ type, target, read_only: isReadOnly }) => [type, target, isReadOnly])
  assert.deepEqual(mounts, [
    ['image', '/site', true],
    ['volume', '/uploads', undefined],
    ['volume', '/site/uploads', true],
  ])
  assert.deepEqual(
    project.folders[0]?.entries.map(({ name }) => name),
    ['', 'index.php', 'uploads'],
  )
  const own = await adapt(mounting('./site:/site:ro', './site/uploads:/site/uploads'), files)
  assert.deepEqual(
    webOf(own).volumes?.map(({ read_only: isReadOnly }) => isReadOnly),
    [true, undefined],
  )
})

test('a folder in which another service writes a file is not sent as a copy', async () => {
  const said = await refusal(mounting('./site:/site:ro', './site/app.db:/app.db'), { 'site/app.db': 'x' })
  assert.match(said, /lacks what web writes to \.\/site\/app.db: give both the same named volume/)
})

test('a job runs once and without a health check, and a service that is no server may finish', async () => {
  const { model } = await adapt(`services:
    migrate: {image: x, ports: [80], healthcheck: {test: 'false'}}
    retried: {image: x, restart: 'on-failure:3'}
    seed: {image: x}
    db: {image: x}
    web:
      image: x
      ports: [80]
      depends_on:
        migrate: {condition: service_completed_successfully}
        retried: {condition: service_completed_successfully}
        db: {condition: service_healthy}`)
  const facts = Object.values(model.services).map(each => [each.restart, each.healthcheck?.disable])
  assert.deepEqual(facts, [
    ['no', true],
    ['on-failure:3', true],
    ['on-failure', undefined],
    [undefined, undefined],
    [undefined, undefined],
  ])
})

test('a service whose replacement would lose data keeps the spec that an earlier version gave it', async () => {
  const project = await adapt(web(''), {}, { unchanged: new Set(['web']) })
  assert.deepEqual([webOf(project), project.keepsImageVolumes], [{ image: 'x' }, []])
})

test('the volumes of an image get names, and the old task stops before the new one writes them', async () => {
  const { model } = await adapt(web('ports: [80], volumes: ["/srv/logs:/logs/"], tmpfs: /scratch'))
  const { volumes = [], deploy } =
    withImageVolumes(model, new Map([['web', ['/data/', '/logs', '/scratch', '/tmp']]])).services['web'] ?? {}
  assert.match(volumes.map(({ source }) => source).join(), /^\/srv\/logs,web-data-\w{8}$/)
  const stateless = withImageVolumes((await adapt(web('ports: [80]'))).model, new Map([['web', ['/data']]]))
  assert.deepEqual(
    [deploy?.update_config, stateless.services['web']?.deploy?.update_config],
    [undefined, { order: 'stop-first' }],
  )
})

test('names that a cluster refuses are replaced, and others still reach the service by its own', async () => {
  const long = 'worker-'.repeat(9) + 'x'
  const { model } = await adapt(`
    services:
      laravel.test: {image: x, networks: [meet.jitsi]}
      ${long}: {image: x, depends_on: [laravel.test], links: ['laravel.test:app']}
    networks: {meet.jitsi: {}}`)
  const { Services, Networks } = convertStack({ stack: 'shop', model, isShoal: true }).request
  const [app, worker] = Services ?? []
  for (const name of [app?.Name, worker?.Name, ...(Networks ?? []).map(({ Name }) => Name)])
    assert.match(name ?? '', /^shop_[\w-]{1,58}$/)
  assert.equal(worker?.Labels?.['shoal.depends-on']?.split(':')[0], app?.Name?.slice('shop_'.length))
  assert.deepEqual([app?.Labels?.['compose.service'], worker?.Labels?.['compose.service']], ['laravel.test', long])
  assert.ok(['laravel.test', 'app'].every(name => app?.TaskTemplate?.Networks?.[0]?.Aliases?.includes(name)))
})

test('a service that writes a host path stays on the node of those that share its volumes', async () => {
  const compose = `
    services:
      db: {image: x, volumes: ['/srv/pg:/pg', 'dumps:/dumps']}
      backup: {image: x, volumes: ['dumps:/dumps']}
      placed: {image: x, volumes: ['/srv/a:/a'], deploy: {placement: {constraints: [node.role==worker]}}}
      web: {image: x, volumes: ['/srv/site:/site:ro', '/etc/localtime:/etc/localtime']}
    volumes: {dumps: {}}`
  const constraintsWith = async (running: Readonly<Record<string, readonly string[]>>): Promise<string> => {
    const { model } = await adapt(
      compose,
      {},
      { hostNodes: { first: 'h1', writers: new Set(), running: new Map(Object.entries(running)) } },
    )
    return Object.values(model.services)
      .map(({ deploy }) => deploy?.placement?.constraints?.join() ?? '-')
      .join(' ')
  }
  assert.equal(await constraintsWith({}), 'node.hostname==h1 - node.role==worker node.hostname==h1')
  assert.equal(await constraintsWith({ backup: ['h3'] }), 'node.hostname==h3 - node.role==worker node.hostname==h1')
})

test('all services that mount a written host path, or a part of it, go to the node that has its files', async () => {
  const compose = `
    services:
      added: {image: x, volumes: ['/srv/media:/m']}
      writer: {image: x, volumes: ['/srv/media/:/m']}
      reader: {image: x, volumes: ['/srv/media/photos:/m:ro']}
      everywhere: {image: x, volumes: ['/srv/media/tmp:/m'], deploy: {mode: global}}
      other: {image: x, volumes: ['/srv/media2:/m:ro']}`
  const running = new Map(Object.entries({ added: ['h2'], writer: ['h3'], reader: ['h1', 'h2'] }))
  const { model } = await adapt(compose, {}, { hostNodes: { first: 'h1', writers: new Set(['writer']), running } })
  assert.deepEqual(
    Object.values(model.services).map(({ deploy }) => deploy?.placement?.constraints?.join()),
    ['node.hostname==h3', 'node.hostname==h3', 'node.hostname==h3', undefined, 'node.hostname==h2'],
  )
})

test('a host path gets a warning if the constraints of its service may allow several nodes', async () => {
  const warningsWith = async (constraint: string): Promise<string> => {
    const compose = `
      services: {db: {image: x, volumes: ['/srv/a:/a'], deploy: {placement: {constraints: [${constraint}]}}}}`
    return (
      await adapt(compose, {}, { hostNodes: { first: 'h1', writers: new Set(), running: new Map() } })
    ).warnings.join()
  }
  assert.match(await warningsWith('node.role==worker'), /each node has its own \/srv\/a/)
  assert.equal(await warningsWith('node.hostname == h2'), '')
})

test('a fault in an anchor is reported once', async () => {
  const said = await refusal(`
    x-common: &common {image: x, network_mode: 'container:c'}
    services: {a: *common, b: *common, c: {image: x}}`)
  assert.match(said, /^compose.yaml:2:\d+: services.a.network_mode: [^\n]*$/)
})

test('on the only node, what cannot travel stays a bind mount, and its service stays on that node', async () => {
  const { volumes, deploy } = webOf(await adapt(mounting('./data:/data'), {}, { localNode: 'n1', nodeCount: 1 }))
  assert.deepEqual([volumes?.[0]?.type, volumes?.[0]?.bind], ['bind', { create_host_path: true }])
  assert.deepEqual(deploy?.placement?.constraints, ['node.id==n1'])
  assert.match(await refusal(mounting('./a.conf:/a.conf'), {}, { localNode: 'n1' }), /does not exist/)
})

test('a data folder that the deployed stack writes stays a bind mount on its node', async () => {
  const compose = `services:
  web: {image: x, volumes: ['./data/pg:/data', './other:/other'],
    deploy: {placement: {constraints: [node.role==manager]}}}
  reader: {image: x, volumes: ['./data/pg/wal:/wal:ro']}`
  using folder = new ProjectFolder({ 'compose.yaml': compose, 'data/pg/wal/1': 'x' })
  const deployedAt = (path: string): Promise<Project> => {
    const hostNodes = { running: new Map(), writers: new Set<string>(), paths: new Map([[path, 'h2']]), first: 'h1' }
    return adaptFolder(folder, { deployedPaths: [path], hostNodes })
  }
  for (const path of ['data/pg', 'data/pg/wal', 'data', '.']) {
    const { model, data } = await deployedAt(join(folder.path, path))
    assert.deepEqual(
      data.map(each => each.path),
      path === '.' ? [] : ['./other'],
      path,
    )
    for (const { volumes, deploy } of Object.values(model.services))
      assert.deepEqual([volumes?.[0]?.type, deploy?.placement?.constraints?.at(-1)], ['bind', 'node.hostname==h2'])
  }
  for (const path of ['data/pg2', '..']) assert.equal((await deployedAt(join(folder.path, path))).data.length, 2, path)
})

test('a missing read-only folder is mounted empty, unless that would take files from a deployed service', async () => {
  const compose = mounting('./conf.d:/etc/conf.d:ro')
  for (const emptyFolders of [new Map<string, string[]>(), new Map([['web', ['/etc/conf.d']]])]) {
    const { folders, warnings } = await adapt(compose, {}, { emptyFolders })
    assert.deepEqual(
      folders.map(({ entries }) => entries.map(({ type }) => type)),
      [['directory']],
    )
    assert.match(warnings.join(), /\.\/conf\.d does not exist, so an empty folder is mounted/)
  }
  assert.match(await refusal(compose, {}, { emptyFolders: new Map([['web', []]]) }), /does not exist .*create it/)
  assert.match(await refusal(mounting('./settings.json:/s:ro')), /does not exist .*create it/)
})

test('a missing source, a dangling link and a huge source are refused', async () => {
  assert.match(await refusal(mounting('./a.conf:/etc/a.conf')), /:1:\d+: .*\.\/a\.conf does not exist/)
  assert.match(await refusal(mounting('./a:/a:ro'), { a: { link: 'b' } }), /symbolic link to nothing/)
  using folder = new ProjectFolder({ 'compose.yaml': mounting('./videos:/videos:ro'), 'videos/a': '' })
  truncateSync(join(folder.path, 'videos/a'), TREE_BYTES_MAX + 1)
  await assert.rejects(adaptFolder(folder), /larger than 256 MiB\. Mount only the part/)
})

test('nothing outside the project is sent, also not by a link; a git checkout is one project', async () => {
  const files = { '../home/key': 'x', inner: { link: '../home/key' } }
  for (const source of ['../home/key', '~/key', './inner'])
    assert.match(await refusal(mounting(`${source}:/key:ro`), files), /is outside the project/)
  assert.equal(await refusal(mounting('../a.conf:/a:ro'), { '../a.conf': 'x', '../.git/': '' }), '')
})

test('links that lead out of a folder, and scripts with CRLF, get a warning', async () => {
  const files = { 'site/a': { link: '../a' }, 'site/b': { link: '/etc/b' }, 'run.sh': '#!/bin/sh\r\n' }
  const { warnings } = await adapt(mounting('./site:/site:ro', './run.sh:/run.sh:ro'), files)
  assert.match(warnings.join('\n'), /targets are not sent: a\n.*line ends of Windows/)
})

test('all problems come in one message', async () => {
  const said = await refusal(`
    services:
      a: {image: x, network_mode: 'container:b', volumes_from: ['container:z'], volumes: ['./a.conf:/a.conf']}
      b: {image: x, cpus: 1, deploy: {resources: {limits: {cpus: '2'}}}}
      c: {command: x}
    volumes: {v: {driver_opts: {type: none, o: bind, device: ./v}}}`)
  const keys = ['network_mode', 'volumes_from[0]', 'volumes[0]', 'cpus', 'services.c', 'device']
  assert.deepEqual(
    keys.filter(key => !said.includes(`${key}: `)),
    [],
  )
})

test('a bridge becomes an overlay, and its address for ports stays', async () => {
  const options = '{com.docker.network.bridge.host_binding_ipv4: 127.0.0.1}'
  const project = await adapt(
    `${web('ports: ["80:80"]')}\nnetworks: {default: {driver: bridge, driver_opts: ${options}}}`,
  )
  assert.deepEqual([project.model.networks, webOf(project).ports?.[0]?.host_ip], [{ default: {} }, '127.0.0.1'])
})

test('the IPv6 subnet of a network without IPv6 is left out', async () => {
  const pools = '[{subnet: 172.22.1.0/24}, {subnet: "fd4d::/64"}]'
  const { model } = await adapt(`${web('')}\nnetworks: {default: {enable_ipv6: false, ipam: {config: ${pools}}}}`)
  assert.deepEqual(model.networks['default']?.ipam?.config, [{ subnet: '172.22.1.0/24' }])
})

test('only servers that share nothing with their successor start it first', async () => {
  const orderOf = async (keys: string): Promise<unknown> =>
    webOf(await adapt(`${web(keys)}\nvolumes: {vol: }`, { 'site/a': 'x' })).deploy?.update_config?.order
  for (const keys of [
    'ports: [80]',
    'expose: [80], volumes: ["./site:/etc/site:ro"]',
    'expose: [80], x-shoal-http: a.test',
  ])
    assert.equal(await orderOf(keys), 'start-first', keys)
  for (const keys of ['volumes: ["vol:/v"]', 'volumes: [/state]', 'volumes: ["/srv:/srv"]', 'network_mode: host'])
    assert.equal(await orderOf(`expose: [80], ${keys}`), undefined, keys)
  assert.equal(await orderOf(''), undefined)
  assert.equal(await orderOf('ports: [80], deploy: {update_config: {order: stop-first}}'), 'stop-first')
})

test('an anonymous volume gets a name, unless it only holds dependencies', async () => {
  const { volumes = [] } = webOf(
    await adapt(mounting('/var/lib/mysql', '/app/node_modules', '/app/build', '/build/data')),
  )
  assert.match(volumes.map(({ source }) => source).join(), /^web-var-lib-mysql-\w+,,,web-build-data-\w+$/)
})

test('a public port of a database gets a warning', async () => {
  const { warnings } = await adapt(web('ports: ["5432:5432", "127.0.0.1:6379:6379"]'))
  assert.match(warnings.join('\n'), /^.*5432 is open to everyone.*$/)
})

test('for stack deploy --build only the mounts change', async () => {
  const compose = web('ports: [80], volumes: [/state, "./a:/a:ro"]')
  const { deploy, volumes, configs } = webOf(await adapt(compose, { a: 'x' }, { usesStackSemantics: true }))
  assert.deepEqual([deploy, volumes, configs?.length], [undefined, [{ type: 'volume', target: '/state' }], 1])
})

test('a missing environment file names its template', async () => {
  assert.match(await refusal(web('env_file: .env.dev'), { '.env.dev-sample': '' }), /copy \.env\.dev-sample/)
})

test('variables without a value name the template of .env', async () => {
  const { model } = await adapt(web('user: $NAME'), { 'sample.env': '' })
  assert.match(model.warnings.join(), /\.env: there is no such file; copy sample\.env/)
})

test('a mount keeps its place in the file when one before it has become a config', async () => {
  const { model } = await adapt(web('volumes: [\n"./a:/a:ro",\n"/srv:/srv:ro"]'), { a: 'x' })
  assert.equal(model.placeOf(['services', 'web', 'volumes', 0])?.line, 3)
})

test('for stack deploy only what says :ro travels; the rest stays a path of the nodes, as in 0.1.0', async () => {
  const files = { 'a.conf': 'a', 'b.conf': 'b', 'data/x': 'x', 'out/x': 'x' }
  const kept = ['./b.conf:/b', './data:/var/lib/db', './missing:/m:ro', './out:/out', './out:/in:ro']
  const project = await adapt(mounting('./a.conf:/a:ro', ...kept), files, { usesStackSemantics: true })
  const { configs = [], volumes = [], deploy } = webOf(project)
  assert.deepEqual([configs.map(({ target }) => target), deploy?.placement], [['/a'], undefined])
  assert.deepEqual(
    volumes.map(({ type, target }) => `${type} ${target}`),
    kept.map(text => `bind ${text.split(':')[1]}`),
  )
})

test('a file whose services all have profiles names them', async () => {
  const { model } = await adapt(web('profiles: [web, all]'))
  assert.match(model.warnings.join(), /choose among web, all with --profile/)
})

test('a "$" that cuts a value of env_file gives a warning, as under Compose', async () => {
  const { model } = await adapt(web('env_file: app.env'), { 'app.env': "P=pa$word\nQ='pa$word'\nR=${X:-1}" })
  assert.deepEqual(model.warnings, [
    'app.env:1:1: the value of P has a variable that is not set and counts as empty; single quotes keep a "$"',
  ])
})

test("a command's text is split as Compose does, with a warning where that drops a part", async () => {
  const split = async (text: string) => {
    const project = await adapt(web(`command: ${JSON.stringify(text)}`))
    return [webOf(project).command?.join('|'), project.model.warnings.map(line => /"(.*)"/.exec(line)?.[1]).join()]
  }
  assert.deepEqual(await split('kong up && kong finish'), ['kong|up', '&&'])
  assert.deepEqual(await split('a b; c'), ['a|b', ';'])
  assert.deepEqual(await split('a 2>&1'), ['a', '2>&'])
  assert.deepEqual(await split('a b;\n'), ['a|b', ''])
  assert.deepEqual(await split('a "&&" \\; --url=/?x=1&y=2'), ['a|&&|;|--url=/?x=1&y=2', ''])
  assert.deepEqual(await split('a --channel #news\n  # a comment\n  -v'), ['a|--channel|#news|-v', ''])
})

test('an unknown option of a mount has no effect, as under Compose, and gets a warning', async () => {
  const project = await adapt(`{services: {web: {image: x, volumes: ["data:/d:roz"]}}, volumes: {data: {}}}`)
  assert.deepEqual(webOf(project).volumes, [{ type: 'volume', source: 'data', target: '/d' }])
  assert.match(project.model.warnings.join(), /"roz" is not known, and has no effect/)
})

test('a script that is a config stays executable', async () => {
  const files = ['run', 'plain', 'sourced']
  const configs = Object.fromEntries(files.map(name => [name, { file: name }]))
  const compose = JSON.stringify({ services: { web: { image: 'x', configs: files } }, configs })
  using folder = new ProjectFolder({ 'compose.yaml': compose, run: '#!/bin/sh', plain: 'text', sourced: '#!/bin/sh' })
  for (const name of ['run', 'plain']) chmodSync(join(folder.path, name), 0o755)
  assert.deepEqual(
    webOf(await adaptFolder(folder)).configs?.map(({ mode }) => mode),
    [0o555, undefined, undefined],
  )
})

test('an empty entrypoint survives the conversion, as one empty word', async () => {
  for (const text of ['[]', '""']) assert.deepEqual(webOf(await adapt(web(`entrypoint: ${text}`))).entrypoint, [''])
  assert.equal(webOf(await adapt(web('entrypoint: null'))).entrypoint, undefined)
})

test('braces in variables stay text, unless they name the fields of a task', async () => {
  const project = await adapt(web('environment: {A: "{{ name }}", B: "{{.Node.ID}}", C: "{{.Values.Node.x}}"}'))
  assert.deepEqual(webOf(project).environment, {
    A: '{{"{{"}} name }}',
    B: '{{.Node.ID}}',
    C: '{{"{{"}}.Values.Node.x}}',
  })
})

test('files that arrive as ciphertext get a warning', async () => {
  const sops =
    'A=ENC[AES256_GCM,data:AA==,iv:AA==,tag:AA==,type:str]\nsops_mac=ENC[AES256_GCM,data:AA==]\nsops_version=3.9.0\n'
  for (const text of [sops, '\0GITCRYPT\0data']) {
    const { warnings } = await adapt(mounting('./conf:/conf:ro'), { 'conf/a.env': text, 'conf/plain': 'x' })
    assert.match(warnings.join(), /conf\/a\.env is encrypted, and is sent as it is/)
  }
  const { model } = await adapt(`${web('secrets: [key]')}\nsecrets: {key: {file: key}}`, { key: '\0GITCRYPT\0data' })
  assert.match(convertStack({ stack: 'shop', model, isShoal: true }).warnings.join(), /encrypted by git-crypt/)
})

test("x-shoal-http names the file's own secrets by their keys, and others as the cluster does", async () => {
  const http = 'x-shoal-http: {host: a.test, port: 80, auth: "secret:users", tls: "secret:wildcard"}'
  const { model } = await adapt(`${web(http)}\nsecrets: {users: {file: users}}`, { users: 'x' })
  const labels = convertStack({ stack: 'shop', model, isShoal: true }).request.Services?.[0]?.Labels
  assert.deepEqual([labels?.['shoal.http.auth'], labels?.['shoal.http.tls']], ['secret:shop_users', 'secret:wildcard'])
})

test('a file that was deployed as a volume stays one when it gets content', async () => {
  const compose = mounting('./state:/state')
  const first = await adapt(compose, { state: '' })
  const deployedVolumes = new Set(Object.keys(first.model.volumes))
  assert.deepEqual(webOf(await adapt(compose, { state: 'x' }, { deployedVolumes })), webOf(first))
})

test('a read-only folder outside the project is accepted while it has nothing to give away', async () => {
  const compose = mounting('../plugins:/plugins:ro')
  assert.equal(await refusal(compose, { '../plugins/': '' }), '')
  assert.match(await refusal(compose, { '../plugins/.key': 'x' }), /is outside the project/)
})

test('a folder is a read-only copy for tasks that cannot share a node', async () => {
  const files = { 'conf/a': '1', 'uploads/a': '1' }
  const service = (keys: object, volume = './conf:/etc/app') => ({ image: 'x', volumes: [volume], ...keys })
  const placed = (constraint: string) => service({ deploy: { placement: { constraints: [constraint] } } })
  const apart = { deploy: { replicas: 2, placement: { max_replicas_per_node: 1 } } }
  const resultOf = async (services: object): Promise<string> => {
    const project = await adapt(JSON.stringify({ services }), files)
    return `${webOf(project).volumes?.[0]?.type} ${project.warnings.join()}`
  }
  for (const services of [
    { web: service(apart) },
    { web: service({ scale: 2, ports: [{ target: 80, published: '80', mode: 'host' }] }) },
    { web: placed('node.role==manager'), other: placed('node.role == worker') },
    { web: placed('node.labels.db==true'), other: placed('node.labels.db!=true') },
  ])
    assert.match(await resultOf(services), /^image .*read-only copy/, JSON.stringify(services))
  assert.equal(await resultOf({ web: placed('node.role==manager'), other: placed('node.role!=worker') }), 'volume ')
  assert.match(
    await resultOf({ web: service({ scale: 2 }) }),
    /^volume .*compose.yaml:1.*replicas that mount it share a node.*add :ro/,
  )
  for (const volume of ['./conf:/etc/app:rw', './uploads:/uploads'])
    assert.match(await resultOf({ web: service(apart, volume) }), /^volume .*which the file does not allow.*add :ro/)
})

test('a missing folder is not taken for a file by its name', async () => {
  const { data } = await adapt(mounting('./acme:/etc/acme.sh', './seafile:/opt/seafile', './a.conf/:/a.conf'))
  assert.deepEqual(
    data.map(({ content }) => content),
    ['none', 'none', 'none'],
  )
  assert.equal((await adapt(mounting('./acme.sh:/acme.sh:ro'))).folders.length, 1)
  assert.match(await refusal(mounting('./start.sh:/start.sh')), /does not exist/)
})
