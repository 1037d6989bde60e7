/** What fails the test of a backup, and what tests, trials and failed restores leave alone. Host 3 is the spare. */
import assert from 'node:assert/strict'
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { Lab } from '../../../support/lab.ts'
import { SmallDisk } from '../../../support/small-disk.ts'
import { eventually } from '../../../support/until.ts'
import { dispose } from '../../../support/dispose.ts'
import { listener, WebReceiver, type Payload } from '../../../support/channel-servers.ts'
import { LabProject, SLEEPER } from '../../../support/lab-project.ts'
import { bash } from '../../../support/volume-lab.ts'

const WAIT_MS = 120_000
let lab: Lab
let app: LabProject
let webhook: WebReceiver
/** Stands for the application's mail server, which each of its containers calls at its start. */
let outside: WebReceiver
let disk: SmallDisk
let repository: string

before(async () => {
  lab = await Lab.up('shoalbackuptests', 1, { idleHosts: 2, images: false })
  disk = await SmallDisk.mount(lab, 2, 600)
  await Promise.all([lab.start(2), lab.start(3)])
  await Promise.all([lab.importBusybox([1, 2, 3]), lab.form(2, 1)])
  ;[webhook, outside] = [new WebReceiver(await listener(lab)), new WebReceiver(await listener(lab))]
  repository = join(lab.folder, 'repository')
  app = new LabProject(lab, 'app')
  app.save(`\uFEFFRESTIC_REPOSITORY=${repository}\r\nRESTIC_PASSWORD=right`, '../backups.env')
  app.save('FROM busybox\nRUN touch /built\n', 'Dockerfile')
  const db = {
    build: '.',
    init: true,
    command: `sh -c 'echo start >>/d/starts; timeout 3 wget -qO- http://${outside.place}/; exec sleep 9999'`,
    volumes: ['data:/d'],
    healthcheck: { test: 'true', interval: '1s', start_period: '1s' },
    deploy: {
      labels: { 'shoal.backup.check': 'test ! -e /d/corrupt' },
      placement: { constraints: ['node.role==worker'] },
    },
  }
  const cache = { ...SLEEPER, volumes: ['cache:/c'], deploy: { labels: { 'shoal.volume.backup': '' } } }
  app.save({
    services: { db, cache, logs: { ...SLEEPER, volumes: [`${lab.folder}/logs:/logs`] } },
    volumes: { data: {}, cache: {} },
  })
  await app.run('up')
  await app.run(`alert add hook http://${webhook.place}/hook`)
})
after(async () => dispose(webhook, outside, lab))

const inDb = (script: string): Promise<string> => app.run(`exec app_db.1 sh -c '${script}'`)
const snapshots = (): readonly string[] => readdirSync(join(repository, 'snapshots'))
const firing = (): readonly string[] =>
  webhook.received
    .flatMap(({ body }) => (JSON.parse(body) as Payload).data.alerts)
    .filter(({ status }) => status === 'firing')
    .map(({ kind }) => kind)

