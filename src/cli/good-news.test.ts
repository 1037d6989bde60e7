/** Messages of success, against a daemon whose scripted answers show that the claim does not hold. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { createServer } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'node:test'
import { runLine } from '../../test/support/command-line.ts'
import { ProjectFolder } from '../../test/support/project-folder.ts'
import { AWAITING_RESTART } from '../api/swarm/status-messages.ts'
import { FakeClock } from '../platform/clock/fake-clock.ts'

/** Lets a command's timeouts pass at once. */
class SleeplessClock extends FakeClock {
  override async sleep(delayMs: number): Promise<void> {
    await this.advance(delayMs)
  }
}

type Answers = Readonly<Record<string, unknown>>

/** @param answers by "METHOD PATH"; any other request fails */
async function runAgainst(line: string, answers: Answers): ReturnType<typeof runLine> {
  const folder = mkdtempSync(join(tmpdir(), 'shoal-news-'))
  const socketPath = join(folder, 'api.sock')
  const server = createServer(({ method, url = '' }, response) => {
    const answer = answers[`${method} ${url.replace(/^\/v[\d.]+|\?.*/g, '')}`]
    response.writeHead(answer === undefined ? 500 : 200, { 'content-type': 'application/json', connection: 'close' })
    response.end(JSON.stringify(answer ?? { message: 'it has failed' }))
  })
  await once(server.listen(socketPath), 'listening')
  try {
    const environment = { SHOAL_BACKUP_PASSPHRASE: 'correct horse', SHOAL_HOST: `unix://${socketPath}` }
    const words = line.replace('FOLDER', folder).split(' ')
    return await runLine(words, { socketPath, environment, clock: new SleeplessClock() })
  } finally {
    server.close()
    rmSync(folder, { recursive: true })
  }
}

const stdoutOf = async (line: string, answers: Answers): Promise<string> => (await runAgainst(line, answers)).stdout

const SWARM = { 'GET /swarm': { Spec: { EncryptionConfig: { AutoLockManagers: true } } } }
const UPDATED = { ...SWARM, 'POST /swarm/update': {} }

test('status does not say "No troubles" while one is pending, a leader is new or a node is missing', async () => {
  const Cluster = {
    Nodes: 3,
    ReadyNodes: 3,
    Managers: 3,
    ReachableManagers: 3,
    Services: 1,
    RunningTasks: 1,
    Leader: 'h1',
  }
  const status = (changes: object): Promise<string> =>
    stdoutOf('status', { 'GET /shoal/troubles': { Role: 'manager', Cluster, Troubles: [], Omitted: 0, ...changes } })
  assert.match(await status({}), /No troubles\./)
  const Pending = [{ Title: 'Service web is down', Since: new Date().toISOString() }]
  assert.match(await status({ Pending }), /running task\n\npending: Service web is down[^\n]*\n$/)
  for (const changes of [
    { Incomplete: true },
    { Cluster: undefined, Stacks: ['shop'], Pending },
    { Cluster: { ...Cluster, ReadyNodes: 2 } },
    { Cluster: { ...Cluster, ReachableManagers: 2 } },
    { Cluster: { ...Cluster, Note: `${AWAITING_RESTART} on h2.` } },
  ])
    assert.match(await status(changes), /^(?![^]*No troubles)[^]+/)
})

test('the doctor does not say "Nothing is wrong" with a finding, or without an examined node', async () => {
  const doctor = (changes: object): Promise<string> =>
    stdoutOf('network doctor web', {
      'GET /shoal/network/doctor': { Findings: [], Notes: [], Nodes: 1, Networks: 1, ...changes },
    })
  assert.equal(await doctor({}), 'Nothing is wrong with 1 node and 1 network.\n')
  assert.match(await doctor({ Nodes: 0 }), /^Nothing was checked[^\n]*\n$/)
  assert.match(await doctor({ Findings: [{ Nodes: ['h2'], Network: '', Problem: 'it is down' }] }), /^1 problem found/)
})

test('swarm update does not say "Swarm updated" if a node is too old to close its ports', async () => {
  const close = (EngineVersion: string): Promise<string> =>
    stdoutOf('swarm update --closed-ports true', {
      ...UPDATED,
      'GET /nodes': [{ Description: { Hostname: 'h2', Engine: { EngineVersion } } }],
    })
  assert.equal(await close('0.3.0+1a2b3c4d'), 'Swarm updated.\n')
  assert.match(await close('0.2.0'), /^The settings are stored, but the ports stay open on h2: [^\n]*\n$/)
})

test('a node is not called promoted before it has joined the managers', async () => {
  const promote = (Role: string, node: object): Promise<string> =>
    stdoutOf('node promote h2', {
      'GET /nodes/h2': { ID: 'id', Spec: { Role } },
      'POST /nodes/id/update': {},
      'GET /nodes/id': node,
    })
  assert.match(await promote('worker', { ManagerStatus: { Reachability: 'reachable' } }), /^Node h2 promoted/)
  for (const role of ['worker', 'manager'])
    for (const State of ['ready', 'down'])
      assert.match(await promote(role, { Status: { State } }), /^Node h2 is to become a manager, but has not joined/)
})

