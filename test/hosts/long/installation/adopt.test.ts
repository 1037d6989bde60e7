/**
 * A real Docker swarm of two hosts moves to Shoal, back, and for good. The tests build on each other. Docker's routing
 * mesh needs IPVS, which not every kernel has, so its side is reached by a port in host mode; the mesh and SSH are in
 * test/hosts/machines/adopt.
 */
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import type { EngineName } from '../../../../src/machine/adopt/adopt-host.ts'
import { adoptSwarm, returnSwarm } from '../../../../src/machine/adopt/adopt-swarm.ts'
import { finishSwarm } from '../../../../src/machine/adopt/finish-swarm.ts'
import { dispose } from '../../../support/dispose.ts'
import { eventually } from '../../../support/until.ts'
import { AdoptLab } from './adopt/adopt-lab.ts'

const WAIT_MS = 90_000
const KEY = Buffer.from([0, 255, 10, 13, 39, 34, 10])
const SHOP = `
version: "3.8"
services:
  db:
    image: only-here:1
    command: httpd -f -p 80 -h /data
    stop_signal: SIGKILL
    volumes: ["data:/data", "/scratch"]
    ports: [{ target: 80, published: 8081, mode: host }]
    secrets: [key]
    deploy: { placement: { constraints: ["node.labels.disk==ssd"] }, endpoint_mode: dnsrr }
  web:
    image: busybox
    command: httpd -f -p 80 -h /www
    stop_signal: SIGKILL
    ports: ["8080:80"]
    configs: [{ source: page, target: /www/index.html }]
    deploy: { mode: global }
volumes: { data: {} }
secrets: { key: { external: true } }
configs: { page: { external: true } }`

let lab: AdoptLab
let files: string
const docker = async (...args: readonly string[]): Promise<string> => lab.cli('docker', 1, args)
const shoal = async (...args: readonly string[]): Promise<string> => lab.cli('shoal', 1, args)
const said = (): string => lab.lines.join('\n')
const replicas = async (engine: EngineName): Promise<readonly string[]> =>
  (await lab.cli(engine, 1, ['service', 'ls', '--format', '{{.Name}} {{.Replicas}}'])).split('\n').sort()
const folder = async (engine: EngineName): Promise<string> =>
  lab.cli(engine, 2, ['volume', 'inspect', '-f', '{{.Mountpoint}}', 'shop_data'])
const inDb = async (engine: EngineName, script: string): Promise<string> =>
  lab.cli(engine, 2, ['exec', await lab.cli(engine, 2, ['ps', '-qf', 'name=shop_db']), 'sh', '-ec', script])
/** A checksum of names, contents, owners, modes, times, links and extended attributes. */
const describeFiles = async (engine: EngineName): Promise<string> =>
  lab.sh(
    2,
    `cd ${await folder(engine)}; stat -c '%u:%g %a' . ; tar --sort=name --numeric-owner --xattrs --xattrs-include='*' \\
      --pax-option=exthdr.name=x,delete=atime,delete=ctime -cf - kept | sha256sum`,
  )
const runs = async (engine: EngineName, ...lines: readonly string[]): Promise<void> => {
  await eventually(`${engine} runs ${lines.join()}`, WAIT_MS, async () => {
    const all = await replicas(engine)
    return lines.every(line => all.includes(line)) || undefined
  })
}
const service = async (name: string, script: string, ...flags: readonly string[]): Promise<string> =>
  docker(
    ...['service', 'create', '-d', '--no-resolve-image', '--stop-signal', 'SIGKILL', '--name', name, ...flags],
    ...['busybox', 'sh', '-c', script],
  )

