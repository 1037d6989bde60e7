/**
 * What a service may ask of its hosts: their own networks, their drivers and plugins; and what no host can do, which is
 * refused at once.
 */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { EngineClient } from '../../support/engine-client.ts'
import { FakeSecretPlugin } from '../../support/fake-secret-plugin.ts'
import { FakeVolumePlugin } from '../../support/fake-volume-plugin.ts'
import { dispose } from '../../support/dispose.ts'
import { Lab } from '../../support/lab.ts'
import { eventually } from '../../support/until.ts'

const PLUGINS = '/run/docker/plugins'
const ON_WORKER = ['--constraint', 'node.hostname==h2']
let lab: Lab
/** The first folder that had to be made for plugins, on this machine. */
let made: string | undefined
before(async () => {
  made = mkdirSync(PLUGINS, { recursive: true })
  lab = await Lab.up('shoalservices', 2)
  await lab.form(2, 1)
})
after(async () => {
  await dispose(lab)
  if (made !== undefined) rmSync(made, { recursive: true })
})

async function create(name: string, ...args: readonly string[]): Promise<void> {
  await lab.ok(1, 'service', 'create', '-d', '--name', name, '--stop-grace-period', '1s', ...args)
}
async function tasks(name: string): Promise<string> {
  return lab.ok(1, 'service', 'ps', '--no-trunc', '--format', '{{.Node}} {{.CurrentState}} {{.Error}}', name)
}
async function untilTask(name: string, expected: RegExp): Promise<void> {
  let last = ''
  await eventually(`a task of ${name} is ${String(expected)}`, 20_000, async () => {
    last = await tasks(name)
    return expected.test(last) ? true : undefined
  }).catch((cause: unknown) => {
    throw new Error(`${name}: ${last}`, { cause })
  })
}
async function targets(name: string): Promise<string> {
  return lab.ok(1, 'service', 'inspect', '-f', '{{range .Spec.TaskTemplate.Networks}}{{.Target}} {{end}}', name)
}

test('tasks wait for a volume driver until a node has it', async () => {
  await create(
    'early',
    '--mount',
    'type=volume,source=data,target=/data,volume-driver=late',
    'busybox',
    'sleep',
    '1000',
  )
  await untilTask('early', /^Pending \d+ seconds ago "?no suitable node \(missing plugin on 2 nodes\)"?$/)
  const mounted = await lab.lab('exec', '2', 'mount', '-t', 'tmpfs', 'tmpfs', PLUGINS)
  assert.equal(mounted.status, 0, mounted.stderr)
  // Seen from outside: the folder of that host alone.
  await using plugin = await FakeVolumePlugin.listen(
    `/proc/${lab.pid(2, 'daemon')}/root${PLUGINS}/late.sock`,
    join(lab.folder, 'late'),
  )
  await untilTask('early', /^h2 Running/)
  assert.ok(plugin.volumes.has('data'))
  await lab.ok(1, 'service', 'rm', 'early')
  await eventually('its container is gone', 20_000, async () =>
    (await lab.ok(2, 'ps', '-aq')) === '' ? true : undefined,
  )
})

test('a variable that is a secret outlasts an update by the docker CLI, which cannot send one itself', async () => {
  writeFileSync(join(lab.folder, 'token'), 'abc\n')
  await lab.ok(1, 'secret', 'create', 'token', join(lab.folder, 'token'))
  const variables = ['-e', 'TOKEN=secret://token', '-e', 'TEXT={{"secret://token"}}']
  const print = ['busybox', 'sh', '-c', 'echo "$TOKEN|$TEXT|$MORE"; exec sleep 1000']
  const made = await lab.shoal(1, 'service', 'create', '-d', '--init', '--name', 'variable', ...variables, ...print)
  assert.equal(made.status, 0, made.stderr)
  await lab.ok(1, 'service', 'update', '-d', '--env-add', 'MORE=1', 'variable')
  await eventually('the new task prints its variables', 30_000, async () =>
    (await lab.ok(1, 'service', 'logs', '--raw', 'variable')).includes('abc|secret://token|1') ? true : undefined,
  )
  const refusal = async (...words: readonly string[]): Promise<string> => (await lab.docker(1, ...words)).stderr
  assert.match(await refusal('secret', 'rm', 'token'), /in use/)
  assert.match(await refusal('service', 'update', '-d', '--env-add', 'TOKEN=x', 'variable'), /--secret-rm token/)
  assert.match(await refusal('service', 'create', '-d', ...variables, 'busybox'), /was sent as plain text/)
  assert.match(await refusal('run', '--rm', ...variables, 'busybox', 'true'), /WARNING: TOKEN=secret:.* is plain text/)
  await lab.ok(1, 'service', 'rm', 'variable')
})

