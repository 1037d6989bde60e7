/** The daemon as a service of a host: sockets, TLS, systemd's ways, reload, metrics, and the way in through ssh. */
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { dispose } from '../../../support/dispose.ts'
import { Lab, run, type Output } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'

const skip = process.getuid?.() === 0 && existsSync('/bin/busybox') ? false : 'needs root and busybox'
const WAIT_MS = 20_000
/** Opens a Unix socket as systemd would, and becomes the program with it as descriptor 3. */
const ACTIVATE = `BEGIN { $^F = 10 } use Socket; use POSIX; my ($path, @command) = @ARGV;
  socket(my $s, PF_UNIX, SOCK_STREAM, 0) or die; bind($s, sockaddr_un($path)) or die; listen($s, 16) or die;
  POSIX::dup2(fileno($s), 3); $ENV{LISTEN_PID} = $$; $ENV{LISTEN_FDS} = 1; exec @command or die`
/** Prints what is said to a notification socket, until something matches. */
const LISTEN_FOR =
  'use Socket; my ($path, $until) = @ARGV; socket(my $s, PF_UNIX, SOCK_DGRAM, 0) or die; bind($s, ' +
  'sockaddr_un($path)) or die; $| = 1; print "listening\\n"; while (defined(recv($s, my $m, 4096, 0))) { print ' +
  '"$m\\n"; last if $m =~ /$until/ }'

let lab: Lab
before(async () => {
  if (skip === false) lab = await Lab.up('shoale2eservice', 1)
})
after(async () => {
  await dispose(lab)
})

const folder = (): string => join(lab.folder, 'h1')
const must = async (output: Promise<Output>): Promise<string> => {
  const { status, stdout, stderr } = await output
  assert.equal(status, 0, stderr)
  return stdout
}
/** Addresses on which the host listens at this port. */
const listeners = async (port: number): Promise<readonly string[]> =>
  (await must(lab.lab('exec', '1', 'ss', '-Hltn', 'sport', '=', `:${port}`)))
    .trim()
    .split('\n')
    .map(line => line.split(/\s+/)[3] ?? '')
/** The command of a daemon with the data of host 1. */
const daemonWith = (execRoot: string, pidFile: string, host: string): readonly string[] => [
  ...[join(process.cwd(), 'deploy/bin/shoal'), 'daemon'],
  ...['--data-root', join(folder(), 'data'), '--exec-root', join(folder(), execRoot), '--pidfile', pidFile],
  ...['-H', host, '--cgroup-parent', `/${lab.name}-lab/h1`],
]
const dockerInHost = (...args: readonly string[]): Promise<Output> => lab.lab('exec', '1', 'docker', ...args)