before(async () => {
  lab = await AdoptLab.up('shoaladopt', 2)
  await docker('swarm', 'update', '--dispatcher-heartbeat', '8s')
  await lab.cli('docker', 2, ['tag', 'busybox', 'only-here:1'])
  for (const node of ['h1', 'h2']) await docker('node', 'update', '--label-add', 'disk=ssd', node)
  await lab.cli('docker', 1, ['secret', 'create', 'key', '-'], KEY)
  await lab.cli('docker', 1, ['secret', 'create', 'unused', '-'], 'unused')
  await lab.cli('docker', 1, ['config', 'create', 'page', '-'], 'shop')
  await docker('node', 'update', '--availability', 'pause', 'h1')
  await lab.cli('docker', 1, ['stack', 'deploy', '--resolve-image', 'never', '-c', '-', 'shop'], SHOP)
  await runs('docker', 'shop_db 1/1')
  await docker('node', 'update', '--availability', 'active', 'h1')
  await service(
    'stays',
    'hostname >/www/index.html; httpd -f -p 80 -h /www',
    '-p',
    'published=8090,target=80,mode=host',
    '--network',
    await docker('network', 'create', '-d', 'overlay', 'own'),
    '--constraint',
    'node.hostname==h1',
    '--hostname',
    'stays',
  )
  await runs('docker', 'shop_web 2/2', 'stays 1/1')
  await inDb('docker', 'echo first >/data/index.html; echo scratch >/scratch/file')
  await lab.sh(
    2,
    `cd ${await folder('docker')}; chown 70:71 .; chmod 751 .; mkdir kept; cd kept
    echo one >"it's a file"; chown 1234:5678 "it's a file"; chmod 4750 "it's a file"; ln "it's a file" hard
    ln -s /nowhere soft; mkfifo pipe; truncate -s 1M sparse
    python3 -c 'import os; os.setxattr("hard", "user.note", b"kept")'`,
  )
  files = await describeFiles('docker')
})
after(async () => {
  await dispose(lab)
})

test('a check shows the plan and changes nothing', async () => {
  await adoptSwarm(lab.hosts, lab.options({ isCheck: true }), lab.parts())
  assert.match(said(), /h1 \(manager\), h2 \(worker\),\nwith the ports 2378\/tcp and 4790\/udp/)
  assert.match(said(), /shop: moves\n.*shop_db: 1 replica\(s\), only-here:1, port 8081\/tcp/)
  assert.match(said(), /volume +shop_data: [\d.]+kB on h2/)
  assert.doesNotMatch(said(), /gets the constraint/)
  assert.match(said(), /shop_db starts with an empty anonymous volume at \/scratch/)
  await assert.rejects(shoal('info'))
})

test('a missing node, an unknown stack and a secret without data are refused before the first change', async () => {
  await assert.rejects(adoptSwarm(lab.hosts.slice(0, 1), lab.options(), lab.parts()), /node h2 .* not among the hosts/)
  await assert.rejects(adoptSwarm(lab.hosts, lab.options({ stacks: ['shpo'] }), lab.parts()), /it has shop, stays/)
  await assert.rejects(adoptSwarm(lab.hosts, lab.options(), lab.parts()), /--secret NAME=FILE for key,/)
  await assert.rejects(shoal('info'))
})

test('a stack moves with its secret, config, image, data and ports, although runs are killed', async () => {
  const options = lab.options({ stacks: ['shop'], mayReadSecrets: true })
  for (const killAt of [/copying the image/, /stopping the services/, /copying the volume/, /starting the services/])
    await assert.rejects(adoptSwarm(lab.hosts, options, lab.parts({ killAt })), /killed/)
  await adoptSwarm(lab.hosts, options, lab.parts())
  assert.deepEqual(await replicas('shoal'), ['shop_db 1/1', 'shop_web 2/2'])
  assert.deepEqual(await replicas('docker'), ['shop_db 0/0', 'shop_web 0/0', 'stays 1/1'])
  assert.deepEqual([await lab.fetch(1, 8080), await lab.fetch(2, 8080)], ['shop', 'shop'])
  assert.equal(await lab.fetch(2, 8081), 'first')
  assert.equal(await describeFiles('shoal'), files)
  const sum = createHash('sha256').update(KEY).digest('hex')
  assert.equal(await inDb('shoal', 'sha256sum </run/secrets/key'), `${sum}  -`)
  assert.match(await inDb('shoal', `printf 'GET / HTTP/1.0\\r\\n\\r\\n' | nc -w 5 web 80`), /shop$/)
  assert.equal(await shoal('node', 'inspect', '-f', '{{.Spec.Labels.disk}} {{.Spec.Role}}', 'h2'), 'ssd worker')
  assert.equal(await shoal('info', '-f', '{{.Swarm.Cluster.Spec.Dispatcher.HeartbeatPeriod}}'), '8s')
  assert.equal(await shoal('secret', 'ls', '--format', '{{.Name}}'), 'key')
  assert.equal(await lab.sh(2, `cat ${lab.peer.folder}/h2/docker-data/volumes/*/_data/file`), 'scratch')
})

test("Shoal's cluster leaves the gateway bridge and the services of the Docker swarm alone", async () => {
  assert.equal(await lab.sh(1, 'ip -o -4 address show docker_gwbridge | wc -l'), '1')
  assert.equal(await lab.fetch(1, 8090), 'stays')
  const container = await docker('ps', '-qf', 'name=stays')
  await docker('exec', container, 'ping', '-c1', '-W5', '10.99.0.254')
  await inDb('shoal', 'ping -c1 -W5 10.99.0.254')
})

