/**
 * Shoal's containers have names and a network on a machine that also runs Debian's dockerd, systemd-resolved, ufw or
 * firewalld, after reloads and a reboot. Restarts beside dockerd are in long/daemon/dockerd-beside, where a daemon
 * starts in a second.
 */
import assert from 'node:assert/strict'
import { spawn, type ChildProcess } from 'node:child_process'
import { after, before, test } from 'node:test'
import { dispose } from '../../support/dispose.ts'
import { eventually } from '../../support/until.ts'
import { Machines, TEST_MS, whyNoMachines } from './machines.ts'

const LAB = 'shoalcrowded'
const WAIT_MS = 300_000
const BESIDE = '10.99.0.254'

const skip = await whyNoMachines()
let machines: Machines
let names: ChildProcess | undefined
before(async () => {
  if (skip !== false) return
  machines = await Machines.up(LAB)
  names = spawn('ip', ['netns', 'exec', `${LAB}-lan`, process.execPath, '-e', NAME_SERVER], { stdio: 'ignore' })
})
after(async () => {
  names?.kill('SIGKILL')
  await dispose(machines)
})
const sh = async (script: string): Promise<string> => machines.sh(1, script)

/** Answers every question for an address with 9.8.7.6, and others with nothing. */
const NAME_SERVER = `
  const { decode, encode, AUTHORITATIVE_ANSWER: flags } = require('dns-packet')
  const socket = require('dgram').createSocket('udp4')
  socket.on('message', (bytes, peer) => {
    const { id, questions } = decode(bytes)
    const asked = questions.filter(({ type }) => type === 'A')
    const answers = asked.map(({ name }) => ({ type: 'A', name, data: '9.8.7.6' }))
    socket.send(encode({ type: 'response', id, questions, answers, flags }), peer.port, peer.address)
  })
  socket.bind(53, '${BESIDE}')`

/** A script that runs a container which serves its own name, by an engine's CLI. */
const serving = (docker: string, name: string, port: number, options = ''): string =>
  `${docker} run -d --restart always --name ${name} --hostname ${name} -p ${port}:80 ${options} busybox \\
    sh -c 'hostname >/www/index.html; exec httpd -f -p 80 -h /www'`
const DOCKERD = 'docker -H unix:///run/docker.sock'
const OURS = ['docker exec web', 8081, 'web'] as const
const OURS_OWN = ['docker exec other', 8082, 'other'] as const
const THEIRS = [`${DOCKERD} exec theirs`, 8090, 'theirs'] as const

/** Containers get out, and their published ports answer: on the default bridge and on a network of its own. */
async function haveNetwork(
  when: string,
  ...more: readonly (readonly [exec: string, port: number, name: string])[]
): Promise<void> {
  for (const [exec, port, name] of [OURS, OURS_OWN, ...more]) {
    assert.equal(
      await eventually(`the port of ${name} answers ${when}`, WAIT_MS, async () => machines.fetch(1, port), 1000),
      name,
    )
    await sh(`${exec} ping -c1 -W5 ${BESIDE}`)
  }
}

test(
  'the package installs beside a dockerd with containers, and all containers have a network',
  options(),
  async () => {
    await machines.machine(['boot', 1, 'crowded'])
    await machines.putBusybox(1)
    await sh(`systemctl enable --now docker.socket docker.service 2>&1
    ${DOCKERD} import -c 'CMD ["sh"]' /tmp/busybox.tar busybox
    ${serving(DOCKERD, 'theirs', 8090)}`)
    await machines.install(1)
    await machines.importImages(1, 'busybox')
    await sh(`${serving('docker', 'web', 8081)}
    docker network create own
    ${serving('docker', 'other', 8082, '--network own')}`)
    await haveNetwork('beside dockerd', THEIRS)
  },
)