test('the API with --tlsverify accepts only clients with a certificate of its authority', { skip }, async () => {
  const certs = join(lab.folder, 'certs')
  mkdirSync(certs)
  const openssl = async (...args: readonly string[]): Promise<void> => {
    const output = await run('openssl', args)
    assert.equal(output.status, 0, output.stderr)
  }
  const path = (name: string): string => join(certs, name)
  await openssl(
    'req',
    '-x509',
    '-newkey',
    'ec',
    '-pkeyopt',
    'ec_paramgen_curve:P-256',
    '-nodes',
    '-days',
    '2',
    '-subj',
    '/CN=test authority',
    '-keyout',
    path('ca-key.pem'),
    '-out',
    path('ca.pem'),
  )
  for (const [name, extension] of [
    ['server', 'subjectAltName=IP:127.0.0.1'],
    ['client', 'extendedKeyUsage=clientAuth'],
  ] as const) {
    writeFileSync(path(`${name}.ext`), extension)
    await openssl(
      'req',
      '-newkey',
      'ec',
      '-pkeyopt',
      'ec_paramgen_curve:P-256',
      '-nodes',
      '-subj',
      `/CN=${name}`,
      '-keyout',
      path(`${name}-key.pem`),
      '-out',
      path(`${name}.csr`),
    )
    await openssl(
      'x509',
      '-req',
      '-in',
      path(`${name}.csr`),
      '-CA',
      path('ca.pem'),
      '-CAkey',
      path('ca-key.pem'),
      '-CAcreateserial',
      '-days',
      '2',
      '-extfile',
      path(`${name}.ext`),
      '-out',
      path(`${name}.pem`),
    )
  }
  await lab.lab('stop', '1')
  await lab.start(
    1,
    '-H',
    'tcp://127.0.0.1',
    '--tlsverify',
    '--tlscacert',
    path('ca.pem'),
    '--tlscert',
    path('server.pem'),
    '--tlskey',
    path('server-key.pem'),
    '--metrics-addr',
    '127.0.0.1:9323',
  )
  const said = await must(
    dockerInHost(
      '-H',
      'tcp://127.0.0.1:2376',
      '--tls',
      '--tlsverify',
      '--tlscacert',
      path('ca.pem'),
      '--tlscert',
      path('client.pem'),
      '--tlskey',
      path('client-key.pem'),
      'run',
      '--rm',
      '--network',
      'none',
      'busybox',
      'echo',
      'over TLS',
    ),
  )
  assert.equal(said, 'over TLS\n')
  const stranger = await dockerInHost('-H', 'tcp://127.0.0.1:2376', '--tls', '--tlscacert', path('ca.pem'), 'ps')
  assert.notEqual(stranger.status, 0)
  assert.match(stranger.stderr, /certificate/)
  assert.notEqual((await dockerInHost('-H', 'tcp://127.0.0.1:2376', 'ps')).status, 0)
  assert.doesNotMatch(lab.log(1), /reachable|accessible over the network/)
  const metrics = async (): Promise<string> =>
    (await lab.lab('exec', '1', 'curl', '-s', 'http://127.0.0.1:9323/metrics')).stdout
  assert.match(await metrics(), /engine_daemon_container_actions_seconds_count\{action="start"\} 1\n[^]*_leader 0\n/)
  await lab.ok(1, 'swarm', 'init', '--advertise-addr', '10.99.0.1')
  await eventually("the manager's metrics appear", 20_000, async () =>
    /swarm_manager_leader 1\n[^]*swarm_manager_nodes\{state="ready"\} 1\n/.test(await metrics()) ? true : undefined,
  )
  await lab.ok(1, 'swarm', 'leave', '--force')
})

test(
  'a TLS key file turns TLS on whatever tlsverify says, and tcp:// listens on localhost alone',
  { skip },
  async () => {
    const path = (name: string): string => join(lab.folder, 'certs', name)
    const file = join(folder(), 'daemon.json')
    writeFileSync(
      file,
      JSON.stringify({
        tlsverify: false,
        tlscacert: path('ca.pem'),
        tlscert: path('server.pem'),
        tlskey: path('server-key.pem'),
      }),
    )
    await lab.lab('stop', '1')
    await lab.start(1, '--config-file', file, '-H', 'tcp://')
    const names = await must(
      dockerInHost(
        '-H',
        'tcp://127.0.0.1:2376',
        '--tls',
        '--tlscacert',
        path('ca.pem'),
        'version',
        '--format',
        '{{.Server.Os}}',
      ),
    )
    assert.equal(names, 'linux\n')
    assert.match(
      (await dockerInHost('-H', 'tcp://127.0.0.1:2376', 'version')).stderr,
      /HTTP request to an HTTPS server|malformed HTTP response|Cannot connect|EOF|connection reset/,
    )
    assert.deepEqual(await listeners(2376), ['127.0.0.1:2376'])
  },
)