test('a volume is neither "Restored" nor "on" a node that has not put its data in place', async () => {
  const volume = { ID: 'id', Name: 'data', Node: 'h2', Epoch: 2, State: 'here' }
  const plan = { JobID: 'job', Node: 'h2', Volumes: ['data'], Backup: { ID: 'ebb0da64', Time: '2026-01-01T00:00:00Z' } }
  const say = async (changes: object): Promise<string> => {
    const answers = {
      'POST /shoal/volumes/data/restore': plan,
      'GET /shoal/backups': [{ DataJobID: 'job' }],
      'POST /shoal/volumes/data/move': { Volumes: [{ ...volume, Epoch: 1, Move: { ID: 'move' } }] },
      'GET /shoal/volumes': { Volumes: [{ ...volume, ...changes }] },
    }
    return (await stdoutOf('volume restore -y data', answers)) + (await stdoutOf('volume move data', answers))
  }
  assert.match(await say({}), /^Restored data on node h2 .*\ndata is on node h2\n$/)
  for (const changes of [{ Installing: true }, { State: 'away' }])
    assert.match(await say(changes), /^Restoring data on node h2 .*\ndata waits for node h2\n$/)
})

test('a failover waits until the node has put the copy in place', async () => {
  const volume = { ID: 'id', Name: 'data', Node: 'h2', Epoch: 2, State: 'here' }
  const answers = {
    'POST /shoal/volumes/data/move': { Volumes: [{ ...volume, Installing: true }] },
    'GET /shoal/volumes': { Volumes: [volume] },
  }
  assert.equal(await stdoutOf('volume move --from-copy data', answers), 'data is on node h2\n')
  assert.equal(await stdoutOf('volume move --from-copy --detach data', answers), 'data waits for node h2\n')
})

test('volume use follows its volume to a new record, and fails if it is gone', async () => {
  const volume = { ID: 'new', Name: 'data', Node: 'h2', NodeID: 'n2', Epoch: 2, State: 'here' }
  const use = (Volumes: readonly object[]): ReturnType<typeof runLine> =>
    runAgainst('volume use data --node h2 --source data.removed', {
      'POST /shoal/volumes/data/use': { Volumes: [{ ...volume, ID: 'old', Source: 'data.removed' }] },
      'GET /shoal/volumes': { Volumes },
    })
  assert.equal((await use([volume])).stdout, 'data is on node h2\n')
  assert.match((await use([])).stderr, /volume data was removed meanwhile/)
})

test('a pushed image is stored only on the managers that have it', async () => {
  const Managers = [
    { Hostname: 'h1', Stored: true, Ready: true },
    { Hostname: 'h2', Stored: true, Ready: false },
    { Hostname: 'h3', Stored: false, Ready: true },
  ]
  const images = [{ Digest: 'sha256:0', Size: 1, PushedAt: '2023-01-01T00:00:00Z', Managers }]
  assert.equal(
    await stdoutOf('machine images --format {{.StoredOn}}', { 'GET /swarm/images': images }),
    'h1, h2 (down)\n',
  )
})

test('swarm backup does not say "Saved" for a download that is no backup', async () => {
  assert.equal(await stdoutOf('swarm backup FOLDER/file', { 'POST /shoal/swarm/backup': 'cut short' }), '')
})

test('swarm recover finds "nothing to recover" only if most managers answer', async () => {
  const recover = (answering: number): Promise<string> => {
    const managers = [1, 2, 3].map(raftId => ({
      member: { raftId },
      hostname: `h${raftId}`,
      logEnd: raftId > answering ? undefined : { raftId, lastTerm: 1, lastIndex: 1, changedAtMs: 0 },
    }))
    return stdoutOf('swarm recover', { 'GET /shoal/swarm/managers': { selfId: 1, managers } })
  }
  assert.match(await recover(2), /nothing to recover/)
  assert.match(await recover(1), /^(?![^]*nothing to recover)[^]*2 are needed/)
})

test('backups are not called on if the cluster refuses their settings', async () => {
  using folder = new ProjectFolder({
    'backups.env': `RESTIC_REPOSITORY=/backups\nRESTIC_PASSWORD=secret\nSHOAL_STATE_KEY=${'0'.repeat(64)}\n`,
  })
  const line = `backup enable ${folder.path}/backups.env`
  assert.match(await stdoutOf(line, { 'PUT /shoal/cluster-backups': { Lines: [] } }), /are on/)
  assert.equal(await stdoutOf(line, {}), '')
})

test('a command reports no success if its last request fails', async () => {
  const node = { 'GET /nodes/h2': { ID: 'id', Spec: { Role: 'manager' } } }
  const plugin = { 'GET /plugins/privileges': [], 'POST /plugins/pull': {} }
  const self = { 'GET /info': {}, 'GET /nodes/id': {} }
  for (const [line, earlier, last, message] of [
    ['swarm init', { ...SWARM, ...self }, 'POST /swarm/init', 'Swarm initialized'],
    ['swarm update --task-history-limit 3', SWARM, 'POST /swarm/update', 'Swarm updated'],
    ['swarm join-token --rotate worker', SWARM, 'POST /swarm/update', 'Successfully rotated'],
    ['swarm unlock-key --rotate', SWARM, 'POST /swarm/update', 'Successfully rotated'],
    ['swarm announce --advertise-addr 192.0.2.11', {}, 'POST /shoal/swarm/announce', 'now advertises'],
    ['swarm leave', {}, 'POST /swarm/leave', 'Node left the swarm'],
    ['node demote h2', node, 'POST /nodes/id/update', 'demoted in the swarm'],
    ['node rm h2', {}, 'DELETE /nodes/h2', 'h2'],
    ['plugin install sshfs', plugin, 'POST /plugins/sshfs/enable', 'Installed plugin'],
    ['dashboard invite --revoke-all', {}, 'DELETE /shoal/dashboard/invitations', 'All invitations are revoked'],
    ['sso rm', {}, 'DELETE /shoal/sso', 'its sessions have ended'],
    ['backup disable', {}, 'DELETE /shoal/cluster-backups', 'are off'],
  ] as const) {
    assert.match(await stdoutOf(line, { ...earlier, [last]: 'id' }), new RegExp(message), line)
    assert.doesNotMatch(await stdoutOf(line, earlier), new RegExp(message), line)
  }
})