test('another run changes nothing', async () => {
  const tasks = await shoal('stack', 'ps', '-q', 'shop')
  await adoptSwarm(lab.hosts, lab.options({ stacks: ['shop'] }), lab.parts())
  assert.match(said(), /shop: runs in Shoal$/)
  assert.equal(await shoal('stack', 'ps', '-q', 'shop'), tasks)
})

test('a stack does not return while another container uses its volume', async () => {
  await lab.cli('shoal', 2, ['create', '--name', 'backup', '-v', 'shop_data:/data', 'only-here:1'])
  await assert.rejects(returnSwarm(lab.hosts, lab.options(), lab.parts()), /shop cannot return/)
  assert.match(said(), /container backup on h2 uses the volume shop_data/)
  await lab.cli('shoal', 2, ['rm', 'backup'])
})

test('a stack returns with the data written meanwhile, although runs are killed', async () => {
  await inDb('shoal', 'echo second >/data/index.html')
  for (const killAt of [/stopping the services/, /moved the volume/, /starting the services/])
    await assert.rejects(returnSwarm(lab.hosts, lab.options(), lab.parts({ killAt })), /killed/)
  await returnSwarm(lab.hosts, lab.options(), lab.parts())
  assert.deepEqual(await replicas('docker'), ['shop_db 1/1', 'shop_web 2/2', 'stays 1/1'])
  assert.equal(await shoal('service', 'ls', '-q'), '')
  assert.equal(await lab.fetch(2, 8081), 'second')
  assert.equal(await describeFiles('docker'), files)
  assert.equal(await lab.sh(2, `cat ${await folder('docker')}.before-*/index.html`), 'first')
  assert.match(await docker('service', 'ls'), /\*:8080->80/)
  assert.equal(await docker('config', 'ls', '--format', '{{.Name}}'), 'page')
})

test('a service that does not come up in Shoal is put back', async () => {
  // Only dockerd's secret has the data that the service needs.
  await lab.cli('docker', 1, ['secret', 'create', 'word', '-'], 'right')
  await service('picky', 'grep -q right /run/secrets/word && sleep 999', '--secret', 'word')
  await runs('docker', 'picky 1/1')
  const options = lab.options({ stacks: ['picky'], secrets: new Map([['word', Buffer.from('wrong')]]) })
  await assert.rejects(adoptSwarm(lab.hosts, options, lab.parts({ timeoutMs: 20_000 })), {
    code: 'adopt-failed',
    message: /picky has 0 of 1 tasks running \(.*exit.*\)\. It runs in Docker again/,
  })
  await runs('docker', 'picky 1/1')
  assert.equal(await shoal('service', 'ls', '-q'), '')
  await docker('service', 'rm', 'picky')
})

test('a seed that has completed does not run again, and its data returns from the node that it moved to', async () => {
  // Docker leaves such stale volumes when a service changes nodes.
  await lab.cli('docker', 1, [
    'run',
    '--rm',
    '--network',
    'none',
    '-v',
    'rows:/data',
    'busybox',
    'touch',
    '/data/stale',
  ])
  await docker('node', 'update', '--availability', 'pause', 'h1')
  const flags = ['--label', 'com.docker.stack.namespace=app', '--mount', 'src=rows,dst=/data']
  await service('seed', 'echo seeded >>/data/rows', '--restart-condition', 'none', ...flags)
  await service('reader', 'sleep 999', ...flags)
  await runs('docker', 'reader 1/1')
  await eventually('the seed', WAIT_MS, async () => /Complete/.exec(await docker('service', 'ps', 'seed')) ?? undefined)
  await docker('node', 'update', '--availability', 'active', 'h1')
  const rows = async (engine: EngineName, host: number): Promise<string> => {
    const id = await eventually(
      `reader on h${host}`,
      WAIT_MS,
      async () => (await lab.cli(engine, host, ['ps', '-qf', 'name=reader'])) || undefined,
    )
    return lab.cli(engine, host, ['exec', id, 'sh', '-c', 'ls /data; cat /data/rows'])
  }
  const options = lab.options({ stacks: ['app'] })
  await adoptSwarm(lab.hosts, options, lab.parts())
  assert.match(said(), /seed has ended, and gets 0 replicas/)
  assert.equal(await rows('shoal', 2), 'rows\nseeded')

  await lab.hosts[0]?.shoal.post('/shoal/volumes/rows/move', { To: 'h1' })
  assert.equal(await rows('shoal', 1), 'rows\nseeded')
  await returnSwarm(lab.hosts, options, lab.parts())
  assert.doesNotMatch(said(), /moved the volume rows back on h2/)
  assert.equal(await rows('docker', 1), 'rows\nseeded')

  await adoptSwarm(lab.hosts, options, lab.parts())
  assert.equal(await rows('shoal', 1), 'rows\nseeded')
  assert.doesNotMatch(await shoal('service', 'inspect', 'reader'), /node\.hostname/)
})

