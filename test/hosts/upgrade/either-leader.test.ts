/** Two managers, one of 0.1.0 and one of this version. Each leads in turn, and commands go to both. */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { BUILD_ID } from '../../../src/base/build-id.ts'
import { FULL_VERSION, VERSION } from '../../../src/base/version.ts'
import { DOCKER_RELEASE } from '../../../src/http/server/api-version.ts'
import { dispose } from '../../support/dispose.ts'
import { CURL, Lab, run } from '../../support/lab.ts'
import { eventually } from '../../support/until.ts'
import { bash, describeFiles, MAKE_FILES, VolumeLab, WAIT_MS } from '../../support/volume-lab.ts'
import { releasedBuild, startBuild, STICKY_VOLUMES } from './released-build.ts'

const [RELEASED, PRESENT] = [1, 2]
const HOSTS = [RELEASED, PRESENT]
/** A busy machine must not cause an election: the tests choose the leader. */
const SLOW_TICKS = ['--swarm-raft-tick', '1000']
let lab: Lab
let cluster: VolumeLab
let released: string
let files: string
const sites: string[] = []

before(async () => {
  released = await releasedBuild(STICKY_VOLUMES)
  lab = await Lab.up('shoaleither', 0, { idleHosts: HOSTS.length, images: false })
  await Promise.all([startBuild(lab, released, RELEASED, ...SLOW_TICKS), lab.start(PRESENT, ...SLOW_TICKS)])
  await Promise.all([lab.form(2, 2), lab.importBusybox(HOSTS)])
  cluster = new VolumeLab(lab)
  await shoal(PRESENT, 'swarm', 'update', '--http-ingress')
  await cluster.create('db', ['data'])
  const data = cluster.dataOf(await cluster.hostOf('db'), 'data')
  await bash(MAKE_FILES, data)
  files = await describeFiles(data)
})
after(async () => dispose(lab))

/** The command line of the host's own version. */
async function shoal(host: number, ...args: readonly string[]): Promise<string> {
  const program = join(host === RELEASED ? released : '.', 'deploy/bin/shoal')
  const { status, stdout, stderr } = await run(program, ['-H', `unix://${lab.socket(host)}`, ...args])
  assert.equal(status, 0, `shoal ${args.join(' ')} on h${host}: ${stdout}${stderr}`)
  return stdout.trim()
}

/** Waits until both hosts list both nodes as ready managers, each with its own build. */
async function untilLedBy(leader: number): Promise<void> {
  const format = ['node', 'ls', '--format', '{{.Hostname}} {{.Status}} {{.ManagerStatus}} {{.EngineVersion}}']
  const role = (host: number): string => (host === leader ? 'Leader' : 'Reachable')
  const wanted = `h1 Ready ${role(RELEASED)} 0.1.0\nh2 Ready ${role(PRESENT)} ${FULL_VERSION}`
  for (const host of HOSTS)
    await eventually(`the nodes as h${host} lists them`, WAIT_MS, async () => {
      assert.deepEqual([await lab.ok(host, ...format), await shoal(host, ...format)], [wanted, wanted])
      return true
    })
}

/** Every node's ingress answers for the site. */
async function untilServed(site: string, text: string): Promise<void> {
  for (const host of HOSTS)
    await eventually(`h${host} serves ${site}`, WAIT_MS, async () => {
      const { stdout } = await lab.lab('client', ...CURL, '-H', `Host: ${site}.example.test`, `http://10.99.0.${host}/`)
      assert.equal(stdout.trim(), text)
      return true
    })
}

/** Pushes an image that only `host` has, and runs it on the other host behind the ingress. */
async function deploySite(site: string, host: number): Promise<void> {
  await lab.ok(host, 'run', '--name', site, 'busybox', 'sh', '-c', `echo ${site} >/www/index.html`)
  await lab.ok(host, 'commit', site, site)
  await shoal(host, 'machine', 'push', '--to', 'default', site)
  const labels = [`shoal.http=${site}.example.test`, 'shoal.http.port=8080', 'shoal.http.tls=off']
  const flags = [...labels.flatMap(label => ['-l', label]), '--constraint', `node.hostname!=h${host}`, '--init']
  await shoal(
    host,
    'service',
    'create',
    '-d',
    '--name',
    site,
    ...flags,
    site,
    'httpd',
    '-f',
    '-p',
    '8080',
    '-h',
    '/www',
  )
  sites.push(site)
  await untilServed(site, site)
}

async function checkUnder(leader: number): Promise<void> {
  const follower = 3 - leader
  await untilLedBy(leader)
  for (const site of sites) await untilServed(site, site)
  for (const host of HOSTS) await deploySite(`led${leader}-from${host}`, host)
  for (const host of HOSTS)
    assert.deepEqual((await shoal(host, 'ingress', 'ls')).match(/led\d-from\d(?=\.example)/g), sites)

  const site = `led${leader}-from${leader}`
  const command = 'sh -c "echo updated >/www/index.html; exec httpd -f -p 8080 -h /www"'
  await lab.ok(follower, 'service', 'update', '-d', '--no-resolve-image', '--args', command, site)
  await untilServed(site, 'updated')
  await lab.ok(follower, 'service', 'rollback', '-d', site)
  await untilServed(site, site)

  // There and back, so that each version sends and receives.
  for (const asked of HOSTS) {
    const target = 3 - (await cluster.hostOf('db'))
    await cluster.until('data', ({ Node }) => Node === `h${3 - target}`)
    await shoal(asked, 'volume', 'move', 'data')
    await cluster.hostOf('db', target)
    assert.equal(await describeFiles(cluster.dataOf(target, 'data')), files)
  }
  await untilLedBy(leader)
}

test("version tells the builds apart, and gives clients Docker's release", async () => {
  const server = ['version', '--format', '{{.Server.Version}} {{.Server.GitCommit}}']
  assert.deepEqual(
    [await lab.ok(RELEASED, ...server), await lab.ok(PRESENT, ...server)],
    ['0.1.0', `${DOCKER_RELEASE} ${BUILD_ID}`],
  )
  assert.equal(await lab.ok(PRESENT, 'info', '--format', '{{.ServerVersion}}'), DOCKER_RELEASE)
  assert.equal(
    (await shoal(PRESENT, 'version')).split(/Git commit: +/).filter(rest => rest.startsWith(BUILD_ID)).length,
    2,
  )
  assert.equal(await shoal(PRESENT, '--version'), `Shoal version ${VERSION}, build ${BUILD_ID}`)
})

test('services, pushed images, the ingress and moves of a volume work while 0.1.0 leads', async () => {
  await checkUnder(RELEASED)
})

test('they work while this version leads, and a manager of 0.1.0 can still join', async () => {
  // Refused while the other manager is still a learner, and when the node has changed since it was read.
  await eventually('the demotion', WAIT_MS, () => lab.ok(PRESENT, 'node', 'demote', 'h1'))
  await eventually('h1 is a worker', WAIT_MS, async () =>
    (await lab.ok(RELEASED, 'info', '--format', '{{.Swarm.ControlAvailable}}')) === 'false' ? true : undefined,
  )
  await eventually('the promotion', WAIT_MS, () => lab.ok(PRESENT, 'node', 'promote', 'h1'))
  await checkUnder(PRESENT)
})
