import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, describe, test } from 'node:test'
import { requestFullShutdown } from '../../../../src/daemon/shutdown-scope.ts'
import { CsiLab, WAIT_MS } from '../../../support/csi-lab.ts'
import { Lab } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'

/** The tests build on each other. Hosts 1 to 3 are managers, 4 and 5 workers; the label `db` says where db may run. */
describe('a single-node cluster volume under faults', () => {
  let lab: Lab
  let csi: CsiLab
  before(async () => {
    lab = await Lab.up('csifault', 5)
    csi = new CsiLab(lab)
    for (const host of [1, 2, 3, 4, 5]) await csi.install(host, 'folders')
    await lab.form(5, 3)
    await csi.ok('swarm update --dispatcher-heartbeat 2s')
  })
  after(() => lab[Symbol.asyncDispose]())

  const allow = (host: number): Promise<string> => csi.ok(`node update --label-add db=yes h${host}`)
  async function killLeader(): Promise<number> {
    const nodes = await csi.ok('node ls --format', '{{.Hostname}} {{.ManagerStatus}}')
    const leader = Number(/h(\d) Leader/.exec(nodes)?.[1])
    await lab.lab('kill', String(leader))
    csi.manager = leader === 2 ? 3 : 2
    await csi.shows('node ls', '{{.Hostname}} {{.ManagerStatus}}', new RegExp(`h[^${leader}] Leader`))
    return leader
  }
  async function keepsWriting(): Promise<void> {
    const size = (): number => readFileSync(csi.path('data', 'data/log')).length
    const before = size()
    await eventually('more lines', WAIT_MS, async () => size() > before + 300 || undefined)
  }

  test('the data follows a drain, although the leader is killed and the daemon of the old node restarts', async () => {
    await allow(4)
    await csi.ok('volume create --driver folders --type mount --scope single --sharing none data')
    await csi.service('db', '--constraint node.labels.db==yes --mount type=cluster,src=data,dst=/data')
    await csi.writersAre('data', ['h4'])
    await lab.lab('kill', '4')
    await lab.start(4)
    await csi.shows('node ls', '{{.Hostname}} {{.Status}}', /h4 Ready/)
    await keepsWriting()
    await allow(5)
    let killed: number
    {
      using _ = csi.fail('ControllerUnpublishVolume', 'the disk is busy')
      await csi.ok('node update --availability drain h4')
      await csi.tasksAre('db', /^Pending .*volume data is still published on node h4: .*the disk is busy/)
      killed = await killLeader()
    }
    await csi.tasksAre('db', /^h5 Running$/)
    await csi.writersAre('data', ['h4', 'h5'])
    const container = await lab.ok(5, 'ps', '-q')
    assert.match(await lab.ok(5, 'exec', container, 'head', '-1', '/data/log'), /^h4-/)
    const calls = csi.calls(' vol-data').map(line => line.replace(' vol-data', '').replace(/^h[123] /, ''))
    assert.deepEqual(
      [...new Set(calls)],
      [
        'ControllerPublishVolume csi-h4',
        'h4 NodeStageVolume',
        'h4 NodePublishVolume',
        'h4 NodeUnpublishVolume',
        'h4 NodeUnstageVolume',
        'ControllerUnpublishVolume csi-h4',
        'ControllerPublishVolume csi-h5',
        'h5 NodeStageVolume',
        'h5 NodePublishVolume',
      ],
    )
    await lab.start(killed)
  })

  test('a node that is cut off keeps the volume, also under a new leader, until it returns and unmounts', async () => {
    await csi.ok('node update --availability active h4')
    await lab.lab('cut', '5')
    const waiting = /^Pending .*volume data is still published on node h5, which is down: .*docker node rm h5/
    await csi.tasksAre('db', waiting)
    await csi.shows('node ls', '{{.ManagerStatus}}', /^(?![^]*Unreachable)/)
    const killed = await killLeader()
    await csi.tasksAre('db', waiting)
    await keepsWriting()
    assert.deepEqual(csi.calls('ControllerUnpublishVolume vol-data csi-h5'), [])
    await csi.ok('node update --availability pause h5')
    await lab.lab('mend', '5')
    await csi.tasksAre('db', /^h4 Running$/)
    await csi.writersAre('data', ['h4', 'h5', 'h4'])
    await lab.start(killed)
  })

  test('after a power failure the volume is mounted again on its node', async () => {
    await lab.lab('reboot', '4')
    await lab.start(4)
    await csi.writersAre('data', ['h4', 'h5', 'h4', 'h4'])
  })

  test('a dead node gives the volume up when it is removed from the cluster', async () => {
    await csi.ok('node update --availability active h5')
    await lab.lab('reboot', '4')
    await csi.tasksAre('db', /^Pending .*node h4, which is down/)
    await csi.ok('node rm h4')
    await csi.writersAre('data', ['h4', 'h5', 'h4', 'h4', 'h5'])
  })

  test('a machine that shuts down in order gives the volume up by itself', async () => {
    await allow(1)
    requestFullShutdown(join(lab.folder, 'h5/exec'))
    await lab.lab('stop', '5')
    await csi.writersAre('data', ['h4', 'h5', 'h4', 'h4', 'h5', 'h1'])
  })

  test('removal deletes the volume once its service is gone, and the plugin never had to refuse a call', async () => {
    await csi.refused('volume rm data', /volume data is still in use by db/)
    await csi.ok('service rm db')
    await csi.ok('volume rm data')
    await csi.isDeleted('data')
    assert.equal((await lab.lab('exec', '1', 'grep', 'vol-data', '/proc/self/mountinfo')).stdout, '')
    assert.deepEqual(csi.calls('REFUSED'), [])
  })
})
