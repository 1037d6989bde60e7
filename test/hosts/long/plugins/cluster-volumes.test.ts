import assert from 'node:assert/strict'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, describe, test } from 'node:test'
import { CsiLab, WRITER } from '../../../support/csi-lab.ts'
import { Lab } from '../../../support/lab.ts'

const CREATE = 'volume create --driver folders --type mount'
const IDLE = ['sh', '-c', 'trap exit TERM; while :; do sleep 0.2; done']
const STACK = `
services:
  db:
    image: busybox
    hostname: "{{.Node.Hostname}}-{{.Task.ID}}"
    command: ${JSON.stringify(WRITER).replaceAll('$', '$$$$')}
    deploy: { placement: { constraints: [node.hostname==h2] } }
    volumes: [{ type: cluster, source: data, target: /data }]
volumes:
  data:
    driver: folders
    x-cluster-spec:
      group: shop
      availability: active
      access_mode: { scope: single, sharing: onewriter, mount_volume: { fs_type: ext4, mount_flags: [noatime] } }
      accessibility_requirements: { requisite: [{ segments: { zone: b } }], preferred: [{ segments: { zone: b } }] }
      capacity_range: { required_bytes: 1m, limit_bytes: 2m }
`

/** Host 1 is the manager, in zone a; host 2 is in zone b. Only host 1 has the plugin `plain`. */
describe('cluster volumes', () => {
  let lab: Lab
  let csi: CsiLab
  before(async () => {
    lab = await Lab.up('csi', 2)
    csi = new CsiLab(lab)
    await csi.install(1, 'folders')
    await csi.install(1, 'plain', 'IS_MINIMAL=1')
    await lab.form(2, 1)
    await csi.install(2, 'folders', 'ZONE=b')
  })
  after(() => lab[Symbol.asyncDispose]())

  async function shoal(line: string): Promise<string> {
    const { status, stdout, stderr } = await lab.shoal(1, ...line.split(' '))
    assert.equal(status, 0, stderr)
    return (stdout + stderr).trim()
  }
  const statusIs = (name: string, wanted: RegExp): Promise<void> =>
    csi.shows(`volume ls -f name=^${name}$`, '{{.Availability}} {{.Status}}', wanted)

  test('all flags of the docker CLI reach the plugin, and its topology places the task', async () => {
    await lab.dockerWith({ input: 'sesame' }, 1, 'secret', 'create', 'token', '-')
    await csi.ok(
      `${CREATE} --scope single --sharing none --group fast --required-bytes 1M --limit-bytes 2M --secret key=token ` +
        '--topology-required zone=a --topology-required zone=b --topology-preferred zone=b --availability pause ' +
        '--opt tier=gold --label team=shop data',
    )
    await statusIs('data', /^pause created$/)
    const { ClusterVolume: volume, Scope, Labels } = await csi.inspect('data')
    assert.deepEqual([Scope, Labels, volume?.Spec?.Group], ['global', { team: 'shop' }, 'fast'])
    assert.deepEqual(volume?.Info, {
      CapacityBytes: 2 ** 20,
      VolumeContext: { tier: 'gold' },
      VolumeID: 'vol-data',
      AccessibleTopology: [{ Segments: { zone: 'b' } }],
    })
    assert.equal(readFileSync(csi.path('data', 'secrets'), 'utf8'), '{"key":"sesame"}')
    assert.match(await csi.ok('volume ls'), /^folders +data$/m)
    assert.match(await csi.ok('volume ls --cluster'), /^data +fast +folders +pause +created$/m)
    assert.equal(await lab.ok(2, 'volume', 'ls', '-q'), '')
    await csi.refused('secret rm token', /secret 'token' is in use by the volume data/)

    await csi.service('db', '--update-order start-first --mount type=cluster,src=data,dst=/data')
    await csi.tasksAre('db', /^Pending "no suitable node \(volume data is paused\)"$/)
    await csi.ok('volume update --availability active data')
    await csi.writersAre('data', ['h2'])
    await statusIs('data', /^active in use \(1 node\)$/)
    assert.match((await lab.docker(2, 'plugin', 'disable', 'folders')).stderr, /plugin folders:latest is in use/)
    assert.match(await csi.ok('node inspect h2 -f', '{{json .Description.CSIInfo}}'), /"NodeID":"csi-h2".*"zone":"b"/)
  })

  test('a volume without sharing has one task at a time, also in a start-first update', async () => {
    await csi.ok('service update --detach --force db')
    await csi.writersAre('data', ['h2', 'h2'])
    await csi.service('other', '--mount type=cluster,src=data,dst=/data')
    await csi.tasksAre('other', /(?=.*is outside the topology on 1 node).*volume data is in use by db on node h2/)
    await csi.ok('service rm db')
    await csi.writersAre('data', ['h2', 'h2', 'h2'])
  })

  test('pause keeps tasks, drain stops them and unpublishes, and removal deletes the data', async () => {
    await csi.ok('volume update --availability pause data')
    await csi.refused('volume rm --force data', /volume data is still in use by other/)
    await csi.tasksAre('other', /^h2 Running$/)
    await csi.ok('volume update --availability drain data')
    await csi.tasksAre('other', /volume data is drained/)
    await statusIs('data', /^drain created$/)
    assert.equal(await lab.ok(2, 'ps', '-q'), '')
    await csi.ok('volume rm data')
    await csi.isDeleted('data')
    await csi.tasksAre('other', /cluster volume data does not exist/)
    await csi.ok('service rm other')
  })

  test('replicas take the volumes of a group or of their slot, and share a multi-node volume', async () => {
    for (const name of ['disk-1', 'disk-2']) await csi.ok(`${CREATE} --group disks ${name}`)
    await csi.ok(`${CREATE} --scope multi --sharing readonly shared`)
    const shared = '--mount type=cluster,src=shared,dst=/shared,readonly'
    await csi.service('pool', `--replicas 3 --mount type=cluster,src=group:disks,dst=/data ${shared}`)
    await csi.tasksAre('pool', /^Pending .*no volume of group:disks is free.*\nh1 Running\nh2 Running$/)
    await statusIs('shared', /in use \(2 nodes\)/)
    assert.match((await lab.docker(2, 'exec', await lab.ok(2, 'ps', '-q'), 'touch', '/shared/x')).stderr, /Read-only/)
    await csi.ok('service rm pool')
    const marking = ['sh', '-c', `echo $SLOT >/data/slot; ${IDLE[2]}`]
    await csi.service(
      'slots',
      '--replicas 2 -e SLOT={{.Task.Slot}} --mount type=cluster,src=disk-{{.Task.Slot}},dst=/data',
      marking,
    )
    await csi.tasksAre('slots', /^h. Running\nh. Running$/)
    for (const slot of [1, 2]) await csi.fileIs(`disk-${slot}`, 'data/slot', `${slot}\n`)
    await csi.ok('service rm slots')
  })

  test("a plugin's errors are shown, and each call is repeated until it succeeds", async () => {
    const faults = [csi.fail('ControllerPublishVolume', 'no free slot'), csi.fail('NodeStageVolume', 'no file system')]
    {
      using _ = csi.fail('CreateVolume', 'quota exceeded')
      assert.match(
        await shoal(`${CREATE} late`),
        /^late\nWARNING: .*CreateVolume failed: RESOURCE_EXHAUSTED: quota exceeded$/,
      )
      assert.match(String((await csi.inspect('late')).Status?.['Error']), /quota exceeded/)
      assert.match(await shoal('volume ls --cluster'), /^late +folders +active +pending creation: .*quota exceeded$/m)
      await csi.service('late', '--constraint node.hostname==h2 --mount type=cluster,src=late,dst=/data', IDLE)
      await csi.tasksAre('late', /volume late is not created yet: .*quota exceeded/)
    }
    for (const [at, message] of ['no free slot', 'no file system'].entries()) {
      await csi.tasksAre('late', new RegExp(`^h2 Preparing "volume late is not ready: .*${message}"$`))
      faults[at]?.[Symbol.dispose]()
    }
    await csi.tasksAre('late', /^h2 Running$/)
    await csi.ok('service rm late')
    {
      using _ = csi.fail('DeleteVolume', 'has snapshots')
      await csi.ok('volume rm late')
      await csi.shows('volume inspect late', '{{json .Status}}', /"Deleting":true.*has snapshots/)
    }
    await csi.isDeleted('late')
  })

  test('a plugin without attachment, staging or topology gets none of these calls', async () => {
    await shoal('volume create -d plain --scope single --sharing all simple')
    await shoal(
      'service create --detach --name simple --replicas 2 --stop-grace-period 1s ' +
        '--mount type=cluster,src=simple,dst=/data busybox sleep 600',
    )
    await csi.tasksAre('simple', /^h1 Running\nh1 Running$/)
    await csi.ok('service update --detach --update-max-failure-ratio 1 --constraint-add node.hostname==h2 simple')
    await csi.tasksAre('simple', /volume simple needs the CSI plugin plain, which is missing on 1 node/)
    await csi.ok('service rm simple')
    assert.match(await shoal('volume create -d plain --topology-required zone=a zoned'), /knows no topologies/)
    assert.match(await shoal('volume create -d absent --group none orphan'), /absent is not enabled on the leader h1/)
    await shoal('volume rm simple zoned orphan')
    for (const name of ['simple', 'zoned', 'orphan']) await csi.isDeleted(name)
    assert.deepEqual(
      new Set(csi.calls('simple').map(line => line.split(' ')[1])),
      new Set(['CreateVolume', 'NodePublishVolume', 'NodeUnpublishVolume', 'DeleteVolume']),
    )
  })

  test('shoal creates the volume of a stack file and keeps it, and the docker CLI deploys the same file', async () => {
    const file = join(lab.folder, 'stack.yaml')
    writeFileSync(file, `version: "3.13"${STACK}`)
    assert.match(
      await shoal(`stack deploy --detach --resolve-image never -c ${file} shop`),
      /Creating volume shop_data/,
    )
    await csi.writersAre('shop_data', ['h2'])
    assert.deepEqual((await csi.inspect('shop_data')).ClusterVolume?.Spec?.AccessMode, {
      Scope: 'single',
      Sharing: 'onewriter',
      MountVolume: { FsType: 'ext4', MountFlags: ['noatime'] },
    })
    assert.equal(
      await shoal(`stack deploy --detach --resolve-image never -c ${file} shop`),
      'Unchanged service shop_db',
    )
    await shoal('stack rm shop')
    await csi.ok(`stack deploy --detach --resolve-image never -c ${file} shop`)
    await csi.writersAre('shop_data', ['h2', 'h2'])
  })

  test('removal by force forgets a volume and leaves its data with the plugin', async () => {
    await shoal('volume update --availability drain shop_data')
    await statusIs('shop_data', /^drain created$/)
    await csi.ok('volume rm --force shop_data')
    await csi.refused('volume inspect shop_data', /no such volume/)
    assert.ok(existsSync(csi.path('shop_data', 'data/log')))
  })

  test('what cannot work is refused by name', async () => {
    await csi.refused('volume create -d folders --type block raw', /block access are not supported: .*--type mount/)
    await csi.refused(`${CREATE} shared`, /volume shared already exists/)
    await csi.refused(`${CREATE} --scope all x`, /scope must be single or multi/)
    await csi.refused(`${CREATE} --secret key=absent x`, /secret not found: absent/)
    await csi.refused(`${CREATE} --required-bytes 2M --limit-bytes 1M x`, /exceeds the limit/)
    await csi.refused('volume create --type mount x', /needs a CSI plugin as its driver/)
    await csi.refused('volume update --availability off shared', /must be active, pause or drain/)
    await csi.refused('run --rm --mount type=cluster,src=shared,dst=/data busybox true', /services/)
    assert.match((await lab.docker(2, ...`${CREATE} x`.split(' '))).stderr, /not a swarm manager/)
    assert.deepEqual(csi.calls('REFUSED'), [])
  })
})
