/** The guide pages that need apt, systemd and SSH, on system containers. The tests build on each other. */
import { mkdirSync, symlinkSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { after, before, test } from 'node:test'
import { VERSION } from '../../../src/base/version.ts'
import { dispose } from '../../support/dispose.ts'
import { eventually } from '../../support/until.ts'
import { follow, readPage, type Terminal } from '../long/manual/reader/follow.ts'
import { readBlocks } from '../long/manual/reader/page.ts'
import { ANY_HOST } from '../long/manual/reader/reader.ts'
import { Machines, packageFile, TEST_MS, whyNoMachines } from './machines.ts'
import { SshUser } from './ssh-user.ts'

const NAMES = ['tern', 'gannet', 'puffin']
const ALL = [1, 2, 3]
/** Another tern, with a Docker swarm. */
const DOCKER_MACHINE = 4
const PACKAGE = `shoal_${VERSION}_amd64.deb`
const WAIT_MS = 120_000
/** Only dpkg's record is older. test/hosts/upgrade runs the earlier builds themselves. */
const BACKDATE = "sed -i '/^Package: shoal$/,/^$/s/^Version: .*/Version: 0.4.0/' /var/lib/dpkg/status"
const OFFER_UPDATE = String.raw`mkdir -p /srv/updates /tmp/deb/DEBIAN; cd /srv/updates
printf '%s\n' Package:tzdata Version:9999 Architecture:all Maintainer:test Description:test >/tmp/deb/DEBIAN/control
dpkg-deb -b /tmp/deb new.deb; dpkg-deb -f new.deb >Packages
printf '%s\n' Filename:./new.deb Size:$(stat -c %s new.deb) SHA256:$(sha256sum <new.deb | cut -c1-64) >>Packages
echo 'deb [trusted=yes] file:/srv/updates ./' >/etc/apt/sources.list.d/updates.list`
/** BusyBox stands in for PostgreSQL. dockerd's virtual IPs need IPVS, which not every kernel has. */
const DOCKER_STACK = `version: "3.8"
services:
  db:
    image: postgres:17
    command: sleep 9999
    init: true
    volumes: ["data:/data"]
    secrets: [db-password]
    deploy: { endpoint_mode: dnsrr }
volumes: { data: {} }
secrets: { db-password: { external: true } }`

const skip = await whyNoMachines()
const options = { skip, timeout: TEST_MS }
let machines: Machines
let terminal: Terminal
before(async () => {
  if (skip !== false) return
  machines = await Machines.up('shoalmanual', { areContainers: true })
  terminal = await openTerminal('debian12', ALL)
})
after(async () => {
  await dispose(machines)
})

/** Boots these machines as tern, gannet and puffin, for a reader whose working directory has the package. */
async function openTerminal(kind: string, numbers: readonly number[]): Promise<Terminal> {
  const user = new SshUser(machines, kind)
  const folder = join(user.home, 'shop')
  const standIns: Record<string, string> = {}
  mkdirSync(folder)
  symlinkSync(resolve('deploy/bin/shoal'), join(user.home, 'bin/shoal'))
  symlinkSync(resolve(await packageFile()), join(folder, PACKAGE))
  user.configure('Host *', '  LogLevel ERROR')
  for (const [at, machine] of numbers.entries()) {
    const name = NAMES[at] ?? ''
    await machines.machine(['boot', machine, kind])
    await machines.sh(machine, `hostname ${name}; sed -i s/m${machine}/${name}/ /etc/hostname /etc/hosts`)
    user.configure(`Host ${name}`, `  HostName ${machines.address(machine)}`)
    standIns[`192.0.2.1${at + 1}`] = machines.address(machine)
  }
  const shell = (host?: string): readonly string[] =>
    host === undefined ? ['env', '-C', folder, 'bash', '-c'] : ['ssh', `root@${host}`]
  return { folder, standIns, run: async (line, host) => user.run([...shell(host), `exec 2>&1; ${line}`]) }
}

async function followTutorial(command: string): Promise<void> {
  const block = readBlocks(readPage('tutorial')).find(({ text }) => text.startsWith(`$ ${command}`))
  if (block === undefined) throw new Error(`the tutorial has no ${command}`)
  await follow(`\`\`\`console\n${block.text}\`\`\`\n`, terminal)
}

test('docs/guide/install.md works as written', options, async () => {
  await follow(readPage('install'), terminal, {
    // The machines have no checkout, so the package is built outside.
    instead: { 'npm run package': async () => machines.machine(['put', 1, await packageFile(), PACKAGE]) },
  })
})

test('docs/guide/machines.md works as written', options, async t => {
  t.after(async () => terminal.run('shoal machine rm --yes swarm'))
  await follow(readPage('machines'), terminal, {
    failing: ['--dry-run'],
    before: {
      'machine attach': async () => terminal.run('shoal context rm swarm tern gannet'),
      'machine patch': async () => machines.sh(2, OFFER_UPDATE),
    },
  })
})

test('the tutorial creates its cluster', options, async () => {
  await followTutorial('shoal machine add')
})

test('docs/guide/upgrade.md works as written', options, async () => {
  for (const machine of ALL) await machines.sh(machine, BACKDATE)
  await follow(readPage('upgrade'), terminal, { varying: [ANY_HOST], repeated: ['node ls'] })
})

test('the tutorial dissolves its cluster', options, async () => {
  await followTutorial('shoal machine rm')
})

test('docs/guide/moving-from-docker-swarm.md works as written', options, async () => {
  const owner = await openTerminal('crowded', [DOCKER_MACHINE])
  const sh = async (script: string): Promise<string> => machines.sh(DOCKER_MACHINE, `unset DOCKER_HOST\n${script}`)
  await machines.putBusybox(DOCKER_MACHINE)
  await sh(`systemctl enable --now docker.socket docker.service
    docker import /tmp/busybox.tar postgres:17
    docker swarm init --advertise-addr ${machines.address(DOCKER_MACHINE)} --dispatcher-heartbeat 30s
    echo for-the-test | docker secret create db-password -
    echo '${DOCKER_STACK}' | docker stack deploy --resolve-image never -c - shop`)
  await eventually('db runs', WAIT_MS, async () => sh('docker service ls | grep 1/1'), 1000)
  await follow(readPage('moving-from-docker-swarm'), owner)
})