test('the API over plain TCP refuses requests of web pages, and serves CLI clients', { skip }, async () => {
  await lab.lab('stop', '1')
  await lab.start(1, '-H', 'tcp://:2375')
  assert.deepEqual(await listeners(2375), ['127.0.0.1:2375'])
  await lab.ok(1, 'run', '-d', '--name', 'target', '--network', 'none', 'busybox', 'sleep', '1000')
  const ask = async (...args: readonly string[]): Promise<readonly [status: string, text: string]> => {
    const text = await must(
      lab.lab(
        'exec',
        '1',
        'curl',
        '-s',
        '--max-time',
        '10',
        '-w',
        '\n%{http_code}',
        '--resolve',
        'page.example:2375:127.0.0.1',
        ...args,
      ),
    )
    return [text.slice(text.lastIndexOf('\n') + 1), text]
  }
  const [own, rebound] = ['http://127.0.0.1:2375', 'http://page.example:2375']
  const page = ['-H', 'Origin: http://page.example']
  for (const [args, message] of [
    [
      ['-X', 'POST', ...page, `${own}/containers/target/kill`],
      /a web page of http:\/\/page\.example may not use this API.*--api-cors-header/,
    ],
    [['-X', 'POST', '-H', 'Origin: null', `${own}/containers/target/kill`], /a web page of null may not/],
    [
      ['-X', 'POST', '-H', 'Origin: http://page.example:2375', `${rebound}/containers/target/kill`],
      /page\.example.*--api-name/,
    ],
    [[`${rebound}/containers/target/json`], /page\.example.*--api-name/],
    [
      [
        ...page,
        '-H',
        'Connection: Upgrade',
        '-H',
        'Upgrade: websocket',
        '-H',
        'Sec-WebSocket-Version: 13',
        '-H',
        'Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==',
        `${own}/containers/target/attach/ws?logs=1&stream=1`,
      ],
      /a web page of/,
    ],
  ] as const) {
    const [status, text] = await ask(...args)
    assert.equal(status, '403', `${args.join(' ')}: ${text}`)
    assert.match(text, message)
  }
  const [status, text] = await ask(
    '-X',
    'POST',
    '-H',
    'Content-Type:',
    '--data',
    '{"Image":"busybox"}',
    `${own}/containers/create`,
  )
  assert.deepEqual([status, /Content-Type/.test(text)], ['400', true], text)
  assert.equal(await lab.ok(1, 'inspect', '--format', '{{.State.Running}}', 'target'), 'true')
  // As the docker CLI asks under any name, and curl by an address.
  assert.equal((await ask('-H', 'Accept:', `${rebound}/containers/target/json`))[0], '200')
  assert.equal((await ask('-X', 'POST', `${own}/containers/target/pause`))[0], '204')
  await must(dockerInHost('-H', 'tcp://localhost:2375', 'unpause', 'target'))
  await lab.lab('stop', '1')
  await lab.start(1, '-H', 'tcp://:2375', '--api-name', 'page.example', '--api-cors-header', 'http://ui.example')
  assert.equal((await ask(`${rebound}/containers/target/json`))[0], '200')
  assert.equal((await ask('-X', 'POST', '-H', 'Origin: http://ui.example', `${own}/containers/target/kill`))[0], '204')
})

test('the log has failed requests without their parameters, which may hold passwords', { skip }, async () => {
  const said = await must(
    run('curl', [
      '-s',
      '-w',
      '%{http_code}',
      '--unix-socket',
      lab.socket(1),
      'http://localhost/services?word=hidden-word',
    ]),
  )
  assert.match(said, /503$/)
  await eventually('the failure is logged', WAIT_MS, async () =>
    /\/services.*a request failed/.test(lab.log(1)) ? true : undefined,
  )
  assert.doesNotMatch(lab.log(1), /hidden-word/)
})

