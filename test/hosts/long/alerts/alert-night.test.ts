/** A bad night on real hosts: exactly the messages that a person would want, each within minutes. */
import assert from 'node:assert/strict'
import { renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { AcmeServer } from '../../../support/acme-server.ts'
import { listener, WebReceiver, type Payload } from '../../../support/channel-servers.ts'
import { dispose } from '../../../support/dispose.ts'
import { Lab } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'

const PROMISED_MS = 120_000
/** For the catch-all, which is sent after two minutes, and for resolutions, which wait for a digest. */
const PATIENT_MS = 210_000
/** Longer than the promise, so that a late message is printed with its delay. */
const WAIT_MS = 260_000
const [SURVIVOR, WORKER] = [3, 4]
const POOL = ['shop', 'search', 'mail', 'feed', 'cache']
const SLEEP = ['--init', 'busybox', 'sleep', '3600']
const PASSWORD = 'pa55word-of-the-database'
let lab: Lab
let authority: AcmeServer
let channel: WebReceiver
/** When each expected message became due, by its pattern. */
const expected = new Map<RegExp, number>()

before(async () => {
  authority = await AcmeServer.create({ validityS: 30 })
  Object.assign(process.env, authority.environment)
  lab = await Lab.up('shoalnight', 4)
  channel = new WebReceiver(await listener(lab))
  await authority.start(lab, SURVIVOR)
  await lab.form(4, 3)
  await shoal('swarm', 'update', '--acme-directory', authority.directory)
  await deploy()
})
after(async () => {
  await dispose(channel, authority, lab)
})

async function shoal(...args: readonly string[]): Promise<string> {
  const { status, stdout, stderr } = await lab.shoal(SURVIVOR, ...args)
  assert.equal(status, 0, `shoal ${args.join(' ')}: ${stdout}${stderr}`)
  return stdout
}

async function create(name: string, constraint: string, ...args: readonly string[]): Promise<void> {
  const flags = ['-d', '--no-resolve-image', '--name', name, '--constraint', constraint]
  await lab.ok(SURVIVOR, 'service', 'create', ...flags, ...args)
}

/** Of the worker's 51 tasks, 10 can move to another node, one can fail over, and 40 cannot. */
async function deploy(): Promise<void> {
  const here = `node.hostname==h${SURVIVOR}`
  const settings = join(lab.folder, 'backups.env')
  writeFileSync(settings, `RESTIC_REPOSITORY=${join(lab.folder, 'repository')}\nRESTIC_PASSWORD=${PASSWORD}\n`)
  await shoal('secret', 'create', 'backups', settings)
  await shoal('node', 'update', '--label-add', 'shop=1', `h${WORKER}`)
  for (const name of POOL)
    await create(name, name === 'shop' ? 'node.labels.shop==1' : 'node.role==worker', '--replicas', '10', ...SLEEP)
  const failover = ['--label', 'shoal.volume.copies=1', '--label', 'shoal.volume.failover=15s']
  const rows = ['--init', 'busybox', 'sh', '-c', 'while date >>/data/rows; do sleep 1; done']
  await create('ledger', 'node.labels.shop==1', '--mount', 'src=books,dst=/data', ...failover, ...rows)
  const server = ['busybox', 'sh', '-c', 'trap "exit 0" TERM; httpd -p 80; sleep 3600 & wait']
  await create('queue', here, '--restart-condition', 'on-failure', '-p', '18431:80', ...server)
  const check = [
    '--health-cmd',
    'test -z "$COLD" || { echo "no index at $DB_PASSWORD"; exit 1; }',
    '--health-interval',
    '2s',
  ]
  await create('index', here, '-e', `DB_PASSWORD=${PASSWORD}`, ...check, '--health-start-period', '1h', ...SLEEP)
  const backups = ['--label', 'shoal.volume.backup=backups', '--label', 'shoal.volume.backup.schedule=@every 15s']
  await create('db', here, '--mount', 'src=pgdata,dst=/data', ...backups, ...SLEEP)
  const route = ['--label', 'shoal.http=www.example.test', '--label', 'shoal.http.port=8080']
  await create('www', here, ...route, 'busybox', 'httpd', '-f', '-p', '8080')
  // It crashes while a file exists, so that no update is needed to begin or end that.
  const app = `while [ ! -e /lab/broken ]; do sleep 1; done; echo "login with $DB_PASSWORD failed"; exit 3`
  const mount = ['--mount', `type=bind,src=${lab.folder},dst=/lab,ro`, '-e', `DB_PASSWORD=${PASSWORD}`]
  await create('api', here, ...mount, 'busybox', 'sh', '-c', app)
  await eventually(
    'all tasks, a backup and a certificate',
    WAIT_MS,
    async () => {
      assert.doesNotMatch(await shoal('service', 'ls', '--format', '{{.Replicas}}'), /^(\d+)\/(?!\1\b)/m)
      assert.match(await shoal('ingress', 'ls'), /ready$/m)
      return (await shoal('volume', 'backups', '-q', 'pgdata')) !== '' || undefined
    },
    2_000,
  )
  await shoal('node', 'update', '--label-add', 'shop=1', `h${SURVIVOR}`)
  const hasCopy = async (): Promise<true | undefined> =>
    /^books .* old\)/m.test((await lab.shoal(SURVIVOR, 'volume', 'status')).stdout) || undefined
  await eventually('a copy of the volume', WAIT_MS, hasCopy, 2_000)
}

