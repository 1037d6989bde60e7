/** The setup of `npm start` and `shoal demo`, with real apt and systemd. The tests build on each other. */
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { dispose } from '../../support/dispose.ts'
import { Machines, TEST_MS, whyNoMachines } from './machines.ts'

const SETUP = 'bash /opt/deploy/setup/install.sh'
const DEMO = 'bash /opt/deploy/bin/start.sh'
const PACKAGES = `dpkg-query -W -f='\${db:Status-Status} \${Package}\\n' | grep ^installed`
const SERVICES = `systemctl list-unit-files --state=enabled --no-legend | cut -d' ' -f1
  find /etc/rc?.d -name 'S*' | sort`

const skip = await whyNoMachines()
const options = { skip, timeout: TEST_MS }
let machines: Machines
before(async () => {
  if (skip !== false) return
  machines = await Machines.up('shoalsetup', { areContainers: true })
  await machines.machine(['boot', 1, 'debian12'])
  await machines.machine(['put', 1, 'deploy', '/opt/'])
  // The relations of Docker's own packages.
  await addPackage('containerd.io', 'Provides:containerd,runc', 'Conflicts:containerd,runc', 'Replaces:containerd,runc')
  await addPackage('docker-ce', 'Depends:containerd.io')
})
after(async () => dispose(machines))

const sh = async (script: string): Promise<string> => machines.sh(1, script)
const atTerminal = (answer: string): string => `echo ${answer} | script -qec '${SETUP}' /dev/null`

async function addPackage(name: string, ...fields: readonly string[]): Promise<void> {
  await sh(`cd $(mktemp -d); mkdir -p root/DEBIAN
    printf '%s\\n' Package:${name} Version:9 Architecture:all Maintainer:test Description:test ${fields.join(' ')} \\
      >root/DEBIAN/control
    dpkg-deb -b root new.deb; dpkg -i new.deb`)
}

async function assertRefused(command: string, message: RegExp): Promise<void> {
  const packages = await sh(PACKAGES)
  assert.match(await sh(`! ${command} 2>&1`), message)
  assert.equal(await sh(PACKAGES), packages)
}

test('without root, namespaces or apt, one sentence names the remedy', options, async () => {
  await assertRefused(`runuser -u nobody -- ${DEMO}`, /^[^\n]*run: sudo npm start$/)
  await assertRefused('runuser -u nobody -- bash /opt/deploy/bin/stop.sh', /^[^\n]*run: sudo npm run stop$/)
  await assertRefused(`setpriv --bounding-set -sys_admin ${DEMO}`, /^Namespaces cannot be created.*start:docker.*$/)
  await sh('mv /usr/bin/apt-get /opt/')
  await assertRefused(DEMO, /^This system has no apt.*: crun .*haproxy$/)
  await sh('mv /opt/apt-get /usr/bin/')
})

test('at a terminal, setup shows its plan and accepts a no', options, async () => {
  await assertRefused(atTerminal('n'), /haproxy +serves the HTTP ingress[^]*Continue\?[^]*Nothing was changed/)
})

test('setup refuses to replace a conflicting package', options, async () => {
  await addPackage('my-proxy', 'Conflicts:haproxy')
  await assertRefused(SETUP, /Nothing was installed, because apt would remove my-proxy/)
  await sh('dpkg -P my-proxy')
})

test("setup keeps Docker and the user's own programs, and starts and enables no service", options, async () => {
  await sh('ln -s /bin/true /usr/local/bin/restic')
  const [packages, services] = [await sh(PACKAGES), await sh(SERVICES)]
  await sh(atTerminal('y'))
  const now = (await sh(PACKAGES)).split('\n')
  for (const line of [...packages.split('\n'), 'installed haproxy']) assert.ok(now.includes(line), line)
  assert.ok(!now.includes('installed restic'))
  assert.equal(await sh(SERVICES), services)
  assert.equal(await sh('systemctl show -P ExecMainPID haproxy; find /usr/sbin -name policy-rc.d'), '0')
  assert.equal(await sh(SETUP), '')
})

test('a later upgrade of such a package does not enable its service', options, async () => {
  await sh('apt-get install -y --reinstall haproxy </dev/null')
  assert.equal(await sh('systemctl is-enabled haproxy || systemctl is-active haproxy || true'), 'disabled\ninactive')
})

test('setup notices that a minimal system lacks the names of protocols', options, async () => {
  assert.match(await sh(`dpkg --purge netbase >&2; ${SETUP} required`), /^\/etc\/protocols /)
})

test('removing a demo after a reboot spares the programs that now have its process ids', options, async () => {
  await sh(`mkdir -p /var/lib/shoal-lab/h1
    unshare --mount sleep 300 &>/dev/null &
    echo $! | tee /var/lib/shoal-lab/h1/{host,shoal}.pid
    bash /opt/deploy/bin/stop.sh
    kill $!`)
})