test('a secret driver on the leading manager gives each task its own secret', async () => {
  await lab.ok(1, 'secret', 'create', '--driver', 'vault', '--label', 'path=db', 'given')
  const print = 'cat /run/secrets/given; echo; exec sleep 1000'
  await create('given', '--replicas', '2', '--secret', 'given', ...ON_WORKER, 'busybox', 'sh', '-c', print)
  await untilTask('given', /"?secret given: plugin \S*"vault\S* not found on the leading manager/)
  const mounted = await lab.lab('exec', '1', 'mount', '-t', 'tmpfs', 'tmpfs', PLUGINS)
  assert.equal(mounted.status, 0, mounted.stderr)
  await using plugin = await FakeSecretPlugin.listen(`/proc/${lab.pid(1, 'daemon')}/root${PLUGINS}/vault.sock`)
  const names = await eventually('both have their own', 20_000, async () => {
    const lines = (await lab.ok(1, 'service', 'logs', '--raw', 'given')).split('\n').sort()
    return lines.length === 2 ? lines.map(line => /^given for (given\.[12]\.\w{25})$/.exec(line)?.[1]) : undefined
  })
  assert.deepEqual(names, plugin.questions.map(({ TaskName }) => TaskName).sort())
  assert.deepEqual(plugin.questions[0]?.['SecretLabels'], { path: 'db' })
  await lab.ok(1, 'service', 'rm', 'given')
  const file = join(lab.folder, 'given.yaml')
  const service = '{ image: busybox, secrets: [key], deploy: { replicas: 0 } }'
  const secret = '{ driver: vault, driver_opts: { a: b } }'
  writeFileSync(file, `version: "3.8"\nservices: { none: ${service} }\nsecrets: { key: ${secret} }\n`)
  for (const run of [lab.shoal.bind(lab), lab.docker.bind(lab)]) {
    const { status, stderr } = await run(1, 'stack', 'deploy', '--resolve-image', 'never', '-c', file, 'given')
    assert.equal(status, 0, stderr)
    assert.equal(await lab.ok(1, 'secret', 'inspect', '-f', '{{.Spec.Driver}}', 'given_key'), '{vault map[a:b]}')
  }
  await lab.ok(1, 'stack', 'rm', 'given')
  await lab.ok(1, 'secret', 'rm', 'given')
})

test('services run with every log driver of the engine, and unknown ones are refused by name', async () => {
  await create(
    'syslog',
    '--log-driver',
    'syslog',
    '--log-opt',
    'syslog-address=udp://127.0.0.1:5514',
    'busybox',
    'sleep',
    '1000',
  )
  // No log server keeps a service down: output waits for it.
  for (const [driver, ...options] of [
    ['journald'],
    ['fluentd'],
    ['gelf', '--log-opt', 'gelf-address=tcp://127.0.0.1:9'],
  ] as const)
    await create(driver, '--log-driver', driver, ...options, 'busybox', 'sh', '-c', 'echo up; exec sleep 1000')
  for (const name of ['syslog', 'journald', 'fluentd', 'gelf']) await untilTask(name, /^h\d Running/)
  // Plugins of the tests before have gone, so a node may be registering again.
  assert.equal(await eventually('its log', 20_000, () => lab.ok(1, 'service', 'logs', '--raw', 'fluentd')), 'up')
  const { status, stderr } = await lab.docker(1, 'service', 'create', '--log-driver', 'splunk', 'busybox')
  assert.equal(status, 1)
  assert.match(stderr, /no log driver named 'splunk' is registered: use fluentd, .* output splunk/)
  const described = async (node: string): Promise<string> =>
    lab.ok(
      1,
      'node',
      'inspect',
      '-f',
      '{{range .Description.Engine.Plugins}}{{if eq .Type "Log"}}{{.Name}} {{end}}{{end}}',
      node,
    )
  assert.equal(await described('h2'), await lab.ok(2, 'info', '-f', '{{range .Plugins.Log}}{{.}} {{end}}'))
  await lab.ok(1, 'service', 'rm', 'syslog', 'journald', 'fluentd', 'gelf')
})

test("a service uses its host's own network, by name or by id", async () => {
  await create(
    'web',
    '--network',
    'host',
    '--publish',
    'mode=host,target=8099,published=8098',
    ...ON_WORKER,
    'busybox',
    'sh',
    '-c',
    'hostname >/www/index.html; exec httpd -f -p 8099 -h /www',
  )
  assert.equal(await eventually('the host answers', 20_000, async () => lab.fetch(2, 8099)), 'h2')
  assert.match(await lab.ok(1, 'service', 'inspect', '--pretty', 'web'), /^Networks: host/m)
  assert.equal(await lab.ok(1, 'service', 'ps', '--format', '{{.Ports}}', 'web'), '')
  await lab.ok(1, 'service', 'update', '-d', '--network-rm', 'host', '--network-add', 'bridge', 'web')
  assert.equal(await targets('web'), 'bridge')
  const id = await lab.ok(1, 'network', 'inspect', '-f', '{{.Id}}', 'host')
  await create('short', '--network', id.slice(0, 12), '--replicas', '0', 'busybox')
  const Networks = [{ Target: id }]
  await new EngineClient(lab.socket(1)).call('POST', '/services/create', {
    Name: 'whole',
    Mode: { Replicated: { Replicas: 0 } },
    TaskTemplate: { ContainerSpec: { Image: 'busybox' }, Networks },
  })
  for (const name of ['short', 'whole']) assert.equal(await targets(name), 'host')
  await lab.ok(1, 'service', 'rm', 'web', 'short', 'whole')
})