function news(): readonly { readonly title: string; readonly atMs: number }[] {
  // A message may come twice, with the same id.
  const payloads = channel.received.map(({ atMs, body }) => ({ atMs, ...(JSON.parse(body) as Payload).data }))
  return payloads
    .filter(({ id }, at) => payloads.findIndex(other => other.id === id) === at)
    .flatMap(({ atMs, alerts }) => alerts.map(({ status, title }) => ({ title: `${status}: ${title}`, atMs })))
}

function expect(...patterns: readonly RegExp[]): void {
  for (const pattern of patterns) expected.set(pattern, Date.now())
}

async function untilTold(): Promise<void> {
  await eventually('the expected messages', WAIT_MS, async () => {
    const lacking = [...expected.keys()].filter(pattern => !news().some(({ title }) => pattern.test(title)))
    assert.deepEqual(lacking, [])
    return true
  })
}

/** The survivor may lead after an election on a busy machine. Its manager hands over when it is stopped. */
async function leaderToCut(): Promise<number> {
  const find = async (): Promise<number | undefined> => {
    const managers = await lab.ok(SURVIVOR, 'node', 'ls', '--format', '{{.Hostname}} {{.ManagerStatus}}')
    const [, host] = /^h(\d) Leader$/m.exec(managers) ?? assert.fail(managers)
    if (Number(host) !== SURVIVOR) return managers.includes('Unreachable') ? undefined : Number(host)
    process.kill(lab.pid(SURVIVOR, 'manager'), 'SIGTERM')
    return undefined
  }
  return eventually('another leader than the survivor', WAIT_MS, find, 3_000)
}