test('containers and builds resolve names on a host with systemd-resolved', options(), async () => {
  await sh(`echo DNS=${BESIDE} >>/etc/systemd/network/lab.network
    systemctl restart systemd-networkd
    systemctl enable --now systemd-resolved 2>&1
    ln -sf /run/systemd/resolve/stub-resolv.conf /etc/resolv.conf
    until getent ahostsv4 host.example; do sleep 1; done`)
  assert.match(await sh('docker run --rm busybox nslookup -type=a host.example'), /9\.8\.7\.6/)
  assert.match(
    await sh(
      `printf 'FROM busybox\\nRUN nslookup -type=a host.example\\n' | DOCKER_BUILDKIT=0 docker build --no-cache - 2>&1`,
    ),
    /9\.8\.7\.6/,
  )
})

test("containers have a network beside ufw's default rules and dockerd, after a reboot too", options(), async () => {
  await sh('ufw allow 22/tcp; ufw --force enable; systemctl enable ufw 2>&1')
  await haveNetwork('when ufw was switched on', THEIRS)
  await machines.reboot(1)
  assert.match(await sh('ufw status'), /Status: active/)
  await haveNetwork('after a reboot with ufw and dockerd', THEIRS)
  await sh('ufw --force disable; systemctl disable --now docker.socket docker.service 2>&1')
})

test(
  'containers have a network beside firewalld, whichever starts first, and after its reload',
  options(),
  async () => {
    await sh('systemctl enable --now firewalld 2>&1')
    await haveNetwork('when firewalld was switched on')
    await sh('firewall-cmd --reload')
    await haveNetwork('after firewall-cmd --reload')
    const began = await sh("docker inspect -f '{{.State.StartedAt}}' web")
    await sh('systemctl restart shoal')
    assert.equal(await sh("docker inspect -f '{{.State.StartedAt}}' web"), began, 'a restart leaves containers running')
    await haveNetwork('when Shoal started after firewalld')
    await sh('systemctl disable --now firewalld 2>&1')
  },
)

test('containers have a network after nft flush ruleset', options(), async () => {
  await sh('nft flush ruleset')
  const late = ['docker exec late', 8083, 'late'] as const
  await sh(`${serving('docker', 'late', 8083)}
    docker network create later
    ${serving('docker', 'latest', 8084, '--network later')}`)
  await haveNetwork('after nft flush ruleset', late, ['docker exec latest', 8084, 'latest'])
  await sh('systemctl enable --now nftables 2>&1; systemctl reload nftables')
  await sh(`docker rm -f late latest; ${serving('docker', 'late', 8083)}`)
  await haveNetwork('after systemctl reload nftables', late)
})

for (const driver of ['macvlan', 'ipvlan'])
  test(`a container on a ${driver} network of the stock kernel answers its neighbours`, options(), async () => {
    const address = driver === 'macvlan' ? '10.99.0.201' : '10.99.0.202'
    await sh(`docker network create -d ${driver} -o parent=eth0 --subnet 10.99.0.0/24 --gateway ${BESIDE} ${driver}
      docker run -d --name ${driver} --network ${driver} --ip ${address} busybox \\
        sh -c 'echo ${driver} >/www/index.html; exec httpd -f -p 80 -h /www'`)
    const fetch = async (): Promise<string | undefined> => {
      const { status, stdout } = await machines.beside('curl', '-sS', '--max-time', '5', `http://${address}`)
      return status === 0 ? stdout.trim() : undefined
    }
    assert.equal(await eventually(`the container on ${driver} answers`, WAIT_MS, fetch, 1000), driver)
    await sh(`docker rm -f ${driver}; docker network rm ${driver}`)
  })

test("AppArmor confines containers on Debian's kernel", options(), async () => {
  assert.match(await sh(`docker info -f '{{.SecurityOptions}}'`), /name=apparmor/)
  assert.match(await sh('docker run --rm busybox cat /proc/self/attr/current'), /\(enforce\)$/)
  assert.equal(
    await sh('docker run --rm --security-opt apparmor=unconfined busybox cat /proc/self/attr/current'),
    'unconfined',
  )
})

function options(): { readonly skip: string | false; readonly timeout: number } {
  return { skip, timeout: TEST_MS }
}
