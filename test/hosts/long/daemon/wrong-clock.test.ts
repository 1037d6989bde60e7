/** Hosts whose clock is months ahead or behind for one boot, or for a while, and then right again. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { TroublesJson } from '../../../../src/api/engine/trouble-json.ts'
import { LabClocks } from '../../../support/lab-clocks.ts'
import { LabProject, SLEEPER } from '../../../support/lab-project.ts'
import { Lab } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'

const WRONG_DAYS = [120, -30]
const SOON_MS = 120_000
const QUICK = { update_config: { monitor: '100ms' }, restart_policy: { delay: '100ms' } }

test('a wrong clock is named, costs no data, and heals', { concurrency: true }, async t => {
  await Promise.all([t.test('on a single server', singleServer), t.test('on the leader of three', leaderOfThree)])
})

async function singleServer(): Promise<void> {
  await using lab = await Lab.up('shoalclockone', 1)
  await lab.form(1, 1)
  const [clocks, project] = [new LabClocks(lab), new LabProject(lab, 'app')]
  const labels = {
    'shoal.volume.backup': 'repository',
    'shoal.volume.backup.schedule': '@daily',
    'shoal.volume.backup.keep': 'within=7d',
  }
  const db = { ...SLEEPER, environment: ['VERSION'], volumes: ['data:/data'], deploy: { ...QUICK, labels } }
  project.save({ services: { db }, volumes: { data: {} } })
  project.save(`RESTIC_REPOSITORY=${lab.folder}/repository\nRESTIC_PASSWORD=x\n`, '../backups.env')
  await project.run('secret create repository ../backups.env')
  await deploy(project, 'first')
  await save(project, 'first')
  await project.run('volume restore --yes app_data')
  const backups = async (): Promise<readonly string[]> =>
    (await project.run("volume backups --format '{{.ID}}' app_data")).split('\n')
  const [first = ''] = await backups()
  const volumes = await project.run('volume ls -q')
  assert.match(volumes, /app_data\.epoch-/)

  for (const days of WRONG_DAYS) {
    await clocks.boot(1, days)
    await assertWorks(lab, project, `off by ${days}`)
    await awaitClockTrouble(lab, 1, `has jumped ${days > 0 ? 'ahead' : 'back'}: by ${Math.abs(days)} days`)
    await save(project, `off by ${days}`)
    assert.ok((await backups()).includes(first))

    await clocks.boot(1, 0)
    await assertWorks(lab, project, `right after ${days}`)
    await save(project, `right after ${days}`)
    assert.ok((await backups()).includes(first))
    assert.equal(await project.run('volume ls -q'), volumes)
    await awaitCalm(lab, 1)
  }
  await project.run('volume restore --yes app_data')
  assert.equal(await inDatabase(project, 'cat /data/row'), `right after ${WRONG_DAYS.at(-1)}`)
}

async function leaderOfThree(): Promise<void> {
  await using lab = await Lab.up('shoalclockthree', 3)
  const [clocks, project] = [new LabClocks(lab), new LabProject(lab, 'app')]
  await Promise.all([1, 2, 3].map(async host => clocks.boot(host, 0)))
  await lab.form(3, 3)
  project.save({ services: { db: { ...SLEEPER, environment: ['VERSION'], deploy: QUICK } } })
  await deploy(project, 'first')
  const leader = async (): Promise<number> => Number((await troublesOf(lab, project.host)).Cluster?.Leader.slice(1))

  for (const days of WRONG_DAYS) {
    const [host, amount] = [await leader(), `by ${Math.abs(days)} days`]
    project.host = host
    clocks.set(host, days)
    await awaitClockTrouble(lab, host, `h${host} is ${days > 0 ? 'ahead' : 'behind'}: ${amount}`)
    await assertWorks(lab, project, `set to ${days}`)
    clocks.set(host, 0)
    await awaitCalm(lab, host)
    await assertWorks(lab, project, `set back from ${days}`)

    const booted = await leader()
    project.host = (booted % 3) + 1
    await clocks.boot(booted, days)
    await awaitClockTrouble(lab, booted, `has jumped ${days > 0 ? 'ahead' : 'back'}: ${amount}`)
    await eventually('the others notice', SOON_MS, async () => {
      const { Cluster } = await troublesOf(lab, project.host)
      return Cluster?.ReadyNodes === 2 || undefined
    })
    await assertWorks(lab, project, `off by ${days}`)
    await clocks.boot(booted, 0)
    await awaitCalm(lab, booted)
  }
}

/** The service runs, comes back after a crash, and can be updated. */
async function assertWorks(lab: Lab, project: LabProject, version: string): Promise<void> {
  await inDatabase(project, 'touch /crashed')
  // The status says nothing, since the command may end with its container.
  await lab.shoal(project.host, 'exec', 'app_db.1', 'killall', '-9', 'sleep')
  await inDatabase(project, 'test ! -e /crashed')
  await deploy(project, version)
  assert.equal(await inDatabase(project, "sh -c 'echo $VERSION'"), version)
}

async function deploy(project: LabProject, version: string): Promise<void> {
  await project.run('up --yes', 0, { VERSION: version })
}

/** Writes a row, and backs it up, unless a scheduled backup is under way. */
async function save(project: LabProject, row: string): Promise<void> {
  await inDatabase(project, `sh -c 'echo ${row} >/data/row'`)
  await eventually('a backup', SOON_MS, async () => project.run('volume backup app_data'))
}

async function inDatabase(project: LabProject, command: string): Promise<string> {
  return eventually(command, SOON_MS, async () => project.run(`exec app_db.1 ${command}`))
}

async function troublesOf(lab: Lab, host: number): Promise<TroublesJson> {
  return JSON.parse((await lab.shoal(host, 'status', '--format', 'json')).stdout) as TroublesJson
}

async function awaitClockTrouble(lab: Lab, host: number, title: string): Promise<void> {
  await eventually(`h${host} says "${title}"`, SOON_MS, async () => {
    const { Troubles, Pending = [] } = await troublesOf(lab, host)
    const titles = [...Troubles, ...Pending].filter(({ Kind }) => Kind === 'clock-wrong').map(({ Title }) => Title)
    assert.ok(titles.length === 1 && titles[0]?.endsWith(title), titles.join())
    return true
  })
}

async function awaitCalm(lab: Lab, host: number): Promise<void> {
  await eventually(`h${host} has no troubles`, SOON_MS, async () => {
    const { Troubles, Pending = [], Cluster } = await troublesOf(lab, host)
    assert.deepEqual([...Troubles, ...Pending], [])
    return (
      (Cluster?.ReadyNodes === Cluster?.Nodes && Cluster?.ReachableManagers === Cluster?.Managers && Cluster) ||
      undefined
    )
  })
}
