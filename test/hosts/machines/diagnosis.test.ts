/**
 * `shoal service why` on cgroups v2 with four CPUs: each planted fault gets the right verdict or "I cannot tell". The
 * applications run on a whole machine; the manager, the ingress and the databases on a host beside it.
 */
import assert from 'node:assert/strict'
import { after, before, test, type TestContext } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Verdict } from '../../../src/features/diagnosis/model.ts'
import { CAUSES, FAULTS, FaultyShop, type Fault } from '../../support/diagnosis/faults.ts'
import { shOnLabHost, type Placement } from '../../support/diagnosis/placement.ts'
import { Shop } from '../../support/diagnosis/shop.ts'
import { dispose } from '../../support/dispose.ts'
import { eventually } from '../../support/until.ts'
import { Machines, TEST_MS, whyNoMachines } from './machines.ts'

const WAIT_MS = 300_000
const POLL_MS = 5_000
/** Until then, the figures include the time before the fault, and the starts of its tasks. */
const SETTLE_MS = 65_000
const WATCH_MS = 125_000
/** A fault is named once it has the right verdict so many times in a row. */
const RIGHT_POLLS = 3
const NAMED_MIN = 11
const REPEATED: readonly Fault[] = ['thrashing', 'descriptors', 'dependency', 'packet-loss', 'workers']
/** They affect all services of the machine, so they come last, and alone. */
const OF_THE_HOST: readonly Fault[] = ['neighbour', 'full-host']
const OF_SERVICES = FAULTS.filter(fault => !REPEATED.includes(fault) && !OF_THE_HOST.includes(fault))
/** Without the default parent, whose memory limit the daemon would restore. */
const CGROUP = 'shop'

const options = { skip: await whyNoMachines(), timeout: TEST_MS }
let shop: Shop
let faulty: FaultyShop
const named = new Set<Fault>()

before(async () => {
  if (options.skip !== false) return
  shop = await Shop.start('shoalwhyv2', [['python', 'postgres', 'redis']])
  shop.project.timeoutMs = TEST_MS
  const machines = Machines.in(shop.lab)
  await join(machines)
  const sh = (script: string): Promise<string> => machines.sh(1, script)
  const placement: Placement = {
    ...{ data: 'h1', small: 'm1', others: 'm1', cgroup: CGROUP, isEmulated: true },
    sh: (hostname, script) => (hostname === 'm1' ? sh(script) : shOnLabHost(shop.lab, hostname, script)),
    favour: async ids =>
      void (await sh(ids.map(id => `echo 600 >/sys/fs/cgroup/${CGROUP}/docker-${id}/cpu.weight`).join('\n'))),
  }
  faulty = await FaultyShop.open(shop, placement, { faults: OF_SERVICES })
})
after(() => dispose(shop))

async function join(machines: Machines): Promise<void> {
  await machines.machine(['boot', 1, 'checkout', 2048, 'cpus=4'])
  assert.equal(await machines.sh(1, 'nproc; stat -f -c %T /sys/fs/cgroup'), '4\ncgroup2fs')
  await machines.startCheckout(1, `--cgroup-parent /${CGROUP}`)
  await machines.machine(['put', 1, await compiledPython(), '/tmp/python.tar'])
  // An emulated machine misses short heartbeats whenever its host is busy.
  await shop.lab.ok(1, 'swarm', 'update', '--dispatcher-heartbeat', '30s')
  const token = await shop.lab.ok(1, 'swarm', 'join-token', '-q', 'worker')
  await machines.sh(1, `docker load -i /tmp/python.tar; docker swarm join --token ${token} 10.99.0.1:2377`)
}

/** An archive of the image with the byte code of its modules, which an emulated machine takes minutes to compile. */
async function compiledPython(): Promise<string> {
  const { lab } = shop
  const [image, archive] = ['python:3.11-slim', `${lab.folder}/python.tar`]
  const modules = 'gunicorn.app.wsgiapp, gunicorn.workers.gthread, gunicorn.glogging, psycopg2, hashlib, random'
  await lab.ok(1, 'run', '--name', 'compiler', image, 'python3', '-c', `import ${modules}`)
  await lab.ok(1, 'commit', 'compiler', image)
  await lab.ok(1, 'save', '-o', archive, image)
  return archive
}

