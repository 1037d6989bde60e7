/**
 * A host with the services that RHEL and Ubuntu run: firewalld, NetworkManager and needrestart, as Debian 13 has them.
 * A system container, or an emulated machine with WHOLE_MACHINES=1.
 */
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { dispose } from '../../support/dispose.ts'
import { eventually } from '../../support/until.ts'
import { Machines, TEST_MS, WHOLE_MACHINES, whyNoMachines } from './machines.ts'

const WAIT_MS = 180_000
const APT = 'DEBIAN_FRONTEND=noninteractive NEEDRESTART_MODE=a apt-get -y'
const WEB = `busybox sh -c 'echo up >index.html; exec httpd -f'`
/** On the default bridge, on a network of the user's, and in the routing mesh. */
const PORTS = [8080, 8081, 8082]

const skip = await whyNoMachines()
const options = { skip, timeout: TEST_MS }
let machines: Machines
const sh = async (script: string): Promise<string> => machines.sh(1, `{\n${script}\n} </dev/null`)

before(async () => {
  if (skip !== false) return
  machines = await Machines.up('shoalservices', { areContainers: !WHOLE_MACHINES })
  await machines.machine(['boot', 1, 'debian13'])
  const profile = `[connection]\nid=eth0\ntype=ethernet\ninterface-name=eth0
[ipv4]\nmethod=manual\naddress1=${machines.address(1)}/24,10.99.0.254\n[ipv6]\nmethod=ignore`
  await sh(`mkdir -p /etc/NetworkManager/system-connections
    (umask 077; echo '${profile}' >/etc/NetworkManager/system-connections/eth0.nmconnection)
    systemctl mask systemd-networkd.service systemd-networkd.socket
    ${APT} install firewalld needrestart network-manager
    systemctl start firewalld NetworkManager; nmcli connection up eth0`)
  await machines.install(1)
  await machines.importImages(1, 'busybox')
  await sh(`docker run -d --init --restart always -p 8080:80 ${WEB}
    docker network create own; docker run -d --init --restart always --name own --network own -p 8081:80 ${WEB}
    docker swarm init; docker service create -qd --init --no-resolve-image -p 8082:80 ${WEB}`)
})
after(async () => dispose(machines))

async function serves(when: string): Promise<void> {
  for (const port of PORTS)
    assert.equal(await eventually(`port ${port} ${when}`, WAIT_MS, async () => machines.fetch(1, port)), 'up')
}
const processes = async (): Promise<string> => sh(`pgrep -x httpd; pgrep -f '[m]anager-main|[d]aemon/main'`)

test('ports are served, and NetworkManager configures none of our devices', options, async t => {
  await serves('at first')
  const devices = await sh('nmcli -t -f DEVICE,STATE device')
  t.diagnostic(devices)
  assert.match(devices, /^eth0:connected$/m)
  assert.match(devices, /^shoal0:unmanaged$/m)
  for (const line of devices.split('\n')) assert.match(line, /^eth0:|:(unmanaged|connected \(externally\))$/)
  assert.doesNotMatch(await sh('docker info 2>&1'), /WARNING.*firewall/)
})

test('ports are served after reloads and restarts of firewalld and NetworkManager', options, async t => {
  const was = await processes()
  const zone = `firewall-cmd --get-zone-of-interface=br-$(docker network ls -q -f name=own)`
  for (const command of [
    'firewall-cmd --reload',
    'systemctl restart firewalld',
    'systemctl reload NetworkManager; nmcli connection reload',
    'systemctl restart NetworkManager; nm-online -sq -t 120',
    'firewall-cmd --complete-reload',
    'nmcli connection up eth0',
  ]) {
    await sh(command)
    const beganMs = performance.now()
    await serves(`after ${command}`)
    // Published ports need no zone, so they answer before the daemon has put the bridges back into it.
    assert.equal(await eventually(`the zone after ${command}`, WAIT_MS, async () => sh(zone)), 'shoal')
    t.diagnostic(`${command}: in the zone after ${Math.round(performance.now() - beganMs)} ms`)
  }
  assert.equal(await processes(), was)
})

test('after an update of a library, needrestart restarts other services and leaves Shoal alone', options, async () => {
  const started = async (): Promise<string> => sh('systemctl show -P InvocationID NetworkManager')
  const [ours, theirs] = [await processes(), await started()]
  // As dpkg replaces a file. Both the daemon and NetworkManager have this one loaded.
  const said = await sh(`cd /usr/lib/*-linux-gnu; cp -p libc.so.6 new; mv new libc.so.6
    echo '$nrconf{override_rc}{qr(^NetworkManager)} = 1; delete $nrconf{override_rc}{qr(^network)};' \\
      >/etc/needrestart/conf.d/test.conf
    needrestart -l -r a 2>&1`)
  assert.match(said, /being deferred:[^]* shoal\.service/)
  assert.notEqual(await started(), theirs)
  await serves('after needrestart')
  assert.equal(await processes(), ours)
})

test('ports are served after a reboot, and a purge leaves nothing in these services', options, async () => {
  await machines.reboot(1)
  await serves('after a reboot')
  await sh(`${APT} purge shoal; firewall-cmd --reload`)
  assert.equal(await sh(`find /etc/firewalld /etc/needrestart /usr/lib/NetworkManager -name '*shoal*'`), '')
})