test('services with shoal.depends-on start in order, and name what they wait for', async () => {
  const after = (text: string): readonly string[] => ['--label', `shoal.depends-on=${text}`]
  await create('shop', ...after('store:healthy,fill:completed'), 'busybox', 'sleep', '1000')
  await untilTask('shop', /^Pending .* "?waits for store \(there is no such service yet\) and fill \(there is no/)
  await create('fill', '--mode', 'replicated-job', ...after('store:healthy'), 'busybox', 'true')
  const health = ['--health-cmd', 'test -f /ready', '--health-interval', '100ms', '--health-retries', '1000']
  await create('store', ...health, ...ON_WORKER, 'busybox', 'sleep', '1000')
  await untilTask('shop', /^Pending .* "?waits for store to be healthy and fill to complete/)
  const newest = async (): Promise<string> =>
    (await lab.ok(2, 'ps', '-q', '--filter', 'name=store')).split('\n')[0] ?? ''
  const beHealthy = async (): Promise<string> =>
    eventually('the store runs', 20_000, async () => lab.ok(2, 'exec', await newest(), 'touch', '/ready'))
  const [id = ''] = (await lab.ok(1, 'service', 'ps', '-q', 'shop')).split('\n')
  assert.match((await lab.shoal(1, 'task', 'why', id)).stdout, /waits for store to be healthy/)
  await beHealthy()
  await untilTask('shop', /^h\d Running/)
  assert.match(await tasks('fill'), /^h\d Complete/)
  assert.match(await tasks('store'), /^h\d Running/)
  const refused = async (name: string, text: string): Promise<string> =>
    (await lab.docker(1, 'service', 'create', '-d', '--name', name, ...after(text), 'busybox')).stderr
  assert.match(await refused('wrong', 'store:alive'), /"alive" in "store:alive" is none of started, healthy/)
  assert.match(await refused('self', 'self'), /the service cannot wait for itself/)
  const { stderr } = await lab.docker(1, 'service', 'update', '-d', '--label-add', 'shoal.depends-on=shop', 'store')
  assert.match(stderr, /wait for each other, store -> shop -> store/)
  const idOf = async (name: string): Promise<string> => {
    const ids = await lab.ok(1, 'service', 'ps', '-q', '-f', 'desired-state=running', name)
    return ids.includes('\n') ? '' : ids
  }
  const [first, old] = [await idOf('shop'), await newest()]
  await lab.ok(1, 'service', 'update', '-d', '--label-add', 'shoal.depends-on=store:healthy:restart', 'shop')
  await lab.ok(1, 'service', 'update', '-d', '--force', '--update-monitor', '100ms', 'store')
  await eventually('the store has another container', 20_000, async () => {
    const id = await newest()
    return id !== '' && id !== old ? id : undefined
  })
  await beHealthy()
  await eventually('it follows the update of the others', 20_000, async () => {
    const next = await idOf('shop')
    return next !== '' && next !== first ? next : undefined
  })
  await untilTask('shop', /^h\d Running/)
  await lab.ok(1, 'service', 'rm', 'shop', 'fill', 'store')
})

test('a stack can be deployed again at once while its former tasks still stop', async () => {
  const service = (host: string): string =>
    '{ image: busybox, command: sleep 1000, networks: [one], ' +
    `deploy: { placement: { constraints: ["node.hostname==${host}"] } } }`
  const file = join(lab.folder, 'again.yaml')
  const subnet = '{ ipam: { config: [{ subnet: 10.77.0.0/24 }] } }'
  writeFileSync(
    file,
    `version: "3.8"\nservices: { a: ${service('h1')}, b: ${service('h2')} }\nnetworks: { one: ${subnet} }\n`,
  )
  for (let round = 0; round < 2; round++) {
    await lab.ok(1, 'stack', 'deploy', '--detach=true', '--resolve-image', 'never', '-c', file, 'again')
    await untilTask('again_a', /^h1 Running/)
    await untilTask('again_b', /^h2 Running/)
    // Ten seconds pass before these containers are killed.
    await lab.ok(1, 'stack', 'rm', 'again')
    assert.equal(await lab.ok(1, 'network', 'ls', '-q', '--filter', 'name=again'), '')
  }
  assert.equal((await lab.ok(1, 'ps', '-q', '--filter', 'name=again_a')).split('\n').length, 2)
  const { stderr } = await lab.docker(1, 'network', 'rm', 'again_one')
  assert.match(stderr, /network again_one not found/)
  await lab.ok(1, 'network', 'create', 'again_one')
  await lab.ok(1, 'network', 'rm', 'again_one')
})

test('stacks on a shared network each find their own db, and others find both', async () => {
  await lab.ok(1, 'network', 'create', '-d', 'overlay', '--attachable', 'shared')
  const file = join(lab.folder, 'shared.yaml')
  const service = '{ image: busybox, command: sleep 1000, networks: [shared], stop_grace_period: 1s }'
  const network = '{ shared: { external: true } }'
  writeFileSync(file, `version: "3.8"\nservices: { db: ${service} }\nnetworks: ${network}\n`)
  for (const stack of ['blog', 'shop'])
    await lab.ok(1, 'stack', 'deploy', '--detach=true', '--resolve-image', 'never', '-c', file, stack)
  const addressIn = async (stack: string): Promise<string> => {
    await untilTask(`${stack}_db`, /^h\d Running/)
    const vip = await lab.ok(1, 'service', 'inspect', '-f', '{{(index .Endpoint.VirtualIPs 0).Addr}}', `${stack}_db`)
    return vip.split('/')[0] ?? ''
  }
  const [blog, shop] = [await addressIn('blog'), await addressIn('shop')]
  const lookUp = async (name: string, container: readonly string[]): Promise<readonly string[]> => {
    const { stdout } = await lab.docker(1, ...container, 'nslookup', name)
    return [...stdout.matchAll(/^Address.*?: *(10\.[\d.]+)/gm)].map(([, address]) => address ?? '').sort()
  }
  const become = async (
    name: string,
    container: readonly string[],
    test: (found: string) => boolean,
  ): Promise<string> =>
    eventually(`${name} is known`, 20_000, async () => {
      const found = (await lookUp(name, container)).join()
      return test(found) ? found : undefined
    })
  await become('db', ['exec', 'blog_db.1'], found => found === blog)
  await become('db', ['exec', 'shop_db.1'], found => found === shop)
  const stranger = ['run', '--rm', '--network', 'shared', 'busybox']
  await become('db', stranger, found => found === [blog, shop].sort().join())
  const first = await become('db-1.db', ['exec', 'shop_db.1'], found => found !== '')
  assert.equal((await lookUp('shop_db-1.shop_db', stranger)).join(), first)
  assert.notEqual((await lookUp('db-1.db', ['exec', 'blog_db.1'])).join(), first)
  await lab.ok(1, 'service', 'update', '-d', '--force', 'shop_db')
  await become('shop_db-1.shop_db', ['exec', 'blog_db.1'], found => found !== '' && found !== first)
  await lab.ok(1, 'stack', 'rm', 'blog', 'shop')
  await eventually('the network is free of tasks', 20_000, async () => {
    const { status } = await lab.docker(1, 'network', 'rm', 'shared')
    return status === 0 ? true : undefined
  })
})

test('tasks on a full network serve, and the next one names the missing address', async () => {
  await lab.ok(1, 'network', 'create', '-d', 'overlay', '--subnet', '10.9.0.0/29', 'tight')
  const serve = 'mkdir /w; hostname >/w/index.html; exec httpd -f -h /w'
  await create('tight', '--network', 'tight', '--replicas', '5', 'busybox', 'sh', '-c', serve)
  await untilTask('tight', /New \d+ seconds ago "?network tight has no free address: all of 10\.9\.0\.0\/29 are in use/)
  await untilTask('tight', /^(?=(?:[^]*Running){4})/)
  const container = await lab.ok(1, 'ps', '-qf', 'name=tight')
  const ask =
    "for i in 1 2 3 4; do printf 'GET / HTTP/1.0\\r\\n\\r\\n' | nc -w 2 tight 80 | tail -n 1; done | sort -u | wc -l"
  await eventually('each backend answers, the one that asks too', 10_000, async () => {
    return (await lab.ok(1, 'exec', container.split('\n')[0] ?? '', 'sh', '-c', ask)) === '4' ? true : undefined
  })
  await lab.ok(1, 'service', 'rm', 'tight')
  await lab.ok(1, 'network', 'rm', 'tight')
})

test('stacks on an isolated network reach the proxy, not each other', async () => {
  const serve = `command: ["sh", "-c", "hostname > /www/index.html; exec httpd -f -p 80 -h /www"]`
  const service = (more: string): string =>
    `{ image: busybox, hostname: "{{.Service.Name}}", ${serve}, networks: [proxy], stop_grace_period: 1s, ${more} }`
  const files = {
    edge:
      `services: { proxy: ${service('deploy: { labels: { shoal.reaches: "*" } }')} }\n` +
      'networks: { proxy: { name: proxy, driver: overlay, driver_opts: { shoal.isolation: stack } } }\n',
    blog: `services: { web: ${service('')} }\nnetworks: { proxy: { external: true } }\n`,
    shop: `services: { web: ${service('')} }\nnetworks: { proxy: { external: true } }\n`,
  }
  for (const [stack, text] of Object.entries(files)) {
    const file = join(lab.folder, `${stack}.yaml`)
    writeFileSync(file, `version: "3.8"\n${text}`)
    await lab.ok(1, 'stack', 'deploy', '--detach=true', '--resolve-image', 'never', '-c', file, stack)
  }
  const address = async (name: string): Promise<string> =>
    (await lab.ok(1, 'service', 'inspect', '-f', '{{(index .Endpoint.VirtualIPs 0).Addr}}', name)).split('/')[0] ?? ''
  const fetch = async (from: string, to: string): Promise<string> => {
    const request = `printf 'GET / HTTP/1.0\\r\\n\\r\\n' | nc -w 5 ${to} 80 2>&1 | tail -n 1`
    return (await lab.docker(1, 'exec', `${from}.1`, 'sh', '-c', request)).stdout.trim()
  }
  for (const to of ['blog_web', 'shop_web'])
    await eventually(`the proxy reaches ${to}`, 30_000, async () =>
      (await fetch('edge_proxy', to)) === to ? true : undefined,
    )
  assert.equal(await fetch('blog_web', 'web'), 'blog_web')
  assert.match(await fetch('blog_web', 'shop_web'), /bad address/)
  for (const to of ['shop_web', 'edge_proxy']) assert.match(await fetch('blog_web', await address(to)), /refused/)
  await lab.ok(1, 'stack', 'rm', 'blog', 'shop', 'edge')
})

test('templates fill in environment, host names, mounts and configs of a service', async () => {
  const file = (name: string, text: string): string => {
    const path = join(lab.folder, name)
    writeFileSync(path, text)
    return path
  }
  await lab.ok(1, 'secret', 'create', 'key', file('key', 's3cret'))
  await lab.ok(
    1,
    'config',
    'create',
    '--template-driver',
    'golang',
    'filled',
    file(
      'filled',
      '{{if eq (env "LEVEL") "debug"}}debugs{{else}}runs{{end}} {{.Service.Name}} with {{secret "key" | printf "%q"}}',
    ),
  )
  await create(
    'templates',
    '--label',
    'tier=front',
    '--secret',
    'key',
    '--config',
    'source=filled,target=/filled',
    '--env',
    'LEVEL=debug',
    '--env',
    'WHO={{join "-" .Service.Name .Task.Slot}} {{with index .Service.Labels "none"}}{{.}}{{else}}none{{end}}',
    '--hostname',
    '{{printf "%s-%03s" .Service.Name .Task.Slot}}',
    '--mount',
    'type=volume,source={{.Service.Name}}-{{.Task.Slot}},target=/{{with .Service.Labels}}{{.tier}}{{end}}',
    ...ON_WORKER,
    'busybox',
    'sh',
    '-c',
    'echo "$WHO; $(hostname); $(cat /filled); $(grep -c " /front " /proc/mounts)"; exec sleep 1000',
  )
  const output = await eventually('its output', 20_000, async () => {
    const text = await lab.ok(1, 'service', 'logs', '--raw', 'templates')
    return text === '' ? undefined : text
  })
  assert.equal(output, 'templates-1 none; templates-001; debugs templates with "s3cret"; 1')
  assert.equal(await lab.ok(2, 'volume', 'ls', '-q', '-f', 'name=templates-1'), 'templates-1')
  const { stdout } = await lab.shoal(
    1,
    'service',
    'ls',
    '--format',
    '{{if eq .Name "templates"}}{{.Name | upper}}{{end}}',
  )
  assert.equal(stdout.trim(), 'TEMPLATES')
  await lab.ok(1, 'service', 'rm', 'templates')
})

test('every manager lists services and peers of a network that it is not on', async () => {
  await lab.ok(1, 'network', 'create', '-d', 'overlay', 'seen')
  await create('seen', '--network', 'seen', '-p', '8096:80', ...ON_WORKER, 'busybox', 'sleep', '1000')
  await untilTask('seen', /^h2 Running/)
  const seen = await lab.ok(1, 'network', 'inspect', '-v', '-f', '{{json .Services}} {{json .Peers}}', 'seen')
  assert.match(seen, /^\{"seen":\{"VIP":"10[^]*"Name":"seen\.1\.[^]*"10\.99\.0\.2"[^]* \[\{"Name":"10\.99\.0\.2"/)
  const ports = await lab.ok(1, 'network', 'inspect', '-v', '-f', '{{json .Services.seen.Ports}}', 'ingress')
  assert.equal(ports, '["Target: 80, Publish: 8096"]')
  const peers = await lab.ok(1, 'network', 'inspect', '-f', '{{range .Peers}}{{.IP}} {{end}}', 'ingress')
  assert.deepEqual(peers.trim().split(' ').sort(), ['10.99.0.1', '10.99.0.2'])
  await lab.ok(1, 'service', 'rm', 'seen')
  await lab.ok(1, 'network', 'rm', 'seen')
})

test('a new ingress network serves every host while tasks of the former one still stop', async () => {
  await lab.ok(
    1,
    'service',
    'create',
    '-d',
    '--name',
    'old',
    '--mode',
    'global',
    '-p',
    '8097:80',
    'busybox',
    'sleep',
    '1000',
  )
  await eventually('it runs on both hosts', 20_000, async () =>
    (await lab.ok(1, 'service', 'ls', '--filter', 'name=old', '--format', '{{.Replicas}}')) === '2/2'
      ? true
      : undefined,
  )
  await lab.ok(1, 'service', 'rm', 'old')
  const removed = await lab.dockerWith({ input: 'y\n' }, 1, 'network', 'rm', 'ingress')
  assert.equal(removed.status, 0, removed.stderr)
  await lab.ok(1, 'network', 'create', '-d', 'overlay', '--ingress', 'ingress')
  const serve = 'hostname >/www/index.html; exec httpd -f -p 80 -h /www'
  await create('mesh', '-p', '8097:80', ...ON_WORKER, 'busybox', 'sh', '-c', serve)
  for (const host of [1, 2]) await eventually(`h${host} answers`, 8_000, async () => lab.fetch(host, 8097))
  await lab.ok(1, 'service', 'rm', 'mesh')
})

/** Kernels with WireGuard need no program. */
const NEEDS_PROGRAM = !existsSync('/sys/module/wireguard')

test('an encrypted network leaves its host by WireGuard alone', async () => {
  await lab.ok(1, 'network', 'create', '-d', 'overlay', '--attachable', '--opt', 'encrypted', 'sealed')
  const serve = 'hostname >/www/index.html; exec httpd -f -p 80 -h /www'
  await create('secret', '--network', 'sealed', '--hostname', 'inside', ...ON_WORKER, 'busybox', 'sh', '-c', serve)
  const ruleset = 'table ip seen { chain out { type filter hook output priority 0; udp dport 4789 counter; }; }'
  assert.equal((await lab.lab('exec', '1', 'nft', ruleset)).status, 0)
  await lab.ok(1, 'run', '-d', '--name', 'asks', '--network', 'sealed', 'busybox', 'sleep', '1000')
  assert.equal(
    await eventually('the service answers', 20_000, async () => {
      const { status, stdout } = await lab.docker(1, 'exec', 'asks', 'wget', '-qO-', 'http://secret')
      return status === 0 ? stdout.trim() : undefined
    }),
    'inside',
  )
  assert.match(await lab.ok(1, 'exec', 'asks', 'ip', 'link', 'show', 'eth0'), /mtu 1370/)
  assert.match((await lab.lab('exec', '1', 'nft', 'list table ip seen')).stdout, /4789 counter packets 0 /)
  await lab.ok(1, 'rm', '-f', 'asks')
  await lab.ok(1, 'service', 'rm', 'secret')
})

test(
  'network create refuses encryption where no node can encrypt, and names the missing package',
  { skip: NEEDS_PROGRAM ? false : 'this kernel has WireGuard' },
  async () => {
    const program = '/usr/bin/wireguard-go'
    for (const host of ['1', '2']) await lab.lab('exec', host, 'mount', '--bind', '/dev/null', program)
    const reason = /no node .* can encrypt networks; h.: .*install the package wireguard-go/
    const made: string[] = []
    // Nodes look every few seconds at what they can do.
    await eventually('the network is refused', 20_000, async () => {
      const name = `refused${made.length}`
      const { stderr } = await lab.docker(1, 'network', 'create', '-d', 'overlay', '--opt', 'encrypted=false', name)
      if (reason.test(stderr)) return true
      made.push(name)
      return undefined
    })
    for (const name of made) await lab.ok(1, 'network', 'rm', name)
    const file = join(lab.folder, 'sealed.yaml')
    const stack = 'services: { a: { image: busybox } }\nnetworks: { default: { driver_opts: { encrypted: "true" } } }\n'
    writeFileSync(file, `version: "3.8"\n${stack}`)
    assert.match((await lab.docker(1, 'stack', 'deploy', '-c', file, 'refused')).stderr, reason)
    for (const host of ['1', '2']) await lab.lab('exec', host, 'umount', program)
  },
)

test('service logs answer a second reader after the first one has left', async () => {
  await create('silent', '--replicas', '2', 'busybox', 'sh', '-c', 'echo once; exec sleep 1000')
  const whole = async (): Promise<true | undefined> =>
    (await lab.ok(1, 'service', 'logs', '--raw', 'silent')) === 'once\nonce' ? true : undefined
  await eventually('both have written', 20_000, whole)
  const reader = lab.spawnDocker(1, 'service', 'logs', '-f', '--raw', 'silent')
  const gone = once(reader, 'exit')
  if (reader.stdout !== null) await once(reader.stdout, 'data')
  reader.kill()
  await gone
  assert.equal(await whole(), true)
  await lab.ok(1, 'service', 'rm', 'silent')
})

test('a long service log of another node is complete and in order, with the origin of each line', async () => {
  const lines = 30_000
  const print = `seq ${lines}; echo end >&2; exec sleep 1000`
  await create('long', ...ON_WORKER, 'busybox', 'sh', '-c', print)
  const node = await lab.ok(1, 'node', 'inspect', '-f', '{{.ID}}', 'h2')
  // What goes to two streams is logged in no fixed order: the last line of one says nothing about the other.
  const log = await eventually('all is written', 20_000, async () => {
    const { stdout, stderr } = await lab.docker(1, 'service', 'logs', '--raw', 'long')
    return stderr === 'end\n' && stdout.endsWith(`\n${lines}\n`) ? { stdout, stderr } : undefined
  })
  assert.deepEqual(log.stdout.split('\n'), [...Array.from({ length: lines }, (_, i) => String(i + 1)), ''])
  assert.equal(log.stderr, 'end\n')
  const last = await lab.docker(
    1,
    'service',
    'logs',
    '--timestamps',
    '--details',
    '--no-resolve',
    '--tail',
    '1',
    'long',
  )
  assert.match(
    last.stdout + last.stderr,
    new RegExp(`^[\\d-]{10}T[\\d:]{8}\\.\\d{9}Z \\w+\\.1\\.\\w+@${node} +\\|  ?(?:end|${lines})\n$`),
  )
  await lab.ok(1, 'service', 'rm', 'long')
})

test("jobs, failed starts and invalid numbers have dockerd's states and messages", async () => {
  await create('job', '--mode', 'global-job', 'busybox', 'true')
  await create('nobody', '--restart-condition', 'none', '--user', 'nobody-here', 'busybox', 'true')
  const port = 'mode=host,protocol=sctp,target=90,published=9090'
  await create('sctp', '--publish', port, ...ON_WORKER, 'busybox', 'sleep', '1000')
  const replicas = async (): Promise<string> =>
    lab.ok(1, 'service', 'ls', '--filter', 'name=job', '--format', '{{.Replicas}}')
  await eventually('the job has completed', 20_000, async () =>
    (await replicas()) === '0/0 (2/2 completed)' ? true : undefined,
  )
  await untilTask('nobody', /^h\d Failed .* "?starting container failed: unable to find user nobody-here/)
  await untilTask('sctp', /^h2 Running/)
  const { stderr } = await lab.docker(1, 'service', 'logs', '--tail', '-2', 'job')
  assert.match(stderr, /negative tail values not supported/)
  await lab.ok(1, 'service', 'rm', 'job', 'nobody', 'sctp')
})

test('a start-first update continues where old and new task need the same host port', async () => {
  const port = 'mode=host,target=80,published=9091'
  await create('ported', '--update-order', 'start-first', '--publish', port, ...ON_WORKER, 'busybox', 'sleep', '1000')
  await untilTask('ported', /^h2 Running/)
  await lab.ok(1, 'service', 'update', '-d', '--args', 'sleep 2000', 'ported')
  await untilTask('ported', /^h2 Running .*\nh2 Shutdown/)
  await lab.ok(1, 'service', 'rm', 'ported')
})

test('stack deploy fails when a service is rolled back or removed meanwhile, and names the reason', async () => {
  const deploy = async (command: string, monitor = '500ms'): Promise<string> => {
    const file = join(lab.folder, 'watched.yaml')
    const update = `{ order: start-first, failure_action: rollback, monitor: ${monitor} }`
    const web = `{ image: busybox, stop_grace_period: 0s, command: ${command}, deploy: { update_config: ${update} } }`
    writeFileSync(file, `services: { web: ${web} }\n`)
    const { status, stderr } = await lab.shoal(1, 'stack', 'deploy', '--detach=false', '-c', file, 'watched')
    return `${status} ${stderr}`
  }
  assert.match(await deploy('sleep 1000'), /^0 /)
  assert.match(await deploy('"false"'), /^1 [^]*watched_web .* rolled back: task .* non-zero exit \(1\)/)
  assert.match(await deploy('sleep 1000'), /^0 /, 'the rollback of before is no failure of this deployment')
  const removed = deploy('sleep 1000', '1m')
  await eventually(
    'it is deployed',
    20_000,
    async () =>
      (await lab.ok(1, 'service', 'inspect', '-f', '{{.Spec.UpdateConfig.Monitor}}', 'watched_web')) === '1m0s' ||
      undefined,
  )
  await lab.ok(1, 'service', 'rm', 'watched_web')
  assert.match(await removed, /^1 [^]*the service watched_web was removed/)
  await lab.ok(1, 'stack', 'rm', 'watched')
})

test('service create and stack deploy refuse what no host can do', async () => {
  let files = 0
  const stack = (text: string): readonly string[] => {
    const file = join(lab.folder, `refused-${files++}.yaml`)
    writeFileSync(file, `version: "3.8"\n${text}`)
    return ['stack', 'deploy', '-c', file, 'refused']
  }
  const service = ['service', 'create', '-d', '--name', 'refused']
  const data = join(lab.folder, 'data')
  writeFileSync(data, '{{secrets "x"}}')
  const asked: readonly (readonly [args: readonly string[], reason: RegExp])[] = [
    [['config', 'create', '--template-driver', 'golang', 'refused', data], /function "secrets" not defined/],
    [['secret', 'create', '--template-driver', 'golang', 'refused', data], /function "secrets" not defined/],
    [['config', 'create', '--template-driver', 'jinja', 'refused', data], /unrecognized template type/],
    [[...service, '--env', 'A={{if}}', 'busybox'], /expanding env "A=\{\{if\}\}" failed: .*missing value for if/],
    [[...service, '--hostname', '{{.Node.Name}}', 'busybox'], /can't evaluate field Name in type struct/],
    [[...service, '--env', 'A={{range 1000000000}}{{end}}', 'busybox'], /more than \d+ steps/],
    [[...service, '--network', 'host', '-p', '8100:80', 'busybox'], /host network .* mode=host/],
    [[...service, '--label', 'shoal.affinity=cookie', 'busybox'], /"cookie" is not client or none/],
    [[...service, '--label', 'shoal.reaches=a b', 'busybox'], /"a b" is not a list of services/],
    [
      ['network', 'create', '-d', 'overlay', '--opt', 'shoal.isolation=yes', 'refused'],
      /"yes" is not stack or service/,
    ],
    [[...service, '--isolation', 'hyperv', 'busybox'], /invalid isolation 'hyperv' on linux/],
    [[...service, '--mount', 'type=cluster,target=/x', 'busybox'], /the cluster mount at \/x needs a source/],
    [
      stack(
        `services: { a: { image: busybox, configs: [c] } }\nconfigs: { c: { file: ${data}, template_driver: ` +
          'golang } }\n',
      ),
      /function "secrets" not defined/,
    ],
  ]
  for (const [args, reason] of asked) {
    for (const run of args[0] === 'stack' ? [lab.docker.bind(lab), lab.shoal.bind(lab)] : [lab.docker.bind(lab)]) {
      const { status, stderr } = await run(1, ...args)
      assert.match(`${status} ${stderr}`, new RegExp(`^1 [^]*${reason.source}`), args.join(' '))
    }
  }
})

test('a published port of a stack listens on the addresses of its file, and other clients keep them', async () => {
  const file = join(lab.folder, 'addresses.yaml')
  const ports = ['127.0.0.1:8061:80', '10.99.0.2:8062:80', '127.0.0.1:8063:80', '10.99.0.2:8063:80', '[::1]:8064:80']
  const web = {
    image: 'busybox',
    command: 'httpd -f -p 80 -h /',
    stop_grace_period: '0s',
    deploy: { mode: 'global', update_config: { parallelism: 2, monitor: '500ms' } },
    ports: [...ports, { target: 80, published: 8065, mode: 'host', host_ip: '127.0.0.1' }],
  }
  writeFileSync(file, JSON.stringify({ services: { web } }))
  const deployed = await lab.shoal(1, 'stack', 'deploy', '--detach=false', '-c', file, 'near')
  assert.equal(deployed.status, 0, deployed.stderr)

  const callers = [
    ['inside h1', ['exec', '1'], '127.0.0.1'],
    ['inside h2', ['exec', '2'], '127.0.0.1'],
    ['inside h2 by ::1', ['exec', '2'], '[::1]'],
    ['h1', ['client'], '10.99.0.1'],
    ['h2', ['client'], '10.99.0.2'],
  ] as const
  const answering = async (port: number): Promise<readonly string[]> => {
    const found = callers.map(async ([name, where, address]) => {
      const { status } = await lab.lab(...where, 'curl', '-s', '-m', '5', `http://${address}:${port}/etc/hostname`)
      return status === 0 ? [name] : []
    })
    return (await Promise.all(found)).flat()
  }
  const wanted: readonly (readonly [port: number, callers: readonly string[]])[] = [
    [8061, ['inside h1', 'inside h2']],
    [8062, ['h2']],
    [8063, ['inside h1', 'inside h2', 'h2']],
    [8064, ['inside h2 by ::1']],
    [8065, ['inside h1', 'inside h2']],
  ]
  // A node's routing mesh learns of a task a moment after the task runs.
  const assertAnswering = async (when: string): Promise<void> => {
    for (const [port, names] of wanted) {
      const found = await eventually(`${port} answers ${when}`, 30_000, async () => {
        const all = await answering(port)
        return names.every(name => all.includes(name)) ? all : undefined
      })
      assert.deepEqual(found, names, `${port} ${when}`)
    }
  }
  await assertAnswering('at first')
  await lab.ok(1, 'service', 'update', '--env-add', 'A=1', 'near_web')
  await assertAnswering('after an update')
  await lab.ok(1, 'stack', 'rm', 'near')
})

test('services without a name get one that is free', async () => {
  const api = new EngineClient(lab.socket(1))
  const spec = { Mode: { Replicated: { Replicas: 0 } }, TaskTemplate: { ContainerSpec: { Image: 'busybox' } } }
  // So many that some random names meet.
  const made = await Promise.all(
    Array.from({ length: 100 }, () => api.post<{ readonly ID: string }>('/services/create', spec)),
  )
  const ids = made.map(({ ID }) => ID)
  assert.equal(new Set((await lab.ok(1, 'service', 'inspect', '-f', '{{.Spec.Name}}', ...ids)).split('\n')).size, 100)
  await lab.ok(1, 'service', 'rm', ...ids)
})
