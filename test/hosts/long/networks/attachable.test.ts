/** `docker run --network <attachable overlay>` on a manager and on a worker, by the stock CLI. */
import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { after, before, test } from 'node:test'
import { dispose } from '../../../support/dispose.ts'
import { Lab, run } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'

const WEB = ['busybox', 'sh', '-c', 'hostname > /www/index.html; exec httpd -f -p 80 -h /www']
let lab: Lab
before(async () => {
  lab = await Lab.up('shoalattach', 2)
  await lab.form(2, 1)
  await lab.ok(1, 'network', 'create', '-d', 'overlay', '--attachable', '--subnet', '10.77.0.0/24', 'ov')
  await lab.ok(1, 'network', 'create', '-d', 'overlay', 'closed')
})
after(async () => {
  await dispose(lab)
})

interface Inspected {
  readonly Containers: Readonly<Record<string, { readonly Name: string; readonly IPv4Address: string }>>
  readonly Services?: Readonly<Record<string, { readonly VIP: string; readonly Tasks: readonly unknown[] }>>
}
async function inspectNetwork(host: number, ...flags: readonly string[]): Promise<Inspected> {
  return (JSON.parse(await lab.ok(host, 'network', 'inspect', ...flags, 'ov')) as readonly Inspected[])[0] as Inspected
}
async function address(host: number, container: string): Promise<string> {
  return lab.ok(host, 'inspect', '-f', '{{(index .NetworkSettings.Networks "ov").IPAddress}}', container)
}
async function answers(host: number, from: string, name: string, expected: RegExp): Promise<void> {
  const get = `printf 'GET / HTTP/1.0\\r\\n\\r\\n' | nc -w 2 ${name} 80 | tail -n 1`
  await eventually(`${from} on h${host} reaches ${name}`, 20_000, async () =>
    expected.test((await lab.docker(host, 'exec', from, 'sh', '-c', get)).stdout) ? true : undefined,
  )
}
/** The number of attachment tasks, which the API lists only with a filter. */
async function attachments(): Promise<number> {
  const filters = encodeURIComponent(JSON.stringify({ runtime: ['attachment'] }))
  const output = await run('curl', ['-sS', '--unix-socket', lab.socket(1), `http://d/v1.50/tasks?filters=${filters}`])
  return (JSON.parse(output.stdout) as readonly unknown[]).length
}

test('containers on a manager and a worker join an attachable network, and find each other by name', async () => {
  await lab.ok(1, 'run', '-d', '--name', 'one', '--network', 'ov', ...WEB)
  await lab.ok(2, 'run', '-d', '--name', 'two', '--network', 'ov', '--network-alias', 'zwei', ...WEB)
  assert.match(await address(1, 'one'), /^10\.77\.0\.\d+$/)
  const [one, two] = [
    await lab.ok(1, 'inspect', '-f', '{{.Config.Hostname}}', 'one'),
    await lab.ok(2, 'inspect', '-f', '{{.Config.Hostname}}', 'two'),
  ]
  await answers(1, 'one', 'two', new RegExp(two))
  await answers(1, 'one', 'zwei', new RegExp(two))
  await answers(1, 'one', two, new RegExp(two))
  await answers(2, 'two', 'one', new RegExp(one))
  assert.equal(await attachments(), 2)
})

test("network inspect lists an overlay's local containers, also on a worker", async () => {
  assert.deepEqual(
    Object.values((await inspectNetwork(1)).Containers).map(({ Name }) => Name),
    ['one'],
  )
  assert.deepEqual(
    Object.values((await inspectNetwork(2)).Containers).map(({ Name }) => Name),
    ['two'],
  )
  assert.match(await lab.ok(2, 'network', 'ls'), /ov\s+overlay\s+swarm/)
})

test('containers on an attachable network reach services by name, and their tasks reach them', async () => {
  const service = ['--name', 'api', '--network', 'ov', '--replicas', '2', '--stop-grace-period', '1s']
  await lab.ok(1, 'service', 'create', '--update-monitor', '100ms', ...service, ...WEB)
  await answers(1, 'one', 'api', /^[0-9a-f]{12}$/m)
  await answers(2, 'two', 'api', /^[0-9a-f]{12}$/m)
  const task = await lab.ok(2, 'ps', '-q', '--filter', 'label=com.docker.swarm.service.name=api')
  await answers(2, task, 'one', /^[0-9a-f]{12}$/m)
  assert.match(await lab.ok(1, 'node', 'ps', 'h1', 'h2'), /api\.1/)
  const api = (await inspectNetwork(1, '-v')).Services?.['api']
  assert.match(api?.VIP ?? '', /^10\.77\.0\./)
  assert.equal(api?.Tasks.length, 2)
  await lab.ok(1, 'service', 'rm', 'api')
  await eventually('its containers are gone', 40_000, async () =>
    (await lab.ok(2, 'ps', '-aq', '--filter', 'label=com.docker.swarm.service.name=api')) === '' ? true : undefined,
  )
})

