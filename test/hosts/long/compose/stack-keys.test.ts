/**
 * Keys of stack files that Docker's services have no fields for: what the cluster allows reaches the containers, and
 * stays when the stock CLI deploys the same file.
 */
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { dispose } from '../../../support/dispose.ts'
import { Lab } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'

let lab: Lab
before(async () => {
  lab = await Lab.up('shoalkeys', 1)
  await lab.form(1, 1)
})
after(async () => dispose(lab))

const STACK = `
services:
  strong:
    image: busybox
    command: sleep 1000
    stop_grace_period: 1s
    privileged: true
    pid: host
    network_mode: host
  weak:
    image: busybox
    command: sleep 1000
    stop_grace_period: 2s
    devices: ["/dev/null:/dev/nothing:rw"]
    shm_size: 32m
    tmpfs: ["/scratch:size=4m"]
    container_name: other-name
`
const COMPOSE = `
services:
  hooked:
    image: busybox
    command: sleep 1000
    stop_grace_period: 5s
    cpuset: "0"
    mem_limit: 64m
    pids_limit: 50
    domainname: example.org
    volumes: ["shared:/shared"]
    post_start: [{ command: [sh, -c, "echo started as $$WHO > /shared/hooks"], environment: [WHO=hook] }]
    pre_stop: [{ command: [sh, -c, "echo stopping >> /shared/hooks"] }]
volumes: { shared: { name: keys-hooks } }
`

async function deploy(tool: 'docker' | 'shoal', text: string): Promise<string> {
  const file = join(lab.folder, 'stack.yaml')
  writeFileSync(file, tool === 'docker' ? `version: "3.8"${text}` : text)
  const { status, stderr } = await lab[tool](1, 'stack', 'deploy', '--resolve-image', 'never', '-c', file, 'keys')
  return `${status} ${stderr}`
}
async function containerOf(service: string): Promise<string> {
  return eventually(`${service} runs`, 20_000, async () => {
    const ids = await lab.ok(1, 'ps', '-q', '--filter', `name=keys_${service}`)
    return ids === '' || ids.includes('\n') ? undefined : ids
  })
}

test('stack deploy refuses privileged services until the swarm allows them, and names the command', async () => {
  assert.match(await deploy('shoal', STACK), /^1 [^]*privileged: true[^]*shoal swarm update --allow privileged/)
  const { stderr } = await lab.shoal(1, 'swarm', 'update', '--allow', 'root')
  assert.match(stderr, /"root" is not known; give devices, host-namespaces, system-paths, privileged/)
  assert.equal((await lab.shoal(1, 'swarm', 'update', '--allow', 'privileged')).status, 0)
  assert.match(await deploy('shoal', STACK), /^0 /)
})

test('privileged, pid, devices, shm_size and tmpfs of a stack file reach the containers', async () => {
  const strong = await containerOf('strong')
  const host = '{{.HostConfig.Privileged}} {{.HostConfig.PidMode}} {{.HostConfig.NetworkMode}}'
  assert.equal(await lab.ok(1, 'inspect', '-f', host, strong), 'true host host')
  assert.match(await lab.ok(1, 'exec', strong, 'ip', 'address'), /10\.99\.0\.1/)
  const weak = await containerOf('weak')
  assert.match(await lab.ok(1, 'exec', weak, 'ls', '-l', '/dev/nothing'), /^crw/)
  const sizes = await lab.ok(1, 'exec', weak, 'df', '-k', '/dev/shm', '/scratch')
  assert.match(sizes, /32768 [^]*4096 /)
  assert.match(await lab.ok(1, 'exec', weak, 'nslookup', 'other-name'), /Address[^]*10\.0\./)
})

test('docker stack deploy keeps settings that only shoal knows, and the tasks', async () => {
  const before = [await containerOf('strong'), await containerOf('weak')]
  for (const tool of ['docker', 'shoal', 'docker'] as const) assert.match(await deploy(tool, STACK), /^0 /)
  await lab.ok(1, 'service', 'update', '-d', '--label-add', 'a=b', 'keys_strong')
  assert.equal((await lab.shoal(1, 'swarm', 'update', '--allow', 'none')).status, 0)
  await lab.ok(1, 'service', 'scale', '-d', 'keys_weak=1')
  assert.deepEqual([await containerOf('strong'), await containerOf('weak')], before)
  assert.match(await deploy('shoal', STACK.replaceAll(/ {4}(privileged|pid|network_mode): .*\n/g, '')), /^0 /)
  await eventually('the service has no power any more', 20_000, async () => {
    const now = await containerOf('strong')
    return (await lab.ok(1, 'inspect', '-f', '{{.HostConfig.Privileged}}', now)) === 'false' ? true : undefined
  })
  await lab.ok(1, 'stack', 'rm', 'keys')
})

test('post_start and pre_stop hooks run in the container, and limits need no permission', async () => {
  assert.match(await deploy('shoal', COMPOSE), /^0 /)
  const id = await containerOf('hooked')
  const limits = '{{.HostConfig.CpusetCpus}} {{.HostConfig.Memory}} {{.HostConfig.PidsLimit}} {{.Config.Domainname}}'
  assert.equal(await lab.ok(1, 'inspect', '-f', limits, id), '0 67108864 50 example.org')
  const read = async (): Promise<string> =>
    lab.ok(1, 'run', '--rm', '-v', 'keys-hooks:/shared', 'busybox', 'cat', '/shared/hooks')
  await eventually('the first hook has run', 10_000, async () =>
    (await read().catch(() => '')) === '' ? undefined : true,
  )
  assert.equal(await read(), 'started as hook')
  await lab.ok(1, 'stack', 'rm', 'keys')
  await eventually('the container is gone', 20_000, async () =>
    (await lab.ok(1, 'ps', '-aq', '--filter', 'name=keys_')) === '' ? true : undefined,
  )
  assert.equal(await read(), 'started as hook\nstopping')
  await lab.ok(1, 'volume', 'rm', 'keys-hooks')
})