test('an image with a digest is pulled, and copied from a dockerd to nodes that cannot pull it', async () => {
  const program = join(import.meta.dirname, '../../../support/memory-registry-main.js')
  const registry = spawn('bash', [lab.peer.script, 'exec', '2', process.execPath, program, '5000={}'], {
    env: { ...process.env, LAB: lab.peer.name },
    stdio: 'ignore',
  })
  const ended = once(registry, 'exit')
  try {
    const name = '127.0.0.1:5000/app:1'
    await lab.cli('docker', 2, ['import', '-c', 'ENV APP=1', join(lab.peer.folder, 'busybox.tar'), name])
    const pushed = await eventually('the registry answers', WAIT_MS, async () => lab.cli('docker', 2, ['push', name]))
    const digest = /sha256:[0-9a-f]{64}/.exec(pushed)?.[0] ?? ''
    const create = ['service', 'create', '-d', '--no-resolve-image', '--stop-signal', 'SIGKILL', '--name']
    await docker(...create, 'pulled', '--constraint', 'node.hostname==h2', `${name}@${digest}`, 'sleep', '999')
    await docker(...create, 'copied', '--network', 'host', '--mode', 'global', `${name}@${digest}`, 'sleep', '999')
    await runs('docker', 'pulled 1/1')
    await adoptSwarm(lab.hosts, lab.options({ stacks: ['pulled', 'copied'] }), lab.parts())
    await runs('shoal', 'pulled 1/1', 'copied 2/2')
    assert.equal(
      await shoal('service', 'inspect', '-f', '{{.Spec.TaskTemplate.ContainerSpec.Image}}', 'pulled', 'copied'),
      `${name}@${digest}\n127.0.0.1:5000/app:adopted-${digest.slice(7, 19)}`,
    )
  } finally {
    registry.kill()
    await ended
  }
})

test("an adopted backup service that mounts dockerd's volumes sees what is written after the move", async () => {
  const volumes = `type=bind,src=${lab.peer.folder}/h2/docker-data/volumes,dst=/volumes,ro`
  const onSecond = ['--constraint', 'node.hostname==h2', '--mount']
  await service('ledger', 'echo row >>/data/rows; sleep 999', ...onSecond, 'src=ledger,dst=/data')
  await service('backup', 'sleep 999', ...onSecond, volumes)
  await runs('docker', 'ledger 1/1', 'backup 1/1')
  await adoptSwarm(lab.hosts, lab.options({ stacks: ['backup', 'ledger'] }), lab.parts())
  assert.match(said(), /container backup\.1\.\w+ on h2 reads dockerd's volumes/)
  const backup = await lab.cli('shoal', 2, ['ps', '-qf', 'name=backup'])
  assert.equal(await lab.cli('shoal', 2, ['exec', backup, 'cat', '/volumes/ledger/_data/rows']), 'row\nrow')
})

test('the swarm is finished only when everything has moved, and keeps its data', async () => {
  await assert.rejects(finishSwarm(lab.hosts, lab.options(), lab.parts()), /shop has not moved/)
  await adoptSwarm(lab.hosts, lab.options(), lab.parts())
  assert.match(said(), /Not copied: secret unused/)
  await docker('service', 'update', '-d', '--constraint-rm', 'node.id==moved-to-shoal', 'reader')
  await assert.rejects(finishSwarm(lab.hosts, lab.options(), lab.parts()), /reader was deployed to Docker again/)
  await docker('service', 'rm', 'reader')
  const dockerFolder = await folder('docker')
  await assert.rejects(finishSwarm(lab.hosts, lab.options(), lab.parts({ killAt: /h2 has left/ })), /killed/)
  assert.match(said(), /not in Shoal: secret unused/)
  await finishSwarm(lab.hosts, lab.options(), lab.parts())
  await assert.rejects(docker('info'))
  assert.deepEqual(
    [await lab.fetch(1, 8080), await lab.fetch(2, 8081), await lab.fetch(1, 8090)],
    ['shop', 'second', 'stays'],
  )
  assert.equal(await lab.sh(2, `cat ${dockerFolder}/index.html`), 'second')
  await finishSwarm(lab.hosts, lab.options(), lab.parts())
  assert.match(said(), /Nothing to finish/)
})