test('an overlay gives a requested address to one container in the whole cluster', async () => {
  await lab.ok(2, 'run', '-d', '--name', 'fixed', '--network', 'ov', '--ip', '10.77.0.200', ...WEB)
  assert.equal(await address(2, 'fixed'), '10.77.0.200')
  const taken = await lab.docker(1, 'run', '--rm', '--network', 'ov', '--ip', '10.77.0.200', 'busybox', 'true')
  assert.equal(taken.status, 125)
  assert.match(taken.stderr, /Address already in use/)
  await lab.ok(2, 'restart', '-t', '1', 'fixed')
  assert.equal(await address(2, 'fixed'), '10.77.0.200')
  await lab.ok(2, 'rm', '-f', 'fixed')
})

test('docker run refuses an overlay that is not attachable or does not exist', async () => {
  for (const host of [1, 2]) {
    const closed = await lab.docker(host, 'run', '--rm', '--network', 'closed', 'busybox', 'true')
    assert.equal(closed.status, 125)
    assert.match(closed.stderr, /Could not attach to network closed: rpc error: code = PermissionDenied/)
    assert.match(closed.stderr, /PermissionDenied desc = network closed not manually attachable/)
    assert.match(
      (await lab.docker(host, 'run', '--rm', '--network', 'nowhere', 'busybox', 'true')).stderr,
      /network nowhere not found/,
    )
  }
})

test('containers and tasks are found by their host names, on every node', async () => {
  await lab.ok(1, 'run', '-d', '--name', 'three', '--hostname', 'mq-host', '--network', 'ov', ...WEB)
  const service = ['--name', 'mq', '--network', 'ov', '--replicas', '2', '--hostname', 'mq-{{.Task.Slot}}']
  await lab.ok(1, 'service', 'create', '--update-monitor', '100ms', '--stop-grace-period', '1s', ...service, ...WEB)
  for (const [host, from] of [
    [1, 'one'],
    [2, 'two'],
  ] as const)
    for (const name of ['mq-host', 'mq-1', 'mq-2']) await answers(host, from, name, new RegExp(`^${name}$`, 'm'))
  await lab.ok(1, 'network', 'create', 'own')
  await lab.ok(1, 'run', '-d', '--name', 'four', '--hostname', 'vier', '--network', 'own', ...WEB)
  assert.match(await lab.ok(1, 'run', '--rm', '--network', 'own', 'busybox', 'nslookup', 'vier'), /^Address: 172\./m)
  await lab.ok(1, 'service', 'rm', 'mq')
  await lab.ok(1, 'rm', '-f', 'three', 'four')
  await lab.ok(1, 'network', 'rm', 'own')
})

