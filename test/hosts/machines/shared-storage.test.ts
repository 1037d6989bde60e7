/** Volumes on real NFS and SMB servers. They need a kernel with nfs and cifs, and so a whole machine. */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { after, before, describe, test } from 'node:test'
import { dispose } from '../../support/dispose.ts'
import { buildStorePlugin } from '../../support/store-plugin.ts'
import { eventually } from '../../support/until.ts'
import { installFileServers, PASSWORD, SERVER } from './file-servers.ts'
import { Machines, TEST_MS, whyNoMachines } from './machines.ts'
import type { SilentStarts } from './silent-starts-main.ts'

const WAIT_MS = 300_000
const LOGIN = `username=films,password=${PASSWORD.replace(',', ',,')}`
/** libuv's thread pool, which must not limit the mounts. */
const THREADS = 4
const SILENT_VOLUMES = ['nfs', 'nfs', 'nfs', 'nfs', 'nfs', 'cifs']

const STACK = `
services:
  writer:
    image: busybox
    command: sh -c 'for d in /nfs /smb /bound; do echo stack >$$d/from-stack; done; exec sleep 1000'
    volumes: [nfs:/nfs, smb:/smb, bound:/bound]
    networks: [host]
  refused:
    image: busybox
    volumes: [wrong:/smb]
    networks: [host]
    deploy: { restart_policy: { condition: none } }
networks:
  host: { external: true }
volumes:
  nfs: { driver_opts: { type: nfs, device: ":/srv/nfs/open", o: "addr=nas,nfsvers=4" } }
  smb: { driver_opts: { type: cifs, device: //nas/media, o: "${LOGIN}" } }
  bound: { driver_opts: { type: none, device: /srv/private, o: bind } }
  wrong: { driver_opts: { type: cifs, device: //nas/media, o: "username=films,password=hunter2" } }`