test(
  'a reload applies the settings that can change, and ignores a configuration file with errors',
  { skip },
  async () => {
    await lab.lab('stop', '1')
    const file = join(folder(), 'daemon.json')
    writeFileSync(file, JSON.stringify({ labels: ['zone=a'], hosts: ['tcp://127.0.0.1:2375'] }))
    assert.match(
      (await lab.lab('start', '1', '--config-file', file)).stderr,
      /specified both as a flag and in the configuration file: hosts/,
    )
    writeFileSync(file, JSON.stringify({ labels: ['zone=a'] }))
    await lab.start(1, '--config-file', file, '-H', 'tcp://127.0.0.1:2375')
    assert.match(lab.log(1), /accessible over the network without encryption/)
    assert.match(
      (await lab.docker(1, 'info')).stderr,
      /API is accessible on http:\/\/127\.0\.0\.1:2375 without encryption/,
    )
    writeFileSync(file, JSON.stringify({ labels: ['zone=b'], debug: true, 'default-shm-size': '8M' }))
    process.kill(lab.pid(1, 'daemon'), 'SIGHUP')
    const info = (): Promise<string> => lab.ok(1, 'info', '--format', '{{.Labels}} {{.Debug}}')
    await eventually('the labels change', WAIT_MS, async () => ((await info()) === '[zone=b] true' ? true : undefined))
    // The client asks in whole seconds.
    await eventually('the event can be read', WAIT_MS, async () =>
      /daemon reload .*labels=\["zone=b"\]/.test(
        await lab.ok(1, 'events', '--since', '1m', '--until', '0s', '--filter', 'type=daemon'),
      )
        ? true
        : undefined,
    )
    await lab.ok(1, 'create', '--name', 'later', 'busybox', 'true')
    assert.equal(await lab.ok(1, 'inspect', '--format', '{{.HostConfig.ShmSize}}', 'later'), String(8 * 1024 ** 2))
    writeFileSync(file, '{"labels": "zone=c"}')
    process.kill(lab.pid(1, 'daemon'), 'SIGHUP')
    await eventually('the log names the bad file', WAIT_MS, async () =>
      /old one stays in effect/.test(lab.log(1)) ? true : undefined,
    )
    assert.equal(await info(), '[zone=b] true')
    const second = await lab.lab(
      'exec',
      '1',
      ...daemonWith('exec2', join(folder(), 'second.pid'), `unix://${folder()}/second.sock`),
    )
    assert.deepEqual([second.status, existsSync(join(folder(), 'second.pid'))], [1, false])
    assert.match(second.stderr, /another daemon uses .*\/data; stop it first/)
  },
)

test(
  'swarm init advertises --swarm-default-advertise-addr unless a request names another address',
  { skip },
  async () => {
    await must(lab.lab('exec', '1', 'ip', 'addr', 'add', '10.98.0.1/24', 'dev', 'eth0'))
    await lab.lab('stop', '1')
    await lab.start(1, '--swarm-default-advertise-addr', '10.98.0.1')
    const advertised = async (...flags: readonly string[]): Promise<string> => {
      await lab.ok(1, 'swarm', 'init', ...flags)
      const address = await lab.ok(1, 'node', 'inspect', 'self', '-f', '{{.ManagerStatus.Addr}}')
      await lab.ok(1, 'swarm', 'leave', '--force')
      return address
    }
    assert.equal(await advertised(), '10.98.0.1:2377')
    assert.equal(await advertised('--advertise-addr', '10.99.0.1'), '10.99.0.1:2377')
    await must(lab.lab('exec', '1', 'ip', 'addr', 'del', '10.98.0.1/24', 'dev', 'eth0'))
  },
)

test(
  "a container that mounts Docker's socket and folders finds Shoal's socket, volumes and logs there",
  { skip },
  async () => {
    // The host has a mount namespace of its own, in which what a dockerd of this machine keeps can be hidden.
    const hide =
      '{ [ ! -d /var/lib/docker ] || mount -t tmpfs none /var/lib/docker; } && ' +
      '{ [ ! -S /var/run/docker.sock ] || mount --bind /dev/null /var/run/docker.sock; }'
    await must(lab.lab('exec', '1', 'sh', '-c', hide))
    await lab.ok(1, 'run', '--name', 'said', '-v', 'seen:/v', 'busybox', 'sh', '-c', 'echo data >/v/f; echo a line')
    const seen = await lab.ok(
      ...([1, 'run', '--rm', '-v', '/var/run/docker.sock:/var/run/docker.sock'] as const),
      ...['--mount', 'type=bind,source=/var/lib/docker/volumes,target=/volumes'],
      ...['-v', '/var/lib/docker/containers:/logs:ro', 'busybox', 'sh', '-c'],
      'test -S /var/run/docker.sock && cat /volumes/seen/_data/f && grep -ho "a line" /logs/*/*-json.log',
    )
    assert.equal(seen, 'data\na line')
    const bound = 'target=/volumes,volume-opt=type=none,volume-opt=o=bind,volume-opt=device=/var/lib/docker/volumes'
    assert.equal(await lab.ok(1, 'run', '--rm', '--mount', bound, 'busybox', 'cat', '/volumes/seen/_data/f'), 'data')
    assert.equal((await lab.lab('exec', '1', 'ls', '-A', '/var/lib/docker')).stdout, '', 'nothing is made on the host')
    await lab.ok(1, 'rm', 'said')
    await lab.ok(1, 'volume', 'rm', 'seen')
  },
)

