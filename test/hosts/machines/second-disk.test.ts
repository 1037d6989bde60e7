/**
 * PostgreSQL under writes on a whole machine whose data moves to a `nofail` disk. The disk comes a minute late, is
 * missing for one boot, and then fills up. It is a loop device that a timer attaches.
 */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { makePostgres, POSTGRES_CHANGES, PostgresWriter } from '../../support/postgres.ts'
import { eventually } from '../../support/until.ts'
import { bash } from '../../support/volume-lab.ts'
import { readPage } from '../long/manual/reader/follow.ts'
import { Machines, TEST_MS, whyNoMachines } from './machines.ts'

const WAIT_MS = 600_000
const POINT = '/var/lib/shoal'
const NAMED = /critical: The disk at \/var\/lib\/shoal is not mounted on m1/
/** systemd gives up on the device before it comes, as it does by default after 90 seconds. */
const ATTACH_LATE = `sed -i s/nofail/nofail,x-systemd.device-timeout=20/ /etc/fstab; cd /etc/systemd/system
printf '[Service]\\nType=oneshot\\nExecStart=losetup -f /disk.img\\n' >attach.service
printf '[Unit]\\nAfter=shoal.service\\nDefaultDependencies=no\\n' >attach.timer
printf '[Timer]\\nOnActiveSec=60\\nAccuracySec=1\\n' >>attach.timer
printf '[Install]\\nWantedBy=multi-user.target\\n' >>attach.timer
systemctl enable -q attach.timer`
/** A bind mount without its submounts shows what a disk covers. */
const BELOW = `mkdir -p /run/bare; mount --bind / /run/bare; ls -A /run/bare${POINT}; umount /run/bare`
const COMPOSE = `services:
  db:
    image: postgres
    pull_policy: never
    restart: always
    ports: ["5432:5432"]
    volumes: ["data:/data"]
volumes:
  data:`

const options = { skip: await whyNoMachines(), timeout: TEST_MS }

test('a database loses no row when its disk comes late, is missing for a boot, and fills up', options, async t => {
  await using machines = await Machines.up('shoalsecond')
  const sh = async (script: string): Promise<string> => machines.sh(1, script)
  const untilStatus = async (wanted: RegExp): Promise<void> => {
    const check = async (): Promise<string> => {
      const status = await sh('shoal status 2>&1 || true')
      assert.match(status, wanted)
      return status
    }
    t.diagnostic(await eventually(`status has ${wanted}`, WAIT_MS, check, 3000))
  }
  await machines.machine(['boot', 1, 'debian13'])
  await machines.install(1)
  await machines.machine(['put', 1, await makePostgres(machines.lab), '/var/tmp/postgres.tar'])
  // An emulated machine misses short heartbeats whenever its host is busy.
  await sh(`rm /tmp/shoal.deb; docker swarm init --advertise-addr ${machines.address(1)} --dispatcher-heartbeat 30s
    docker import ${POSTGRES_CHANGES.map(change => `-c '${change}'`).join(' ')} /var/tmp/postgres.tar postgres
    mkdir shop; cd shop; echo '${COMPOSE}' >compose.yaml; shoal up`)
  await using writer = new PostgresWriter(machines.lab, 5432, 200)
  writer.host = 101
  const assertServes = async (): Promise<void> => {
    await writer.progress(WAIT_MS)
    assert.deepEqual(await writer.lost(), [])
    assert.equal(await sh(BELOW), '')
    t.diagnostic(`${writer.acknowledged.size} rows acknowledged, none lost`)
  }
  await writer.progress(WAIT_MS)

  await t.test("the guide's commands move the data to the disk", async () => {
    const section =
      readPage('disks')
        .split('\n## ')
        .find(text => text.startsWith('Move the data')) ?? ''
    const [mkfs = '', ...commands] = section.match(/(?<=^tern# ).*/gm) ?? []
    // The machine has no mkfs, so the first command runs here.
    const format = `cd ${machines.folder}; truncate -s 600M disk.img; ${mkfs.replace('/dev/sdb', 'disk.img')}`
    await bash(`${format}; tar -Scf disk.tar disk.img`)
    await machines.machine(['put', 1, join(machines.folder, 'disk.tar'), '/var/tmp'])
    await sh(['tar -C / -xf /var/tmp/disk.tar; losetup -f /disk.img; udevadm settle', ...commands].join('\n'))
    await assertServes()
  })

  await t.test('after a power failure the disk comes a minute late', async () => {
    await sh(`${ATTACH_LATE}; sync -f /`)
    await machines.machine(['reset', 1])
    await untilStatus(NAMED)
    await assertServes()
    assert.match(await sh('journalctl -b -u shoal'), /"mountPoint":"\/var\/lib\/shoal".*"msg":"waiting for a disk/)
  })

  await t.test('the disk is missing for one boot', async () => {
    await machines.reboot(1, 'systemctl disable -q attach.timer')
    await untilStatus(NAMED)
    assert.match(await sh('systemctl show -p StatusText shoal'), /the disk at \/var\/lib\/shoal is not mounted/)
    await machines.reboot(1, `sed -i s/=60/=1/ /etc/systemd/system/attach.timer; systemctl enable -q attach.timer`)
    await assertServes()
  })

  await t.test('the disk fills up, and gets room again', async () => {
    await sh(`fallocate -l $(df -B1 --output=avail ${POINT} | tail -1) ${POINT}/ballast || true
      cat /dev/zero >>${POINT}/ballast || true`)
    await untilStatus(/is full[^]*\/var\/lib\/shoal/)
    // Small rows may still fit into the files that the server has, so a large table meets the full disk.
    const overflow = 'create table filler as select generate_series(1, 3000000)'
    await assert.rejects(sh(`docker exec "$(docker ps -q)" psql -h /tmp -U postgres -c '${overflow}'`))
    await sh(`rm ${POINT}/ballast`)
    await assertServes()
  })

  const check = 'pg_amcheck -h /tmp -U postgres -d postgres --install-missing --heapallindexed -t writes'
  await sh(`docker exec "$(docker ps -q)" ${check}`)
})