async function verdictFor(fault: Fault): Promise<Verdict> {
  const { Verdict, Recent } = await shop.why(faulty.serviceOf(fault))
  if (process.env['DRAFT']) console.log(`${fault}: ${Verdict.Title}. ${Verdict.Evidence} ${JSON.stringify(Recent)}`)
  return Verdict
}

async function awaitHealth(faults: readonly Fault[]): Promise<void> {
  for (const fault of faults) {
    const isHealthy = async (): Promise<true> => {
      const { Cause, Title, Evidence } = await verdictFor(fault)
      // Now and then an emulated machine makes a request slow.
      return Cause === 'none' || Title.includes('too few slow') || assert.fail(`${Title}. ${Evidence}`)
    }
    await eventually(`${faulty.serviceOf(fault)} is healthy`, WAIT_MS, isHealthy, POLL_MS)
  }
}

/** The verdicts about a planted fault, until it is named or the time is over. */
async function watch(fault: Fault): Promise<{ readonly verdicts: readonly Verdict[]; readonly isNamed: boolean }> {
  const endMs = performance.now() + WATCH_MS
  const verdicts: Verdict[] = []
  await sleep(SETTLE_MS)
  for (let right = 0; ; await sleep(POLL_MS)) {
    const verdict = await verdictFor(fault)
    verdicts.push(verdict)
    right = verdict.Cause === CAUSES[fault] ? right + 1 : 0
    if (right === RIGHT_POLLS || performance.now() > endMs) return { verdicts, isNamed: right === RIGHT_POLLS }
  }
}

/** Prints a row for each planted fault, and fails for any wrong verdict. @returns the faults that were named */
async function judge(t: TestContext, faults: readonly Fault[]): Promise<readonly Fault[]> {
  const rows = await Promise.all(faults.map(async fault => ({ fault, ...(await watch(fault)) })))
  for (const { fault, verdicts, isNamed } of rows) {
    const titles = new Set(verdicts.map(({ Title }) => Title))
    t.diagnostic(`${fault.padEnd(13)} | ${isNamed ? 'named' : 'not named'} | ${[...titles].join(' / ')}`)
  }
  const wrong = rows.flatMap(({ fault, verdicts }) =>
    verdicts.filter(({ Cause }) => Cause !== CAUSES[fault] && Cause !== 'unknown').map(each => ({ fault, ...each })),
  )
  assert.deepEqual(wrong, [])
  return rows.filter(({ isNamed }) => isNamed).map(({ fault }) => fault)
}

async function plantAndJudge(t: TestContext, faults: readonly Fault[]): Promise<void> {
  await awaitHealth(faults)
  await Promise.all(faults.map(fault => faulty.plant(fault)))
  for (const fault of await judge(t, faults)) named.add(fault)
}

test('no verdict is wrong for limits, a replica, a deployment, a path and a lock', options, t =>
  plantAndJudge(t, OF_SERVICES),
)

test('no verdict is wrong for thrashing, errors, packet loss and busy workers', options, async t => {
  // The lock stays, with the waiting sessions of a service that is gone.
  await faulty.switchTo(REPEATED)
  await plantAndJudge(t, REPEATED)
})

test('no verdict is wrong for these five on a busy host', options, async t => {
  await faulty.makeBusy()
  await judge(t, REPEATED).finally(() => faulty.mend('neighbour'))
})

test('no verdict is wrong for a full host', options, async t => {
  await faulty.switchTo(OF_THE_HOST)
  await plantAndJudge(t, ['full-host']).finally(() => faulty.mend('full-host'))
})

test('no verdict is wrong for a neighbour that takes the CPUs', options, t => plantAndJudge(t, ['neighbour']))

test(`at least ${NAMED_MIN} of the ${FAULTS.length} faults were named`, options, () => {
  assert.ok(named.size >= NAMED_MIN, `only ${[...named].join(', ')}`)
})