test('a container that mounts the API socket reaches each later daemon too', { skip }, async () => {
  await lab.ok(
    1,
    'run',
    '-d',
    '--name',
    'agent',
    '-v',
    `${lab.socket(1)}:/var/run/docker.sock`,
    'busybox',
    'sleep',
    '1000',
  )
  const pid = await lab.ok(1, 'inspect', '--format', '{{.State.Pid}}', 'agent')
  const ping = async (): Promise<string> =>
    must(
      run('curl', [
        '-sS',
        '--max-time',
        '10',
        '--unix-socket',
        `/proc/${pid}/root/var/run/docker.sock`,
        'http://d/_ping',
      ]),
    )
  assert.equal(await ping(), 'OK')
  assert.deepEqual(readdirSync(`/proc/${pid}/fd`), ['0', '1', '2'], 'its process has no descriptor of ours')
  for (const end of ['stop', 'kill']) {
    await lab.lab(end, '1')
    await lab.start(1)
    assert.equal(await ping(), 'OK', `after a ${end}`)
  }
  await lab.ok(1, 'rm', '-f', 'agent')
  assert.equal(await lab.ok(1, 'ps', '-q'), '')
})

test('docker -H ssh:// reaches the daemon through docker or shoal on the remote host', { skip }, async () => {
  const bin = join(lab.folder, 'bin')
  mkdirSync(bin)
  for (const [name, command] of [
    ['docker', '/usr/bin/env docker "$@"'],
    ['shoal', `shift; exec ${join(process.cwd(), 'deploy/bin/shoal')} "$@"`],
  ] as const) {
    // As ssh does: the words after the address are a command for the other host.
    writeFileSync(
      join(bin, 'ssh'),
      '#!/bin/sh\nwhile [ "$1" != docker ]; do shift; done\nexport ' +
        `DOCKER_HOST=unix://${lab.socket(1)}\n${name === 'docker' ? 'exec "$@"' : command}\n`,
      { mode: 0o755 },
    )
    const output = await run(
      'docker',
      ['-H', 'ssh://me@there', 'run', '-i', '--rm', '--network', 'none', 'busybox', 'sh', '-c', 'cat; exit 5'],
      { input: `through ${name}\n`, env: { PATH: `${bin}:${process.env['PATH'] ?? ''}`, DOCKER_CLI_HINTS: 'false' } },
    )
    assert.deepEqual([output.status, output.stdout], [5, `through ${name}\n`], output.stderr)
  }
})

