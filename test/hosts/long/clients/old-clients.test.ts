/**
 * What clients of all versions of the API rely on, through a whole daemon: requests as Compose 1, docker-py and others
 * send them.
 */
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { createHash, randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { request as httpRequest, type IncomingMessage } from 'node:http'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { EngineClient, Refused, type Json } from '../../../support/engine-client.ts'
import { words } from '../compatibility/cases/case.ts'
import { normalise } from '../compatibility/differential/normalise.ts'
import { Lab, run } from '../../../support/lab.ts'
import { tarOf } from '../../../support/tar-of.ts'
import { eventually } from '../../../support/until.ts'

const SOON_MS = 20_000
let lab: Lab

before(async () => {
  lab = await Lab.up('shoaloldclients', 1)
  await lab.ok(
    1,
    'import',
    '-c',
    'VOLUME /data',
    '-c',
    'ENV FOO=image BAR=image',
    join(lab.folder, 'busybox.tar'),
    'declaring:latest',
  )
})
after(async () => {
  await lab[Symbol.asyncDispose]()
})

function clientOf(version: string): EngineClient {
  return new EngineClient(lab.socket(1), version)
}

/** Creates a container, runs it to its end and gives its output. */
async function output(client: EngineClient, body: Json): Promise<{ readonly id: string; readonly text: string }> {
  const { Id: id } = await client.post<{ Id: string }>(`/containers/create`, { Image: 'declaring', Tty: true, ...body })
  await client.post(`/containers/${id}/start`)
  await client.post(`/containers/${id}/wait`)
  return { id, text: (await client.call('GET', `/containers/${id}/logs?stdout=1`)).body.toString().trim() }
}

test('clients of all API versions find the data of the container that they replace in its volume', async () => {
  for (const minor of [24, 44, 45]) {
    const client = clientOf(`1.${minor}`)
    const image = await client.get<{ Config: { Volumes?: Json }; ContainerConfig?: { Volumes?: Json } }>(
      `/images/declaring/json`,
    )
    assert.equal(image.ContainerConfig === undefined, minor > 44)
    const declared = Object.keys((image.ContainerConfig ?? image.Config).Volumes ?? {})
    const { id: old } = await output(client, { Cmd: ['sh', '-c', 'echo kept > /data/file'] })
    const { Mounts: mounts } = await client.get<{ Mounts: readonly { Name: string; Destination: string }[] }>(
      `/containers/${old}/json`,
    )
    const binds = mounts
      .filter(({ Destination }) => declared.includes(Destination))
      .map(({ Name, Destination }) => `${Name}:${Destination}:rw`)
    const { text } = await output(client, { Cmd: ['cat', '/data/file'], HostConfig: { Binds: binds } })
    assert.equal(text, 'kept', `with version 1.${minor}`)
  }
  // Compose 1 speaks the newest version, and knows only what old ones had.
  const { ContainerConfig: forCompose } = await new EngineClient(lab.socket(1), '1.50', 'docker-compose/1.29.2').get<{
    ContainerConfig: { Volumes: Json }
  }>('/images/declaring/json')
  assert.deepEqual(forCompose.Volumes, { '/data': {} })
})

test('docker wait returns the next exit of a container that restarts again and again', async () => {
  await lab.ok(
    1,
    'run',
    '-d',
    '--name',
    'again',
    '--restart',
    'always',
    '--network',
    'none',
    'busybox',
    'sh',
    '-c',
    'sleep 0.3; exit 3',
  )
  const { status, stdout, stderr } = await lab.dockerWith({ timeoutMs: SOON_MS }, 1, 'wait', 'again')
  assert.deepEqual([status, stdout.trim()], [0, '3'], stderr)
  for (const version of ['1.24', '1.44'])
    assert.equal((await clientOf(version).post(`/containers/again/wait`))['StatusCode'], 3)
  const gone = clientOf('1.44').post('/containers/again/wait?condition=removed')
  await lab.ok(1, 'rm', '-f', 'again')
  assert.equal(typeof (await gone)['StatusCode'], 'number')
})

test('a variable without a value removes that of the image', async () => {
  const script = 'echo "${FOO-none} ${BAR-none} ${A-none}"'
  const client = clientOf('1.41')
  const { id, text } = await output(client, { Env: ['FOO', 'A=1'], Cmd: ['sh', '-c', script] })
  assert.equal(text, 'none image 1')
  assert.deepEqual((await client.get<{ Config: { Env: readonly string[] } }>(`/containers/${id}/json`)).Config.Env, [
    'FOO',
    'A=1',
    'BAR=image',
  ])
  assert.equal(await lab.ok(1, 'run', '--rm', '-e', 'FOO', 'declaring', 'sh', '-c', script), 'none image none')
  await lab.ok(1, 'run', '-d', '--name', 'env', '-e', 'A=1', 'declaring', 'sleep', '1000')
  assert.equal(await lab.ok(1, 'exec', '-e', 'BAR', '-e', 'A', 'env', 'sh', '-c', script), 'image none none')
  await lab.ok(1, 'rm', '-f', 'env')
  await lab.ok(1, 'swarm', 'init', '--advertise-addr', '10.99.0.1')
  await lab.ok(
    1,
    'service',
    'create',
    '--detach',
    '--name',
    'env',
    '--env',
    'FOO',
    '--restart-condition',
    'none',
    'declaring:latest',
    'sh',
    '-c',
    `echo first; ${script}`,
  )
  assert.match(
    await eventually(
      'the service has said it',
      SOON_MS,
      async () => (await lab.ok(1, 'service', 'logs', '--raw', '--tail', '1', 'env')) || undefined,
    ),
    /^none image none$/,
  )
  await lab.ok(1, 'service', 'rm', 'env')
})

test('containers of old API versions have the defaults of their time', async () => {
  const hostConfig = async (version: string, HostConfig?: Json): Promise<Json> => {
    const { Id } = await clientOf(version).post<{ Id: string }>('/containers/create', { Image: 'busybox', HostConfig })
    const { HostConfig: shown } = await clientOf(version).get<{ HostConfig: Json }>(`/containers/${Id}/json`)
    await lab.ok(1, 'rm', Id)
    return shown
  }
  assert.equal((await hostConfig('1.39'))['IpcMode'], 'shareable')
  assert.equal((await hostConfig('1.40', {}))['IpcMode'], 'private')
  assert.equal((await hostConfig('1.39', { IpcMode: 'private' }))['IpcMode'], 'private')
  const { Dns, DnsSearch, DnsOptions } = await hostConfig('1.41', {})
  assert.deepEqual([Dns, DnsSearch, DnsOptions], [null, null, null])
  assert.equal((await hostConfig('1.41', { Runtime: 'runc' }))['Runtime'], 'runc')
})

test('a container can be committed while it ends', async () => {
  const client = clientOf('1.41')
  for (let round = 0; round < 8; round++) {
    const { Id } = await client.post<{ Id: string }>('/containers/create', { Image: 'busybox', Cmd: ['true'] })
    await client.post(`/containers/${Id}/start`)
    assert.match((await client.post<{ Id: string }>(`/commit?container=${Id}&repo=ended`, {})).Id, /^sha256:/)
    await lab.ok(1, 'rm', '-f', Id)
  }
  await lab.ok(1, 'rmi', 'ended')
})

test("a build in a user's network reaches the containers there by name", async () => {
  const network = await lab.ok(1, 'network', 'create', 'builders')
  await lab.ok(1, 'run', '-d', '--name', 'target', 'busybox', 'sleep', '1000')
  await lab.ok(1, 'network', 'connect', '--alias', 'target.local.docker', 'builders', 'target')
  const context = await tarOf([['Dockerfile', 'FROM busybox\nRUN ping -c1 target.local.docker\n']])
  await clientOf('1.41').progress(`/build?networkmode=${network}&t=reached`, context)
  await assert.rejects(clientOf('1.41').progress('/build?networkmode=none&nocache=1', context), /non-zero code/)
  await lab.ok(1, 'rm', '-f', 'target')
  await lab.ok(1, 'rmi', 'reached')
  await lab.ok(1, 'network', 'rm', 'builders')
})

test('docker load completes for a client that reads only the status', async () => {
  const file = join(lab.folder, 'large.tar')
  writeFileSync(file, await tarOf([['data', randomBytes(30_000_000)]]))
  await lab.ok(1, 'import', file, 'large:latest')
  await lab.ok(1, 'save', '-o', file, 'large:latest')
  for (const quiet of [1, 0]) {
    await lab.ok(1, 'rmi', 'large:latest')
    const upload = httpRequest({
      socketPath: lab.socket(1),
      method: 'POST',
      path: `/v1.41/images/load?quiet=${quiet}`,
      headers: { 'content-type': 'application/x-tar' },
    })
    upload.end(readFileSync(file))
    const [answer] = (await once(upload, 'response')) as [IncomingMessage]
    answer.destroy()
    // The status of a quiet load says that all is there; that of another one comes with its first line of progress.
    if (quiet === 1) await lab.ok(1, 'image', 'inspect', 'large:latest')
    await eventually('the image is there', SOON_MS, async () => {
      const { status } = await lab.docker(1, 'image', 'inspect', 'large:latest')
      return status === 0 ? true : undefined
    })
  }
  await lab.ok(1, 'rmi', 'large:latest')
})

test('container create refuses names that are too long or too short', async () => {
  const short = await lab.docker(1, 'create', '-v', 'v:/v', 'busybox')
  assert.deepEqual([short.status, /volume name is too short/.test(short.stderr)], [1, true], short.stderr)
  const refusal = async (path: string, body: Json): Promise<string> => {
    const failed: unknown = await clientOf('1.43')
      .post(path, { Image: 'busybox', ...body })
      .catch((error: unknown) => error)
    assert.ok(failed instanceof Refused && failed.status === 400)
    assert.ok(failed.message.length < path.length + 1000)
    return failed.message
  }
  const create = '/containers/create'
  assert.match(await refusal(create, { Hostname: 'h'.repeat(65) }), /hostname .* is too long \(maximum 64 bytes\)/)
  assert.match(await refusal(create, { Hostname: 'h'.repeat(2 ** 20) }), /is too long \(maximum 64 bytes\)/)
  assert.match(await refusal(create, { Domainname: 'd'.repeat(2 ** 20) }), /is too long \(maximum 253 bytes\)/)
  assert.match(await refusal(`${create}?name=${'n'.repeat(5000)}`, {}), /1024 characters are the most/)
})

test('exec start decides how its output is framed', async () => {
  await lab.ok(1, 'run', '-d', '--name', 'exec', '--network', 'none', 'busybox', 'sleep', '1000')
  const client = clientOf('1.41')
  const execute = async (created: boolean, started: boolean): Promise<Buffer> => {
    const { Id } = await client.post<{ Id: string }>('/containers/exec/exec', {
      Cmd: ['sh', '-c', 'test -t 1 && echo terminal || echo pipe'],
      AttachStdout: true,
      AttachStderr: true,
      Tty: created,
    })
    return (await client.call('POST', `/exec/${Id}/start`, { Tty: started })).body
  }
  const framed = (text: string): Buffer => Buffer.from([1, 0, 0, 0, 0, 0, 0, text.length, ...Buffer.from(text)])
  assert.deepEqual(await execute(true, false), framed('terminal\r\n'))
  assert.deepEqual(await execute(false, true), Buffer.from('pipe\n'))
  assert.deepEqual(await execute(true, true), Buffer.from('terminal\r\n'))
  assert.deepEqual(await execute(false, false), framed('pipe\n'))
  // A second start of an exec, as of `docker compose watch`, reports that in its output; with Detach it is an error.
  const { Id } = await client.post<{ Id: string }>('/containers/exec/exec', { Cmd: ['true'], AttachStdout: true })
  await client.call('POST', `/exec/${Id}/start`, {})
  assert.match(String((await client.call('POST', `/exec/${Id}/start`, {})).body), /has already run\r\n$/)
  await assert.rejects(client.post(`/exec/${Id}/start`, { Detach: true }), /409 .* has already run/)
  await lab.ok(1, 'rm', '-f', 'exec')
})

test('API 1.54 to 1.56 sets umask, MAC addresses and device limits', async () => {
  const client = clientOf('1.56')
  const umask = ['sh', '-c', 'umask; exec sleep 1000']
  const HostConfig = { Umask: 0o027, Annotations: { tier: 'back' } }
  await client.post('/containers/create?name=newer', { Image: 'busybox', Cmd: umask, HostConfig })
  await client.post('/containers/newer/start')
  const inside = async (command: string): Promise<string> => lab.ok(1, 'exec', 'newer', 'sh', '-c', command)
  assert.deepEqual([await lab.ok(1, 'logs', 'newer'), await inside('umask')], ['0027', '0027'])
  await assert.rejects(
    client.post('/containers/create', { Image: 'busybox', HostConfig: { Umask: 0o1000 } }),
    /invalid umask 512: it must be from 0 to 511/,
  )

  const EndpointConfig = { MacAddress: '02:42:00:00:00:99' }
  await lab.ok(1, 'network', 'create', 'second')
  await client.post('/networks/second/connect', { Container: 'newer', EndpointConfig })
  assert.match(await inside('ip link show eth1'), /02:42:00:00:00:99/)

  const annotated = async (filter: string): Promise<number> => {
    const filters = encodeURIComponent(JSON.stringify({ annotation: [filter] }))
    return (await client.get<readonly Json[]>(`/containers/json?filters=${filters}`)).length
  }
  assert.deepEqual([await annotated('tier'), await annotated('tier=back'), await annotated('tier=x')], [1, 1, 0])
  assert.equal((await client.get('/containers/newer/stats?stream=0&one-shot=1'))['os_type'], 'linux')
  const images = await client.get<readonly { RepoTags: readonly string[]; Containers: number }[]>('/images/json')
  assert.ok(images.some(({ RepoTags, Containers }) => RepoTags.includes('busybox:latest') && Containers > 0))

  const [disk = ''] = readdirSync('/sys/block')
  const limits = async (): Promise<unknown> => {
    const { HostConfig: host } = await client.get<{ HostConfig: Json }>('/containers/newer/json')
    return host['BlkioDeviceReadBps']
  }
  const BlkioDeviceReadBps = [{ Path: `/dev/${disk}`, Rate: 1_000_000 }]
  await client.post('/containers/newer/update', { BlkioDeviceReadBps })
  await client.post('/containers/newer/update', { BlkioDeviceReadBps: null })
  assert.deepEqual(await limits(), BlkioDeviceReadBps)
  await client.post('/containers/newer/update', { BlkioDeviceReadBps: [] })
  assert.deepEqual(await limits(), [])
  const missing = [{ Path: '/dev/nowhere', Rate: 5 }]
  await assert.rejects(client.post('/containers/newer/update', { BlkioDeviceReadBps: missing }), /no such file/)
  await lab.ok(1, 'rm', '-f', 'newer')
  await lab.ok(1, 'network', 'rm', 'second')
})

test('name filters of containers, networks and volumes are regular expressions', async () => {
  await lab.ok(1, 'network', 'create', 'zq1')
  await lab.ok(1, 'network', 'create', 'zq10')
  await lab.ok(1, 'create', '--name', 'zq1', 'busybox')
  await lab.ok(1, 'create', '--name', 'zq10', 'busybox')
  await lab.ok(1, 'volume', 'create', 'zq1')
  await lab.ok(1, 'volume', 'create', 'zq10')
  const names = async (filter: string): Promise<readonly string[]> =>
    Promise.all(
      [
        ['network', 'ls', '--format', '{{.Name}}'],
        ['ps', '-a', '--format', '{{.Names}}'],
        ['volume', 'ls', '--format', '{{.Name}}'],
      ].map(async list => (await lab.ok(1, ...list, '--filter', `name=${filter}`)).split('\n').toSorted().join(' ')),
    )
  assert.deepEqual(await names('^zq1$'), ['zq1', 'zq1', 'zq1'])
  assert.deepEqual(await names('q1'), ['zq1 zq10', 'zq1 zq10', 'zq1 zq10'])
  assert.deepEqual(await names('zq['), ['', '', ''], 'a broken expression fits nothing, and is no error')
  assert.equal(await lab.ok(1, 'ps', '-aq', '--filter', 'name=^/zq1$'), await lab.ok(1, 'ps', '-aq', '-f', 'name=zq1$'))
  await lab.ok(1, 'rm', 'zq1', 'zq10')
  await lab.ok(1, 'network', 'rm', 'zq1', 'zq10')
  await lab.ok(1, 'volume', 'rm', 'zq1', 'zq10')
})

test("a service's spec reads back as it was sent, zeros too", async () => {
  const client = clientOf('1.43')
  const TaskTemplate = {
    ContainerSpec: { Image: 'busybox', Init: false, StopGracePeriod: 0 },
    RestartPolicy: { Condition: 'none', Delay: 0, MaxAttempts: 0, Window: 0 },
  }
  const spec = { Name: 'zeros', Mode: { Replicated: { Replicas: 0 } }, TaskTemplate }
  await client.post('/services/create', spec)
  const { Spec, Version } = await client.get<{
    Spec: { TaskTemplate: typeof TaskTemplate; Mode: Json }
    Version: { Index: number }
  }>('/services/zeros')
  assert.deepEqual(Spec.TaskTemplate.RestartPolicy, TaskTemplate.RestartPolicy)
  assert.deepEqual([Spec.TaskTemplate.ContainerSpec.Init, Spec.TaskTemplate.ContainerSpec.StopGracePeriod], [false, 0])
  assert.deepEqual(Spec.Mode, spec.Mode)
  assert.deepEqual(await client.post(`/services/zeros/update?version=${Version.Index}`, spec), { Warnings: null })
  await lab.ok(1, 'service', 'rm', 'zeros')
})

for (const line of [
  'images --no-trunc',
  'images --digests --format json',
  'image ls --format "table {{.Repository}}\\t{{.CreatedAt}}\\t{{.VirtualSize}}" declaring',
  'history --no-trunc busybox',
  'history --human=false busybox',
  'image inspect -f {{.ID}}:{{.Os}} busybox declaring',
  'network ls --no-trunc',
  `network ls -f driver=bridge --format '{{.Name}} {{.IPv4}} {{.CreatedAt}} {{.Label "a"}}'`,
  'network inspect bridge',
  'volume ls',
  'volume inspect none',
  // Without a format, shoal adds rows that docker does not have.
  'system df --format "table {{.Type}}\\t{{.TotalCount}}\\t{{.Active}}\\t{{.Size}}\\t{{.Reclaimable}}"',
  'info -f "{{.ServerVersion}} {{.Swarm.LocalNodeState}} {{.OSType}}"',
  'version -f {{.Server.APIVersion}}',
  'events --since 1h --until 0s -f type=image',
])
  test(`'shoal ${line}' prints what docker prints`, async () => {
    // Go writes a few characters otherwise in JSON.
    const plain = (text: string): string => normalise(text.replaceAll('\\u003c', '<').replaceAll('\\u003e', '>'))
    const args = words(line)
    const [theirs, ours] = [await lab.docker(1, ...args), await lab.shoal(1, ...args)]
    assert.deepEqual(
      [ours.status, plain(ours.stdout), plain(ours.stderr)],
      [theirs.status, plain(theirs.stdout), plain(theirs.stderr)],
    )
  })

async function shoal(...args: readonly string[]): Promise<string> {
  const { status, stdout, stderr } = await lab.shoal(1, ...args)
  assert.equal(status, 0, stderr)
  return stdout.trim()
}

test("docker and shoal use each other's images, volumes and networks", async () => {
  const archive = join(lab.folder, 'saved.tar')
  await shoal('tag', 'busybox', 'mine/box:1')
  await shoal('save', '-o', archive, 'mine/box:1')
  assert.equal(await shoal('rmi', 'mine/box:1'), 'Untagged: mine/box:1')
  assert.equal(await shoal('load', '-i', archive), 'Loaded image: mine/box:1')
  assert.match((await lab.shoal(1, 'load', '-i', '/nowhere')).stderr, /no such file/)

  assert.equal(await shoal('volume', 'create', '--label', 'tier=a', 'kept'), 'kept')
  await shoal('network', 'create', '--subnet', '10.77.0.0/24', 'inner')
  const id = await lab.ok(1, 'run', '-d', '--name', 'inside', '-v', 'kept:/kept', 'busybox', 'sleep', '1000')
  await shoal('network', 'connect', '--alias', 'there', '--ip', '10.77.0.77', 'inner', 'inside')
  assert.match(await lab.ok(1, 'run', '--rm', '--network', 'inner', 'busybox', 'nslookup', 'there'), /10\.77\.0\.77/)
  assert.equal(await shoal('network', 'inspect', '-f', '{{range .Containers}}{{.Name}}{{end}}', 'inner'), 'inside')
  await shoal('network', 'disconnect', 'inner', id)
  const { status, stdout, stderr } = await lab.shoal(1, 'volume', 'rm', 'none', 'kept', 'other')
  assert.equal(`${status}${stdout}`, '1')
  assert.equal(stderr.match(/no such volume|in use/gi)?.length, 3)
  await lab.ok(1, 'rm', '-f', 'inside')
  assert.match(await shoal('network', 'prune', '-f'), /^Deleted Networks:\ninner$/)
  assert.match(await shoal('volume', 'prune', '-af'), /Deleted Volumes:\n(.*\n)*kept\n[^]*Total reclaimed space: /)
})

test('shoal events follows events until it is interrupted', async () => {
  const child = spawn('deploy/bin/shoal', ['events', '-f', 'type=volume', '--format', '{{.Action}} {{.Actor.ID}}'], {
    env: { ...process.env, DOCKER_HOST: `unix://${lab.socket(1)}` },
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  let text = ''
  child.stdout.on('data', chunk => (text += String(chunk)))
  const ended = once(child, 'close')
  await eventually('the first event', SOON_MS, async () => {
    await lab.ok(1, 'volume', 'create', 'seen')
    await lab.ok(1, 'volume', 'rm', 'seen')
    return text.includes('destroy seen') ? true : undefined
  })
  child.kill('SIGINT')
  assert.deepEqual(await ended, [130, null])
})

test('shoal volume prune asks first, and takes a y from a pipe', async () => {
  const prune = async (input: string): Promise<string> => {
    const socket = { DOCKER_HOST: `unix://${lab.socket(1)}` }
    const output = await run('deploy/bin/shoal', ['volume', 'prune', '-a'], { env: socket, input })
    return `${output.status} ${output.stdout}${output.stderr}`
  }
  await lab.ok(1, 'volume', 'create', 'unused')
  assert.match(await prune(''), /^0 WARNING! This will remove all local volumes[^]*\[y\/N\] \nNothing was removed\.\n$/)
  assert.match(await prune('y\n'), /Deleted Volumes:\n(.*\n)*unused\n/)
})

test("secrets and configs keep a file's bytes, as both clients show", async () => {
  const files = {
    line: Buffer.from('with a line end\r\n'),
    bytes: Buffer.from([0, 255, 10, 128, 0]),
    long: Buffer.alloc(500_000, 'a long one '),
  }
  for (const [name, data] of Object.entries(files)) {
    writeFileSync(join(lab.folder, name), data)
    assert.match(await shoal('secret', 'create', '-l', `kind=${name}`, name, join(lab.folder, name)), /^\w{25}$/)
    await shoal('config', 'create', name, join(lab.folder, name))
  }
  const names = Object.keys(files)
  const all = names.flatMap(name => ['--secret', name, '--config', `source=${name},target=/run/secrets/${name}.conf`])
  await lab.ok(
    1,
    'service',
    'create',
    '-d',
    '--name',
    'files',
    ...all,
    'busybox',
    'sh',
    '-c',
    'cd /run/secrets; sha256sum * | sort; sleep 1000',
  )
  const expected = Object.entries(files).flatMap(([name, data]) =>
    [name, `${name}.conf`].map(file => `${createHash('sha256').update(data).digest('hex')}  ${file}`),
  )
  await eventually('the task has them', 20_000, async () =>
    (await lab.ok(1, 'service', 'logs', '--raw', 'files')) === expected.sort().join('\n') ? true : undefined,
  )
  const refused = await lab.shoal(1, 'secret', 'rm', 'line', 'none', 'bytes')
  assert.match(refused.stderr, /'line' is in use[^]*none not found[^]*'bytes' is in use/)
  for (const line of [
    'secret ls --filter label=kind=line',
    `secret ls --format 'table {{.Name}}\\t{{.Label "kind"}}\\t{{.Driver}}'`,
    'secret inspect --pretty line',
    'secret inspect line bytes',
    'config ls',
    'config inspect --pretty line',
    'config inspect -f {{.Spec.Name}}:{{.ID}} line',
  ]) {
    const ours = normalise(await shoal(...words(line)))
    assert.equal(ours, normalise(await lab.ok(1, ...words(line))), line)
  }
  await lab.ok(1, 'service', 'rm', 'files')
  assert.equal(await shoal('secret', 'rm', ...names), names.join('\n'))
  assert.equal(await shoal('config', 'remove', ...names), names.join('\n'))
})