describe('shared storage', { skip: await whyNoMachines(), timeout: TEST_MS }, () => {
  let machines: Machines
  let volumes = 0
  const sh = (script: string): Promise<string> => machines.sh(1, script)
  const RUN = 'docker run --rm --network none'

  async function volume(type: string, device: string, o: string): Promise<string> {
    return sh(`docker volume create -o type=${type} -o 'device=${device}' -o 'o=${o}' v${++volumes}`)
  }
  /** The error of a container with the volume. */
  const errorOf = (name: string, target = '/data'): Promise<string> =>
    sh(`if ${RUN} -v ${name}:${target} busybox true 2>&1; then echo it started; fi`)

  before(async () => {
    machines = await Machines.up('shoalshares')
    await machines.machine(['boot', 1, 'checkout'])
    await sh(
      'systemd-run --unit shoal -p KillMode=process /opt/shoal/deploy/bin/shoal daemon -H unix:///run/shoal.sock',
    )
    await installFileServers(machines, 1)
    await eventually('the daemon answers', WAIT_MS, () => sh('docker version'), 1000)
    await machines.importImages(1, 'busybox')
  })
  after(() => dispose(machines))

  test('containers write to NFS 3 and 4 and to SMB, with the server as a name', async () => {
    for (const [type, device, o, folder] of [
      ['nfs', ':/srv/nfs/open', 'addr=nas,nfsvers=4', '/srv/nfs/open'],
      ['nfs', 'nas:/srv/nfs/open', 'nfsvers=3,nolock', '/srv/nfs/open'],
      ['cifs', '//nas/media', LOGIN, '/srv/media'],
    ] as const) {
      const name = await volume(type, device, o)
      await sh(`${RUN} -v ${name}:/data busybox sh -c 'echo ${name} >/data/file'`)
      assert.equal(await sh(`cat ${folder}/file`), name)
    }
    assert.doesNotMatch(await sh('cat /proc/mounts'), /volumes\/v/)
  })

  test('a wrong server, export, folder or password is named with its remedy', async t => {
    for (const [type, device, o, expected] of [
      ['nfs', ':/srv/private', 'addr=nas,nfsvers=3', /permission denied \(NFS export \/srv\/private on nas: .*exports/],
      ['nfs', ':/srv/nfs/open/typo', 'addr=nas,nfsvers=4', /no such file or directory \(NFS .*typo on nas: .*create/],
      ['nfs', ':/srv/nfs/open', 'addr=nas,nfsvers=4,port=2050', /connection refused \(NFS .*no NFS server listens/],
      ['nfs', ':/srv/nfs/open', 'addr=nas,nofail', /invalid argument \(NFS .*rejects an option/],
      ['nfs', ':/srv/nfs/open', 'addr=typo', /lookup typo: no such host/],
      ['cifs', '//nas/media', 'username=films,password=hunter2', /permission denied \(SMB share media on nas: .*login/],
      ['cifs', '//nas/typo', LOGIN, /no such file or directory \(SMB share typo on nas: .*no such share/],
      ['cifs', '//nas/media/typo', LOGIN, /no such file or directory \(SMB share media\/typo on nas/],
      ['cifs', '//nas/media', `${LOGIN},port=446`, /connection refused \(SMB .*no SMB server listens/],
    ] as const) {
      await t.test(`${type} ${device} ${o}`, async () => {
        const error = await errorOf(await volume(type, device, o))
        t.diagnostic(error.split('\n')[0] ?? '')
        assert.match(error, expected)
        assert.doesNotMatch(error, /hunter2|secret/)
      })
    }
  })

  test("an export with root_squash refuses the image's files, and works with nocopy", async () => {
    const name = await volume('nfs', ':/srv/nfs/squashed', 'addr=nas,nfsvers=4')
    assert.match(await errorOf(name, '/etc'), /failed to populate volume: .*mount it with nocopy/)
    assert.equal(await errorOf(name, '/www:nocopy'), 'it started')
  })

  test("a managed plugin's mounts reach containers on a host with systemd", async () => {
    await machines.machine(['put', 1, await buildStorePlugin(join(machines.folder, 'store'), '1'), '/tmp'])
    await sh('docker plugin create store /tmp/store; docker plugin enable store; docker volume create -d store kept')
    await sh(`${RUN} -v kept:/data busybox sh -c 'echo plugin >/data/file'`)
    assert.equal(await sh('cat /var/lib/shoal/plugins/*/propagated-mount/data/kept/file'), 'plugin')
    await sh('docker plugin rm -f store')
    assert.doesNotMatch(await sh('cat /proc/mounts'), /shoal\/plugins/)
  })

  test('a silent server fails mounts after 20 s, and blocks neither the daemon nor other volumes', async t => {
    const mounted = await volume('nfs', ':/srv/nfs/open', 'addr=nas,nfsvers=4')
    await sh(`docker run -d --name holder --network none -v ${mounted}:/data busybox sleep 1000`)
    const names = [mounted]
    for (const type of SILENT_VOLUMES)
      names.push(
        await (type === 'nfs'
          ? volume(type, `nas:/srv/${names.length}`, 'vers=3')
          : volume(type, '//nas/media', LOGIN)),
      )
    const other = await volume('none', '/srv/private', 'bind')
    await sh(`for name in ${names.join(' ')} ${other}; do
        docker create --name $name --network none -v $name:/data busybox true
      done
      nft 'add table ip silent; add chain ip silent in { type filter hook input priority 0; }'
      nft add rule ip silent in ip daddr ${SERVER.address} drop`)
    const program = 'node /opt/shoal/dist/test/hosts/machines/silent-starts-main.js'
    const { waiting, answers } = JSON.parse(
      await sh(`${program} ${THREADS + 1} ${other} ${names.join(' ')}`),
    ) as SilentStarts
    t.diagnostic(answers.map(({ name, seconds }) => `${name}: ${seconds} s`).join(', '))
    assert.ok(waiting > THREADS, `${waiting} mounts waited`)
    assert.notEqual(answers.at(-1)?.name, other)
    for (const { name, body } of answers)
      assert.match(body, name === other ? /^$/ : /on nas: the server does not answer; check its address/)
    await sh('docker system df; docker rm -f holder')
    assert.doesNotMatch(await sh('cat /proc/mounts'), /volumes\/v\d+\/_data nfs/)
    await sh('nft delete table ip silent')
    assert.equal(await eventually('the server answers again', WAIT_MS, () => sh(`docker start -a ${mounted}`)), '')
  })

  test('a stack mounts all three kinds, and service ps shows a wrong password without it', async () => {
    await sh(`docker swarm init --advertise-addr ${machines.address(1)}
      docker stack deploy --detach --resolve-image never -c - shares <<'END'${STACK}\nEND`)
    const written = 'cat /srv/{nfs/open,media,private}/from-stack'
    assert.equal(await eventually('the task has written', WAIT_MS, () => sh(written), 1000), 'stack\nstack\nstack')
    const errors = "docker service ps --no-trunc --format '{{.Error}}' shares_refused | grep ."
    const error = await eventually('the task has failed', WAIT_MS, () => sh(errors), 1000)
    assert.match(error, /password=\*{8}.*permission denied \(SMB share media on nas: the server refuses the login/)
    assert.doesNotMatch(error + (await sh('journalctl -u shoal')), /hunter2/)
    await sh('docker stack rm shares')
  })
})