test(
  'the daemon takes a socket from systemd, reports READY and STOPPING, and leaves containers running',
  { skip },
  async () => {
    await lab.ok(1, 'run', '-d', '--name', 'stays', '--network', 'none', 'busybox', 'sleep', '1000')
    const pid = await lab.ok(1, 'inspect', '--format', '{{.State.Pid}}', 'stays')
    await lab.lab('stop', '1')
    assert.equal(existsSync(lab.socket(1)), false, 'the socket is removed')
    const [notify, socket] = [join(folder(), 'notify.sock'), join(folder(), 'activated.sock')]
    const listener = spawn('perl', ['-e', LISTEN_FOR, notify, 'STOPPING'], { stdio: ['ignore', 'pipe', 'inherit'] })
    let told = ''
    listener.stdout.on('data', (chunk: Buffer) => {
      told += chunk.toString()
    })
    await eventually('the supervisor listens', WAIT_MS, async () => (told.includes('listening') ? true : undefined))
    const pidFile = join(folder(), 'shoal.pid')
    const args = ['-e', ACTIVATE, socket, ...daemonWith('exec', pidFile, 'fd://')]
    const daemon = spawn('bash', [lab.script, 'exec', '1', 'perl', ...args], {
      env: { ...process.env, LAB: lab.name, NOTIFY_SOCKET: notify },
      stdio: ['ignore', 'ignore', 'pipe'],
    })
    let log = ''
    daemon.stderr.on('data', (chunk: Buffer) => {
      log += chunk.toString()
    })
    await eventually('the daemon is ready', WAIT_MS, async () => (told.includes('READY=1') ? true : undefined)).catch(
      (error: unknown) => {
        throw new Error(log, { cause: error })
      },
    )
    const names = await run('docker', ['-H', `unix://${socket}`, 'ps', '--format', '{{.Names}}'])
    assert.equal(names.stdout.trim(), 'stays', names.stderr)
    process.kill(Number(readFileSync(pidFile, 'utf8')), 'SIGTERM')
    await eventually('systemd gets STOPPING=1', WAIT_MS, async () => (told.includes('STOPPING=1') ? true : undefined))
    const status = await new Promise(resolve => {
      if (daemon.exitCode === null) daemon.once('exit', resolve)
      else resolve(daemon.exitCode)
    })
    assert.deepEqual([status, existsSync(pidFile), existsSync(`/proc/${pid}`)], [0, false, true])
    const refused = await lab.lab('exec', '1', ...daemonWith('exec', pidFile, 'fd://'))
    assert.deepEqual(
      [refused.status, /no sockets found via socket activation/.test(refused.stderr)],
      [1, true],
      refused.stderr,
    )
  },
)

test(
  'userns-remap gives containers user namespaces, which own their networks and are shared with --pid',
  { skip },
  async () => {
    await lab.lab('stop', '1')
    const etc = join(folder(), 'etc')
    const ready = await lab.lab(
      'exec',
      '1',
      'sh',
      '-c',
      `cp -a /etc ${etc} && mount --bind ${etc} /etc && sed -i '/^dockremap:/d' /etc/passwd /etc/shadow ` +
        '/etc/group /etc/gshadow && echo other:100000:65536 | tee /etc/subuid >/etc/subgid',
    )
    assert.equal(ready.status, 0, ready.stderr)
    await lab.start(1, '--userns-remap', 'default')
    assert.match(await lab.ok(1, 'info', '--format', '{{.SecurityOptions}}'), /name=userns/)
    assert.equal(readFileSync(join(etc, 'subuid'), 'utf8'), 'other:100000:65536\ndockremap:165536:65536\n')
    await lab.ok(1, 'network', 'create', 'mapped')
    await lab.ok(1, 'run', '-d', '--name', 'donor', '--network', 'mapped', 'busybox', 'sleep', '1000')
    const look = [
      'sh',
      '-c',
      'cat /proc/self/uid_map; readlink /proc/self/ns/user; ip -o -4 addr show eth0 | wc -l; ls -lnd ' +
        '/proc/sys/net/core | tr -s " " | cut -d" " -f3; ping -c 1 -w 20 donor >/dev/null && echo reached; ip link ' +
        'set lo down && echo down',
    ]
    const words = async (...args: readonly string[]): Promise<readonly string[]> =>
      (await lab.ok(1, 'run', '--rm', '--cap-add', 'NET_ADMIN', ...args, 'busybox', ...look)).trim().split(/\s+/)
    const [first, second, shared] = await Promise.all([
      words('--network', 'mapped'),
      words('--network', 'mapped'),
      words('--network', 'mapped', '--pid', 'container:donor'),
    ])
    for (const seen of [first, second, shared])
      assert.deepEqual([...seen.slice(0, 3), ...seen.slice(4)], ['0', '165536', '65536', '1', '0', 'reached', 'down'])
    const donors = (await lab.ok(1, 'exec', 'donor', 'readlink', '/proc/self/ns/user')).trim()
    assert.deepEqual([new Set([first[3], second[3], donors]).size, shared[3]], [3, donors])
  },
)
