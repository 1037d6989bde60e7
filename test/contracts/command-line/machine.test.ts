/** The commands of `shoal machine` that need no host, as processes, with the contexts that the docker CLI shares. */
import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { parse } from 'yaml'
import { resolveEndpoint } from '../../../src/client/resolve-endpoint.ts'
import { sshArguments } from '../../../src/client/ssh-connection.ts'
import { KnownMachines } from '../../../src/machine/known-machines.ts'
import { run, type Output } from '../../support/lab.ts'

const home = mkdtempSync(join(tmpdir(), 'shoal-machine-'))
const env = { DOCKER_CONFIG: home, DOCKER_HOST: '', SHELL: '/bin/bash' }
const shoal = async (...args: readonly string[]): Promise<Output> => run('deploy/bin/shoal', args, { env })
const said = async (...args: readonly string[]): Promise<string> => (await shoal('machine', ...args)).stdout.trim()
before(async () => {
  const known = new KnownMachines(env)
  // Nothing listens on port 1 of the loopback interface.
  await known.save({ Name: 'tern', SSH: 'root@127.0.0.1:1', Driver: 'ssh', Cluster: 'harbour', Role: 'manager' })
  await known.save({ Name: 'puffin', SSH: 'ops@127.0.0.2:1', Driver: 'ssh', Cluster: 'harbour', HasDockerd: true })
  await known.saveCluster({ name: 'harbour', id: 'c1', url: 'ssh://root@127.0.0.1:1' })
})
after(() => rmSync(home, { recursive: true }))

test("the contexts of machines and clusters lead to Shoal's socket, whatever the host's docker would use", async () => {
  for (const context of ['tern', 'harbour']) {
    const endpoint = await resolveEndpoint({ environment: env, connection: { context } })
    assert.ok(endpoint.kind === 'ssh')
    assert.match(sshArguments(endpoint).at(-1) ?? '', /^docker --host unix:\/\/\/run\/shoal\.sock system/)
  }
})

test('env, config, url, ip and inspect print what scripts for docker-machine expect', async () => {
  assert.equal(await said('url', 'puffin'), 'ssh://ops@127.0.0.2:1/run/shoal.sock')
  assert.equal(await said('config', '--swarm', 'puffin'), '-H=ssh://root@127.0.0.1:1')
  assert.equal(await said('ip', 'tern', 'puffin'), '127.0.0.1\n127.0.0.2')
  assert.equal(await said('inspect', '-f', '{{.Driver}} {{.Cluster}}', 'tern'), 'ssh harbour')
  assert.match(await said('env', '--shell', 'fish', 'harbour'), /^set -gx DOCKER_HOST 'ssh:.*';$/m)
  const script = 'eval "$($0 machine env puffin)"; $0 machine active; eval "$($0 machine env -u)"; $0 machine active'
  const { stdout, stderr } = await run('sh', ['-c', script, 'deploy/bin/shoal'], { env })
  assert.equal(stdout, 'puffin\n')
  assert.match(stderr, /no machine is active/)
})

test('a machine that does not answer is listed with the reason', async () => {
  assert.equal(await said('ls', '-q'), 'puffin\ntern')
  assert.match(await said('ls', '--filter', 'name=tern', '-f', '{{.Name}} {{.State}} {{.Error}}'), /^tern Error \S.*$/)
})

test('wrong usage is refused before any login', async () => {
  const refused = [
    [['add'], /name the hosts/],
    [['add', '--count', '2', 'tern'], /--count needs --driver/],
    [['add', '-i', 'nowhere.pem', 'tern'], /--ssh-key: nowhere\.pem does not exist/],
    [['add', '--private', '10.0.0.0/8; reboot', 'tern'], /a subnet such as/],
    [['add', '--driver', 'virtualbox', 'one'], /unknown driver "virtualbox": use ssh/],
    [['ls', '--driver', 'aws'], /--driver needs --left-over/],
    [['ls', '--left-over', '--filter', 'name=tern'], /--filter cannot be combined with --left-over/],
    [['stop', 'tern'], /no driver created it/],
    [['ssh', 'heron'], /no machine "heron"/],
    [['cloud-init', '--package-url', 'http://example.com/shoal.deb'], /--package-sha256/],
  ] as const
  for (const [args, message] of refused) assert.match((await shoal('machine', ...args)).stderr, message)
})

test('a cloud-init file is YAML with a script that the shell reads, and has no token', async () => {
  const url = "https://example.com/a'b;c.deb?x=$(id)"
  const text = await said('cloud-init', '--worker', '--package-url', url, '--private', '10.0.0.0/24')
  assert.match(text, /7946/)
  assert.match(text, /^#cloud-config\n/)
  const [[, , script = ''] = []] = (parse(text) as { runcmd: string[][] }).runcmd
  // Functions stand in for the programs, so that nothing is fetched or installed.
  const programs = [
    'curl() { for last; do :; done; echo "$last"; }',
    'ufw() { echo "Status: active"; echo "$*" >&2; }',
    ...['apt_get', 'rm', 'systemctl'].map(name => `${name}() { :; }`),
  ]
  const input = `${programs.join('\n')}\n${script.replaceAll('apt-get', 'apt_get')}`
  const { status, stdout, stderr } = await run('sh', ['-e'], { input })
  assert.deepEqual([status, stdout], [0, `${url}\nufw\n`])
  assert.match(stderr, /^prepend allow from 10\.0\.0\.0\/24 to any port 2377 proto tcp$/m)
  assert.doesNotMatch(script, /token/)
})
