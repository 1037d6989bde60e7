/** Steps that take all they can get, on a lab host with 768 MiB: they fail alone. */
import assert from 'node:assert/strict'
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { LinuxCgroups } from '../../../../agent/kernel/linux/linux-cgroups.ts'
import { BuildxUser } from '../../../support/current-clients.ts'
import { unpackCurrentDocker } from '../../../support/current-docker.ts'
import { Lab, type Output } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'
import { canRunContainers } from '../../end-to-end/engine-fixture.ts'

await unpackCurrentDocker()
const cgroups = new LinuxCgroups()
const skip = canRunContainers() && cgroups.has('memory') ? false : 'needs root, a runtime and the memory controller'
const NAME = 'shoallimits'
const HOST = `/${NAME}-lab/h1`
const HOST_BYTES = 768 * 1024 * 1024
/** `tail` keeps a line until its end. */
const eats = (megabytes: number): string => `head -c ${megabytes}000000 /dev/zero | tail -n 1 >/dev/null`
let lab: Lab
let user: BuildxUser

before(async () => {
  if (skip !== false) return
  lab = await Lab.up(NAME, 1)
  user = new BuildxUser(lab)
  cgroups.create(HOST, ['memory'])
  const isFirst = cgroups.version === 1
  cgroups.write(HOST, 'memory', isFirst ? 'memory.limit_in_bytes' : 'memory.max', String(HOST_BYTES))
  if (cgroups.hasSwapLimit)
    cgroups.write(
      HOST,
      'memory',
      isFirst ? 'memory.memsw.limit_in_bytes' : 'memory.swap.max',
      isFirst ? `${HOST_BYTES}` : '0',
    )
})
after(async () => {
  if (skip === false) await lab[Symbol.asyncDispose]()
})

function build(run: string, flags = '', variables = ''): Promise<Output> {
  return user.sh(`printf 'FROM busybox\\nRUN %s\\n' "$1" | ${variables} docker build ${flags} - 2>&1`, run)
}

async function restart(resources: object): Promise<void> {
  const path = join(lab.folder, 'daemon.json')
  writeFileSync(path, JSON.stringify({ builder: { resources } }))
  await lab.lab('stop', '1')
  await lab.start(1, '--config-file', path)
}

test('steps that eat all memory fail alone, and a service beside them loses no request', { skip }, async () => {
  // The service is larger than each of the steps can get, so the kernel would take it first.
  const service = 'httpd -h /etc && (head -c 300000000 /dev/zero; touch /etc/full; sleep 1000) | tail -n 1'
  await lab.ok(1, 'swarm', 'init', '--advertise-addr', '10.99.0.1')
  await lab.ok(1, 'service', 'create', '-d', '--name', 'web', '-p', '8080:80', 'busybox', 'sh', '-c', service)
  await eventually('the service has its memory', 60_000, () => lab.fetch(1, 8080, '/full'))
  const task = await lab.ok(1, 'ps', '-q')
  let isBuilding = true
  const asking = (async (): Promise<void> => {
    while (isBuilding) assert.match(await lab.fetch(1, 8080, '/passwd'), /^root/)
  })()
  const building = Promise.all([
    build('sleep 2; echo modest'),
    build(eats(1500)),
    build(eats(1501)),
    build(eats(1502), '--force-rm', 'DOCKER_BUILDKIT=0'),
  ]).finally(() => (isBuilding = false))
  const [[modest, ...greedy]] = await Promise.all([building, asking])
  assert.equal(modest.status, 0, modest.stdout)
  for (const { stdout } of greedy)
    assert.match(stdout, /137: out of memory: all build steps together may use [\d.]+MiB.*builder\.resources\.memory/)
  assert.equal(await lab.ok(1, 'ps', '-aq'), task)
  assert.equal(await lab.ok(1, 'inspect', '-f', '{{.State.OOMKilled}}', task), 'false')
  await lab.ok(1, 'service', 'rm', 'web')
  await eventually('the service is gone', 60_000, async () => (await lab.ok(1, 'ps', '-aq')) === '' || undefined)
  const large = await build(eats(400))
  assert.equal(large.status, 0, large.stdout)
})

test('the limits of a build and of daemon.json hold', { skip }, async () => {
  const own = await build(eats(200), '--force-rm --memory 50m --memory-swap 50m', 'DOCKER_BUILDKIT=0')
  assert.match(own.stdout, /out of memory: the step may use 50MiB \(--memory/)
  await restart({ memory: '100m', processes: 40 })
  assert.match((await build(eats(1500))).stdout, /together may use 100MiB; change that with builder\.resources/)
  assert.match((await build('for i in $(seq 60); do sleep 100 & done')).stdout, /can't fork/)
  assert.match((await build('cat /proc/self/oom_score_adj')).stdout, / 1000\n/)
})

test('processes in the background end with their step, and an endless output with its client', { skip }, async () => {
  const left = await build('(setsid sleep 1000 &) ; yes $(seq 1000) >&2 & sleep 0.2')
  assert.equal(left.status, 0, left.stdout.slice(-500))
  const failed = await build('yes $(seq 1000) | head -n 2000; echo the reason; false')
  assert.match(failed.stdout, /output clipped[^]* the reason\n/)
  const locked = '--mount=type=cache,target=/c,sharing=locked --mount=from=busybox,target=/b'
  const cut = await user.sh(
    `printf 'FROM busybox\\nRUN ${locked} yes $(seq 1000)\\n' >Dockerfile; docker build . >log 2>&1 & ` +
      'until grep -qs "output clipped" log; do sleep 0.1; done; docker version; kill -INT $!; kill $!; wait',
  )
  assert.match(cut.stdout, /Server/)
  assert.equal((await build(`${locked} true`)).status, 0)
  await eventually('nothing is left', 20_000, async () => {
    assert.deepEqual(readdirSync(join(lab.folder, 'h1/data/snapshots')), [])
    assert.doesNotMatch(readFileSync(`/proc/${lab.pid(1, 'daemon')}/mounts`, 'utf8'), /shoallimits.*(snapshots|step)/)
    return cgroups.read(`${HOST}/builds`, 'memory', 'memory.stat') === undefined || undefined
  })
})