test("a container in another's network has its host name, also by way of a third one, or of the host's", async () => {
  const idle = ['busybox', 'sleep', '300']
  await lab.ok(1, 'run', '-d', '--name', 'vpn', '--hostname', 'vpn-host', '--domainname', 'example.org', ...idle)
  await lab.ok(1, 'run', '-d', '--name', 'joined', '--network', 'container:vpn', ...idle)
  await lab.ok(1, 'run', '-d', '--name', 'further', '--network', 'container:joined', ...idle)
  const show = 'hostname; cat /etc/hostname; hostname -i'
  const shown = await lab.ok(1, 'exec', 'vpn', 'sh', '-c', show)
  assert.match(shown, /^vpn-host\nvpn-host\n172\./)
  for (const name of ['joined', 'further']) {
    assert.equal(await lab.ok(1, 'exec', name, 'sh', '-c', show), shown)
    const format = '{{.Config.Hostname}}.{{.Config.Domainname}} {{len .NetworkSettings.Networks}}'
    assert.equal(await lab.ok(1, 'inspect', '-f', format, name), 'vpn-host.example.org 0')
  }
  await lab.ok(1, 'run', '-d', '--name', 'bare', '--network', 'host', ...idle)
  assert.match(await lab.ok(1, 'run', '--rm', '--network', 'container:bare', 'busybox', 'ip', 'addr'), /10\.99\.0\.1\//)
  await lab.ok(1, 'stop', '-t', '0', 'vpn')
  const late = await lab.docker(1, 'run', '--rm', '--network', 'container:further', ...idle)
  assert.match(late.stderr, /cannot join network namespace of a non running container: container vpn is exited/)
  await lab.ok(1, 'rm', '-f', 'vpn', 'joined', 'further', 'bare')
})

test('a container joins the networks of its create request, with the aliases and addresses given there', async () => {
  const id = await lab.ok(1, 'network', 'create', 'backend')
  const networksOf = (container: string): Promise<string> =>
    lab.ok(1, 'inspect', '-f', '{{range $name, $_ := .NetworkSettings.Networks}}{{$name}} {{end}}', container)
  // As programs do that send no NetworkMode.
  const body = { Image: 'busybox', Cmd: ['sleep', '300'], NetworkingConfig: { EndpointsConfig: { backend: {} } } }
  const post = ['-X', 'POST', '-H', 'Content-Type: application/json', '-d', JSON.stringify(body)]
  await run('curl', ['-sS', '--unix-socket', lab.socket(1), ...post, 'http://d/v1.41/containers/create?name=apart'])
  await lab.ok(1, 'network', 'connect', '--alias', 'aside', 'backend', 'apart')
  await lab.ok(1, 'start', 'apart')
  assert.equal(await networksOf('apart'), 'backend')
  await lab.ok(1, 'run', '-d', '--name', 'brief', '--network', id.slice(0, 5), 'busybox', 'sleep', '300')
  assert.equal(await networksOf('brief'), 'backend')
  assert.match(await lab.ok(1, 'exec', 'brief', 'nslookup', 'aside'), /^Address: 172\./m)
  const mac = '02:42:ac:11:00:99'
  const shown = await lab.ok(1, 'run', '--rm', '--mac-address', mac, 'busybox', 'cat', '/sys/class/net/eth0/address')
  assert.equal(shown, mac)
  await lab.ok(1, 'rm', '-f', 'apart', 'brief')
  await lab.ok(1, 'network', 'rm', 'backend')
})

test('a name finds a local network before an overlay whose id begins with it', async () => {
  const id = await lab.ok(1, 'network', 'create', '-d', 'overlay', '--attachable', 'wide')
  const name = id.slice(0, 4)
  const own = await lab.ok(1, 'network', 'create', name)
  assert.equal(await lab.ok(1, 'network', 'inspect', '-f', '{{.Id}}', name), own)
  assert.equal(await lab.ok(1, 'network', 'inspect', '-f', '{{.Id}}', id.slice(0, 5)), id)
  assert.match(await lab.ok(1, 'run', '--rm', '--network', name, 'busybox', 'hostname', '-i'), /^172\./)
  const service = await lab.docker(1, 'service', 'create', '--network', name, 'busybox')
  assert.match(service.stderr, new RegExp(`network ${name} not found`))
  const named = await lab.shoal(1, 'service', 'create', '--detach', '--network', name, 'busybox')
  assert.match(named.stderr, new RegExp(`network ${name} cannot be used with services`))
  await lab.ok(1, 'network', 'rm', name)
  assert.equal(await lab.ok(1, 'network', 'inspect', '-f', '{{.Id}}', name), id)
  await lab.ok(1, 'network', 'rm', 'wide')
})

test('docker network connect and disconnect work with running containers and an overlay', async () => {
  await lab.ok(2, 'run', '-d', '--name', 'late', ...WEB)
  await lab.ok(2, 'network', 'connect', '--alias', 'spaet', 'ov', 'late')
  await answers(1, 'one', 'spaet', /^[0-9a-f]{12}$/m)
  const again = await lab.docker(2, 'network', 'connect', 'ov', 'late')
  assert.match(again.stderr, /endpoint with name late already exists in network ov/)
  await answers(1, 'one', 'spaet', /^[0-9a-f]{12}$/m)
  await lab.ok(2, 'network', 'disconnect', 'ov', 'late')
  await eventually('its task is gone', 20_000, async () => ((await attachments()) === 2 ? true : undefined))
  assert.match((await lab.docker(1, 'network', 'rm', 'ov')).stderr, /network [0-9a-z]{25} is in use by task/)
  await lab.ok(2, 'rm', '-f', 'late')
})

test('containers stay attached to an overlay over a daemon restart, and ended ones are detached', async () => {
  const before = await address(2, 'two')
  await lab.ok(2, 'run', '-d', '--name', 'short', '--network', 'ov', 'busybox', 'sleep', '1000')
  const pid = await lab.ok(2, 'inspect', '-f', '{{.State.Pid}}', 'short')
  assert.equal(await attachments(), 3)
  await lab.lab('kill', '2')
  process.kill(Number(pid), 'SIGKILL')
  await eventually('its process is gone', 20_000, async () => !existsSync(`/proc/${pid}`) || undefined)
  await lab.start(2)
  await eventually('the ended one is reaped', 20_000, async () => ((await attachments()) === 2 ? true : undefined))
  assert.equal(await address(2, 'two'), before)
  await answers(1, 'one', 'two', /^[0-9a-f]{12}$/m)
})

test('a stopped container leaves its overlay, and a worker without containers removes the network', async () => {
  assert.match(await lab.ok(2, 'run', '--rm', '--network', 'ov', 'busybox', 'hostname', '-i'), /10\.77\.0\./)
  await lab.ok(2, 'stop', '-t', '1', 'two')
  await eventually('one task is left', 20_000, async () => ((await attachments()) === 1 ? true : undefined))
  await eventually('the worker has the network no more', 20_000, async () =>
    /\bov\b/.test(await lab.ok(2, 'network', 'ls')) ? undefined : true,
  )
  await lab.ok(2, 'start', 'two')
  await answers(1, 'one', 'two', /^[0-9a-f]{12}$/m)
})

test('each host makes swarm-scoped networks from its own --config-only configuration', async () => {
  const configure = (host: number, name: string, ...args: readonly string[]): Promise<string> =>
    lab.ok(host, 'network', 'create', '--config-only', ...args, name)
  await configure(1, 'near-conf', '--subnet', '10.78.1.0/24')
  await configure(2, 'near-conf', '--subnet', '10.78.2.0/24')
  await configure(1, 'wire-conf', '--subnet', '10.79.0.0/24', '-o', 'parent=eth0')
  for (const [name, driver] of [
    ['near', 'bridge'],
    ['wire', 'macvlan'],
  ] as const) {
    const how = ['--scope', 'swarm', '--attachable', '--config-from', `${name}-conf`]
    await lab.ok(1, 'network', 'create', '-d', driver, ...how, name)
    const service = ['--name', `on-${name}`, '--mode', 'global', '--network', name, '--stop-grace-period', '1s']
    await lab.ok(1, 'service', 'create', '-d', ...service, ...WEB)
  }
  const format = '{{.Name}} {{.Node}} {{.CurrentState}} {{.Error}}'
  const expected = [
    /^on-near\S* h1 Running/m,
    /^on-near\S* h2 Running/m,
    /^on-wire\S* h1 Running/m,
    /^on-wire\S* h2 Rejected .*this host cannot make network wire: configuration network "wire-conf" does not exist/m,
  ]
  await eventually('each host that has the configuration runs them', 20_000, async () => {
    const tasks = await lab.ok(1, 'service', 'ps', '--no-trunc', '--format', format, 'on-near', 'on-wire')
    return expected.every(line => line.test(tasks)) || undefined
  })
  const shape = '{{.Driver}} {{.Scope}} {{.ConfigFrom.Network}} {{(index .IPAM.Config 0).Subnet}} {{len .Containers}}'
  const inspected = await lab.ok(1, 'network', 'inspect', '-f', shape, 'near', 'wire')
  assert.equal(inspected, 'bridge swarm near-conf 10.78.1.0/24 1\nmacvlan swarm wire-conf 10.79.0.0/24 1')
  const task = await lab.ok(2, 'ps', '--format', '{{.Names}}', '--filter', 'name=on-near')
  const found = await lab.ok(2, 'run', '--rm', '--network', 'near', 'busybox', 'nslookup', task)
  assert.match(found, /^Address: 10\.78\.2\.\d+$/m)
  await lab.ok(1, 'service', 'rm', 'on-near', 'on-wire')
  await lab.ok(1, 'network', 'rm', 'near', 'wire')
})

test('a host that leaves the swarm takes its containers off the network', async () => {
  await lab.ok(2, 'swarm', 'leave')
  await eventually('its task is gone', 20_000, async () => ((await attachments()) === 1 ? true : undefined))
  assert.equal(await lab.ok(2, 'inspect', '-f', '{{.State.Running}}', 'two'), 'true')
  await lab.ok(1, 'rm', '-f', 'one')
  await eventually('the last task is gone, and the network can go', 20_000, async () =>
    (await lab.docker(1, 'network', 'rm', 'ov')).status === 0 ? true : undefined,
  )
  // These are in use as long as the host has a network that it made from them.
  for (const name of ['near-conf', 'wire-conf'])
    await eventually('what the host made for its tasks is gone too', 20_000, async () =>
      (await lab.docker(1, 'network', 'rm', name)).status === 0 ? true : undefined,
    )
})
