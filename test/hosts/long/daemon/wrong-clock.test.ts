/** Hosts whose clock is months ahead or behind for one boot, or for a while, and then right again. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { TroublesJson } from '../../../../src/api/engine/trouble-json.ts'
import { LabClocks } from '../../../support/lab-clocks.ts'
import { LabProject, SLEEPER } from '../../../support/lab-project.ts'
import { Lab } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'

const WRONG_DAYS = [120, -30]
const THREE = [1, 2, 3]
const SOON_MS = 120_000
const QUICK = { update_config: { monitor: '100ms' }, restart_policy: { delay: '100ms' } }

test('a wrong clock is named, costs no data, and heals', { concurrency: true }, async t => {
  await Promise.all([t.test('on a single server', singleServer), t.test('on the leader of three', leaderOfThree)])
})

async function singleServer(): Promise<void> {
  await using lab = await Lab.up('shoalclockone', 1)
  await lab.form(1, 1)
  using clocks = new LabClocks(lab)
  const project = new LabProject(lab, 'app')
  const assertKept = await deployWithData(lab, project, [1])
  const backupIds = async (): Promise<readonly string[]> =>
    (await project.run("volume backups --format '{{.ID}}' app_data1")).split('\n')

  for (const days of WRONG_DAYS) {
    await clocks.boot(1, days)
    await assertWorks(lab, project, [1], `off by ${days}`)
    await awaitClockTrouble(lab, 1, `has jumped ${days > 0 ? 'ahead' : 'back'}: by ${Math.abs(days)} days`)
    await save(lab, project, 1, `off by ${days}`)
    await assertKept()
    const saved = await backupIds()

    await clocks.boot(1, 0)
    await assertWorks(lab, project, [1], `right after ${days}`)
    await save(lab, project, 1, `right after ${days}`)
    await assertKept()
    const left = await backupIds()
    assert.deepEqual(
      saved.filter(id => !left.includes(id)),
      [],
    )
    await awaitCalm(lab, 1)
  }
  await project.run('volume restore --yes app_data1')
  await inService(lab, [1], 'db1', `grep -x 'right after ${WRONG_DAYS.at(-1)}' /data/row`)
}

async function leaderOfThree(): Promise<void> {
  await using lab = await Lab.up('shoalclockthree', 3)
  using clocks = new LabClocks(lab)
  const project = new LabProject(lab, 'app')
  await Promise.all(THREE.map(async host => clocks.boot(host, 0)))
  await lab.form(3, 3)
  const assertKept = await deployWithData(lab, project, THREE)
  const leader = async (): Promise<number> => Number((await troublesOf(lab, project.host)).Cluster?.Leader.slice(1))

  for (const days of WRONG_DAYS) {
    const [host, amount] = [await leader(), `by ${Math.abs(days)} days`]
    project.host = host
    clocks.set(host, days)
    await awaitClockTrouble(lab, host, `h${host} is ${days > 0 ? 'ahead' : 'behind'}: ${amount}`)
    await assertWorks(lab, project, THREE, `set to ${days}`)
    await save(lab, project, host, `set to ${days}`)
    clocks.set(host, 0)
    await awaitCalm(lab, host)
    await assertWorks(lab, project, THREE, `set back from ${days}`)

    const booted = await leader()
    project.host = (booted % 3) + 1
    await clocks.boot(booted, days)
    await awaitClockTrouble(lab, booted, `has jumped ${days > 0 ? 'ahead' : 'back'}: ${amount}`)
    await eventually('the others notice', SOON_MS, async () => {
      const { Cluster } = await troublesOf(lab, project.host)
      return Cluster?.ReadyNodes === 2 || undefined
    })
    await assertWorks(
      lab,
      project,
      THREE.filter(each => each !== booted),
      `off by ${days}`,
    )
    await clocks.boot(booted, 0)
    await awaitCalm(lab, booted)
    await save(lab, project, booted, `right after ${days}`)
    await assertKept()
  }
}

/**
 * Deploys `web`, and on each host a service whose volume has a backup and set-aside data.
 * @returns a check that none of that is gone
 */
async function deployWithData(lab: Lab, project: LabProject, hosts: readonly number[]): Promise<() => Promise<void>> {
  const labels = {
    'shoal.volume.backup': 'repository',
    'shoal.volume.backup.schedule': '@daily',
    'shoal.volume.backup.keep': 'within=7d',
  }
  const database = (host: number): object => ({
    ...SLEEPER,
    volumes: [`data${host}:/data`],
    deploy: { ...QUICK, labels, placement: { constraints: [`node.hostname==h${host}`] } },
  })
  const web = { ...SLEEPER, environment: ['VERSION'], deploy: QUICK }
  project.save({
    services: { web, ...Object.fromEntries(hosts.map(host => [`db${host}`, database(host)])) },
    volumes: Object.fromEntries(hosts.map(host => [`data${host}`, {}])),
  })
  project.save(`RESTIC_REPOSITORY=${lab.folder}/repository\nRESTIC_PASSWORD=x\n`, '../backups.env')
  await project.run('secret create repository ../backups.env')
  await project.run('up', 0, { VERSION: 'first' })
  for (const host of hosts) {
    await save(lab, project, host, 'first')
    await project.run(`volume restore --yes app_data${host}`)
  }
  const kept = async (host: number): Promise<readonly string[]> => {
    const backups = await project.run(`volume backups --format '{{.ID}}' app_data${host}`)
    return [backups, await lab.ok(host, 'volume', 'ls', '-q')].flatMap(text => text.split('\n'))
  }
  const before = (await Promise.all(hosts.map(kept))).flat()
  assert.equal(before.filter(name => name.includes('.epoch-')).length, hosts.length)
  return async () => {
    const now = (await Promise.all(hosts.map(kept))).flat()
    assert.deepEqual(
      before.filter(name => !now.includes(name)),
      [],
    )
  }
}

/** The service `web` runs on one of these hosts, comes back after a crash, and can be updated. */
async function assertWorks(lab: Lab, project: LabProject, hosts: readonly number[], version: string): Promise<void> {
  await inService(lab, hosts, 'web', 'touch /crashed; (sleep 1; killall -9 sleep) >/dev/null 2>&1 &')
  await inService(lab, hosts, 'web', 'test ! -e /crashed')
  await project.run('up --yes web', 0, { VERSION: version })
  await inService(lab, hosts, 'web', `test "$VERSION" = '${version}'`)
}

/** Writes a row, and backs it up as soon as no scheduled backup is under way. */
async function save(lab: Lab, project: LabProject, host: number, row: string): Promise<void> {
  await inService(lab, [host], `db${host}`, `echo ${row} >/data/row`)
  await eventually('a backup', SOON_MS, async () => project.run(`volume backup app_data${host}`))
}

/** Repeats a script until it succeeds. It asks the task's own host, since a wrong clock refuses new connections. */
async function inService(lab: Lab, hosts: readonly number[], service: string, script: string): Promise<void> {
  await eventually(script, SOON_MS, async () => {
    for (const host of hosts) {
      const [id] = (await lab.ok(host, 'ps', '-q', '-f', `name=app_${service}`)).match(/\w+/) ?? []
      if (id !== undefined) return lab.ok(host, 'exec', id, 'sh', '-c', script)
    }
    return undefined
  })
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