async function play(): Promise<void> {
  const [repository, broken] = [join(lab.folder, 'repository'), join(lab.folder, 'broken')]
  expect(/^firing: Node h4 is down/, /^firing: Service api keeps crashing/)
  expect(/^firing: The backup of volume pgdata/, /^firing: The certificate of www.* renewed/)
  expect(
    /^firing: Volume books failed over/,
    /^firing: Service queue is down: 0 of 1/,
    /^firing: Service index is down: 0 of 1/,
  )
  await lab.lab('cut', String(WORKER))
  await lab.ok(SURVIVOR, 'kill', '-s', 'TERM', 'queue.1')
  await shoal('service', 'update', '-d', '--no-resolve-image', '--env-add', 'COLD=1', 'index')
  writeFileSync(broken, '')
  renameSync(repository, `${repository}.unmounted`)
  await authority.stop()
  await eventually('the first message', WAIT_MS, async () => news()[0])

  const leader = await leaderToCut()
  expect(new RegExp(`^firing: Node h${leader} is down`))
  await lab.lab('cut', String(leader))
  await untilTold()
  const hasTried = async (): Promise<true | undefined> =>
    lab.log(leader).includes('cannot deliver to an alert channel') || undefined
  await eventually('the manager that is cut off tries to send an alert', WAIT_MS, hasTried)

  expect(new RegExp(`^resolved: Node h${leader}`), /^resolved: Service queue/, /^resolved: Service index/)
  await lab.lab('mend', String(leader))
  await shoal('service', 'update', '-d', '--no-resolve-image', '--force', 'queue')
  await shoal('service', 'rollback', '-d', '--last-good', 'index')
  await untilTold()
  assert(!news().some(({ title }) => title.includes('no leader')), 'the cluster had a leader all the time')

  expect(/^firing: The cluster has no leader/)
  await Promise.all([lab.lab('kill', '1'), lab.lab('kill', '2')])
  await untilTold()
  await checkWithoutQuorum()

  expect(
    /^resolved: The cluster has no leader/,
    /^resolved: Node h4/,
    /^resolved: Service api/,
    /^resolved: The backup/,
  )
  renameSync(broken, `${broken}.mended`)
  renameSync(`${repository}.unmounted`, repository)
  await Promise.all([lab.start(1), lab.start(2), lab.lab('mend', String(WORKER))])
  await untilTold()
}

async function checkWithoutQuorum(): Promise<void> {
  assert.match((await lab.shoal(SURVIVOR, 'service', 'ls')).stderr, /^WARNING: the cluster has no leader, .* \d+ s ago/)
  const logs = await lab.shoal(SURVIVOR, 'service', 'logs', 'api')
  assert.match(logs.stdout, /^api\.1\.\w+@h3 .* login with/m)
  assert.match(logs.stderr, /only the tasks on this node are shown/)
}

test('lost nodes, silent outages, a failover, a crash loop, failed backups and renewals, a lost quorum', async t => {
  await shoal('alert', 'add', '--logs', 'ops', `http://${channel.place}/night`)
  const startMs = Date.now()
  const delayOf = ({ title, atMs }: ReturnType<typeof news>[number]): number =>
    atMs - ([...expected].find(([pattern]) => pattern.test(title))?.[1] ?? NaN)
  try {
    await play()
  } finally {
    for (const { atMs, body } of channel.received) {
      const { title, text } = (JSON.parse(body) as Payload).data
      const delays = news().flatMap(one => (one.atMs === atMs ? Math.round(delayOf(one) / 1000) : []))
      const second = Math.round((atMs - startMs) / 1000)
      t.diagnostic(`second ${second}, ${delays.join(' and ')} s after its cause: ${title}`)
      for (const line of text.split('\n')) t.diagnostic(`    ${line}`)
    }
  }
  assert.equal(news().length, expected.size, 'no other message')
  assert.deepEqual(
    news().filter(
      one => !(delayOf(one) <= (/^resolved|Service \w+ is down/.test(one.title) ? PATIENT_MS : PROMISED_MS)),
    ),
    [],
  )
  const all = channel.received.map(({ body }) => body).join('\n')
  assert.match(all, /It ran 51 tasks/)
  assert.match(all, /The health check printed: \\"no index at \*\*\*\\"\. Image: busybox/)
  assert.match(all, /shoal swarm recover/)
  assert.match((await lab.shoal(SURVIVOR, 'status')).stdout, /kept on h4 as the volume books\.epoch-1 until 2/)
  assert.equal(await lab.ok(WORKER, 'volume', 'ls', '-q'), 'books.epoch-1')
  assert.match(await shoal('alert', 'history'), /firing +critical +Node h4 is down.* ops: delivered/)
  assert.match(all, /(status|code) 3\b/)
  assert(!all.includes(PASSWORD))
  // The authority is still away, and three leaders have not forgotten that.
  assert.match(
    await shoal('alert', 'ls', '--alerts', '--format', '{{.Kind}} {{.State}}'),
    /^(certificate open\n|volume-failover open\n){2}$/,
  )
})