test('status notes unprotected data until backups are on, and what they leave out is named', async () => {
  assert.match(await app.run('status'), /Note: No backup covers the volumes of app\. [^]*No troubles/)
  const said = await app.run('backup enable ../backups.env')
  assert.match(said, /\(1 volume, [^]*\nLeft out: host path .*logs of app_logs/)
  assert.match(said, /\nLeft out: volume app_cache \(shoal.volume.backup is empty\)/)
})

test('a scheduled test and a trial restore touch neither data, backups, channels nor the outside', async () => {
  const time = new Date(Date.now() + 10_000)
  await app.run(
    `backup enable --test-schedule '${time.getUTCSeconds()} ${time.getUTCMinutes()} * * * *' ../backups.env`,
  )
  const stored = snapshots()
  await eventually(
    'the test passes',
    WAIT_MS,
    async () => /passed[^]*Not tested: app_logs/.test(await app.run('backup status')) || undefined,
    1_000,
  )
  await lab.ok(3, 'swarm', 'init', '--advertise-addr', '10.99.0.3')
  const spare = new LabProject(lab, 'spare')
  spare.host = 3
  assert.match(
    await spare.run('backup restore --trial ../backups.env'),
    /node\.role==worker of app_db is dropped[^]*not in the backup: image busybox[^]*Restored app/,
  )
  assert.match(await spare.run('backup restore --trial ../backups.env'), /app, .* keeps its present data/)
  assert.equal(await spare.run('exec app_db.1 cat /d/starts'), 'start\nstart')
  assert.match(await spare.run('backup status'), /Backups are off/)
  await spare.run('alert test hook', 1)
  assert.deepEqual(
    [await inDb('cat /d/starts'), snapshots(), webhook.received.length, outside.received.length],
    ['start', stored, 0, 1],
  )
  for (const host of [1, 2])
    for (const kind of ['volume', 'network']) assert.doesNotMatch(await lab.ok(host, kind, 'ls'), /shoal-test/)
})

/** Each fault must fail the test, and send one alert. */
function faultTest(name: string, expected: RegExp, inflict: () => Promise<() => Promise<unknown>>): void {
  test(`${name} fails the test, and sends one alert`, async t => {
    const earlier = firing().length
    const repair = await inflict()
    try {
      const said = await app.run('backup test', 1)
      t.diagnostic(said)
      assert.match(said, expected)
      await eventually('an alert', WAIT_MS, async () => firing()[earlier])
    } finally {
      await repair()
    }
    await app.run('backup create')
    await app.run('backup test')
    assert.deepEqual(firing().slice(earlier), ['backup-test-failed'])
  })
}

faultTest('a failing check command', /app: failed: service app_db/, async () => {
  await inDb('touch /d/corrupt')
  await app.run('backup create')
  return () => inDb('rm /d/corrupt')
})

faultTest('an emptied volume', /volume app_data has shrunk/, async () => {
  await inDb('rm /d/*')
  await app.run('backup create')
  return () => inDb('echo start >/d/starts')
})

faultTest('a missing image', /the pushed image of app_db is missing/, async () => {
  // The blobs vanish from the backup's snapshot, but not from the cluster.
  const script = `cd "$(mktemp -d -p "$1/..")"; export RESTIC_REPOSITORY=$1 RESTIC_PASSWORD=right
    restic -q restore latest --tag whole --target .; rm cluster/images/*; restic -q backup --tag "$2" cluster`
  const listed = await bash('RESTIC_PASSWORD=right restic -r "$1" snapshots --json --tag whole', repository)
  await bash(script, repository, (JSON.parse(listed) as { tags: string[] }[]).at(-1)?.tags.join() ?? '')
  return async () => {}
})

faultTest('a damaged pack', /is damaged/, async () => {
  await inDb('head -c 9000000 /dev/urandom >/d/table')
  await app.run('backup create')
  const pack = await bash('ls -S "$1"/data/*/* | head -1', repository).then(text => text.trim())
  const whole = readFileSync(pack)
  writeFileSync(pack, Buffer.from(whole).fill(0, 4_000_000, 4_000_100))
  await inDb('touch /d/newer')
  assert.match(await app.run('backup restore --stack app --yes', 1), /is damaged.*nothing was replaced/)
  await inDb('rm /d/newer')
  return async () => writeFileSync(pack, whole)
})

test('a wrong passphrase or key, an unreachable repository and a full disk replace nothing', async () => {
  const settings = readFileSync(join(app.folder, '../backups.env'), 'utf8')
  const unreachable = 's3:http://10.99.0.254:9/backups\nAWS_ACCESS_KEY_ID=a\nAWS_SECRET_ACCESS_KEY=b'
  await inDb('touch /d/newer')
  for (const [from, to, expected] of [
    ['=right', '=wrong', /wrong passphrase/],
    ['KEY=', 'KEY=0', /lack the SHOAL_STATE_KEY/],
    [repository, unreachable, /no connection to repository/],
  ] as const) {
    app.save(settings.replace(from, to), '../other.env')
    assert.match(await app.run('backup restore --stack app --yes ../other.env', 1), expected)
  }
  assert.match(await app.run('backup restore ../backups.env', 1), /this cluster has services/)
  // Leftovers of the tests above would make room when the node deletes them.
  await eventually(
    'no copy is left',
    WAIT_MS,
    async () => !/shoal-test/.test(await lab.ok(2, 'volume', 'ls')) || undefined,
  )
  await disk.fillTo(99)
  assert.match(
    await app.run('backup restore --stack app --yes', 1).finally(() => disk.relieve()),
    /make room.*nothing was replaced/,
  )
  await inDb('rm /d/newer')
})

test('retention removes old scheduled backups with their volumes, and no others', async () => {
  const list = async (): Promise<readonly string[]> =>
    (await app.run("backup ls --format '{{.ID}} {{.Reason}}'")).split('\n')
  await app.run("backup enable --schedule '@every 5s' --keep last=1 ../backups.env")
  const others = (await list()).filter(line => !line.endsWith('scheduled'))
  const first = await eventually('a scheduled backup', WAIT_MS, async () =>
    (await list()).find(line => line.endsWith('scheduled')),
  )
  await eventually('it is removed', WAIT_MS, async () => !(await list()).includes(first) || undefined)
  await app.run('backup enable --schedule @yearly ../backups.env')
  const left = await list()
  assert.deepEqual([others.filter(line => !left.includes(line)), left.length], [[], others.length + 2])
  assert(snapshots().length <= 2 * left.length)
  assert.match(await app.run('backup disable'), /are off/)
})
