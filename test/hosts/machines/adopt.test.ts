/**
 * `shoal swarm adopt` over SSH on a Docker swarm of three machines: to Shoal, back, to Shoal again, and finished.
 * Refusals, killed runs and failing stacks are in test/hosts/long/installation/adopt.
 */
import assert from 'node:assert/strict'
import { after, before, test, type TestContext } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { dispose } from '../../support/dispose.ts'
import { eventually } from '../../support/until.ts'
import { Machines, packageFile, TEST_MS, WHOLE_MACHINES, whyNoMachines } from './machines.ts'
import { SshUser } from './ssh-user.ts'

const NODES = [1, 2, 3]
const PORT = 8080
const WAIT_MS = 300_000
const PROBE_MS = 250
const DOCKERD = 'docker -H unix:///run/docker.sock'
/** dockerd's virtual IPs and routing mesh need IPVS, which only the kernel of whole machines is sure to have. */
const [ENDPOINT_MODE, PUBLISH_MODE, WEB_TASKS] = WHOLE_MACHINES
  ? ['vip', 'ingress', 'replicas: 2']
  : ['dnsrr', 'host', 'mode: global']
/** The page comes from the volume of db, over the overlay network, and from the secret. */
const STACK = `
version: "3.8"
services:
  db:
    image: busybox
    command: httpd -f -p 80 -h /data
    init: true
    volumes: ["data:/data"]
    deploy: { endpoint_mode: ${ENDPOINT_MODE}, placement: { constraints: ["node.labels.disk==ssd"] } }
  web:
    image: busybox
    command: httpd -f -p 80 -h /www
    configs: [{ source: page, target: /www/cgi-bin/index.cgi, mode: 0555 }]
    init: true
    ports: [{ published: ${PORT}, target: 80, mode: ${PUBLISH_MODE} }]
    secrets: [word]
    deploy: { endpoint_mode: ${ENDPOINT_MODE}, ${WEB_TASKS} }
  backup:
    image: busybox
    command: sh -c 'echo "backup $$HOSTNAME"; exec sleep 9999'
    init: true
    volumes: ["/var/lib/docker/volumes:/volumes:ro"]
    deploy: { endpoint_mode: dnsrr, placement: { constraints: ["node.labels.disk==ssd"] } }
volumes: { data: {} }
secrets: { word: { external: true } }
configs: { page: { external: true } }`
const PAGE = `#!/bin/sh
if data=$(wget -qO- http://db); then printf 'Content-Type: text/plain\\r\\n\\r\\n%s ' "$data"; cat /run/secrets/word
else printf 'Status: 502 Bad Gateway\\r\\n\\r\\n'; fi`

const skip = await whyNoMachines()
const options = { skip, timeout: TEST_MS }
let machines: Machines
let user: SshUser
before(async () => {
  if (skip !== false) return
  machines = await Machines.up('shoaladoptvm', { areContainers: !WHOLE_MACHINES })
  user = new SshUser(machines, 'owner')
})
after(async () => {
  await dispose(machines)
})

function adoptCommand(...flags: readonly string[]): readonly string[] {
  const hosts = NODES.map(node => `root@${machines.address(node)}`)
  return ['swarm', 'adopt', '--yes', '--timeout', '5m', ...flags, ...hosts]
}

async function adopt(t: TestContext, ...flags: readonly string[]): Promise<string> {
  const { status, stdout, stderr } = await user.shoal(...adoptCommand(...flags))
  t.diagnostic(stdout)
  assert.equal(status, 0, stderr)
  return stdout
}

async function pageIs(text: string): Promise<void> {
  for (const node of NODES)
    assert.equal(await eventually(`m${node} answers`, WAIT_MS, async () => machines.fetch(node, PORT), 1000), text)
}

/** Runs a move, and reports the longest time between two answers of the page. */
async function watchingPage(t: TestContext, move: () => Promise<unknown>): Promise<void> {
  const done = new AbortController()
  let longestMs = 0
  const probing = (async () => {
    for (let lastMs = performance.now(); !done.signal.aborted; await sleep(PROBE_MS)) {
      const url = `http://${machines.address(1)}:${PORT}`
      if ((await machines.beside('curl', '-sf', '--connect-timeout', '1', '--max-time', '5', url)).status !== 0)
        continue
      longestMs = Math.max(longestMs, performance.now() - lastMs)
      lastMs = performance.now()
    }
  })()
  try {
    await move()
  } finally {
    done.abort()
    await probing
  }
  t.diagnostic(`the page was away for ${(longestMs / 1000).toFixed(1)} s`)
}

const write = async (cli: string, text: string): Promise<string> =>
  machines.sh(3, `${cli} exec $(${cli} ps -qf name=shop_db) sh -c 'echo ${text} >/data/index.html'`)
const READ_VOLUME = 'cat /volumes/shop_data/_data/index.html'
const backedUp = async (): Promise<string> =>
  machines.sh(3, `docker exec $(docker ps -qf name=shop_backup) ${READ_VOLUME}`)

test('a Docker swarm serves a page from a volume and a secret', options, async () => {
  for (const node of NODES) await machines.machine(['boot', node, 'crowded'])
  await Promise.all(
    NODES.map(async node => {
      await machines.putBusybox(node)
      await machines.sh(
        node,
        `systemctl enable --now docker.socket docker.service 2>&1; ${DOCKERD} import /tmp/busybox.tar busybox`,
      )
    }),
  )
  // Emulated machines miss heartbeats while they install packages.
  await machines.sh(1, `${DOCKERD} swarm init --advertise-addr ${machines.address(1)} --dispatcher-heartbeat 30s`)
  const token = await machines.sh(1, `${DOCKERD} swarm join-token -q worker`)
  for (const node of [2, 3]) await machines.sh(node, `${DOCKERD} swarm join --token ${token} ${machines.address(1)}`)
  await machines.sh(
    1,
    `${DOCKERD} node update --label-add disk=ssd m3
    printf swordfish | ${DOCKERD} secret create word -
    ${DOCKERD} config create page - <<'END'\n${PAGE}\nEND
    ${DOCKERD} stack deploy --resolve-image never -c - shop <<'END'\n${STACK}\nEND`,
  )
  await eventually('db runs', WAIT_MS, async () => write(DOCKERD, 'first'), 2000)
  await pageIs('first swordfish')
})

test('the swarm is adopted with its data, its secret and its port', options, async t => {
  const deb = await packageFile()
  assert.match(await adopt(t, '--check'), /shop: moves/)
  await watchingPage(t, async () => {
    assert.doesNotMatch(await adopt(t, '--read-secrets', '--package', deb), /swordfish/)
    await pageIs('first swordfish')
  })
  assert.equal(
    await user.docker('--context', 'swarm', 'node', 'ls', '--format', '{{.Hostname}} {{.Status}} {{.ManagerStatus}}'),
    'm1 Ready Leader\nm2 Ready \nm3 Ready',
  )
  for (const node of NODES) assert.equal(await machines.sh(node, `${DOCKERD} ps -q`), '')
  await write('docker', 'second')
  assert.equal(await backedUp(), 'second')
  await pageIs('second swordfish')
})

test('it returns to Docker with the data written meanwhile', options, async t => {
  await watchingPage(t, async () => {
    await adopt(t, '--back')
    await pageIs('second swordfish')
  })
  for (const node of NODES) assert.equal(await machines.sh(node, 'docker ps -q'), '')
  await write(DOCKERD, 'third')
  await pageIs('third swordfish')
})

test('it is adopted again after ctrl-C, and finished', options, async t => {
  await watchingPage(t, async () => {
    assert.match(
      await user.interruptAt(/copying the volume/, adoptCommand()),
      /Interrupted\.\nshop may be down until .* --back --stack shop HOST\.\.\.\nRun the same command again/,
    )
    await adopt(t)
    await pageIs('third swordfish')
  })
  await watchingPage(t, async () => {
    assert.match(await adopt(t, '--finish'), /Kept until you delete it: \/var\/lib\/docker on m3/)
    await pageIs('third swordfish')
  })
  for (const node of NODES)
    assert.equal(
      await machines.sh(
        node,
        'for ask in is-active is-enabled; do systemctl $ask docker docker.socket containerd || :; done',
      ),
      'inactive\ninactive\ninactive\ndisabled\ndisabled\ndisabled',
    )
  await machines.sh(3, 'systemctl restart shoal')
  for (const node of NODES) assert.match(await machines.sh(node, `${DOCKERD} ps`), /^CONTAINER ID/)
  assert.match(await adopt(t, '--finish'), /Nothing to finish/)
  await pageIs('third swordfish')
  assert.equal(await machines.sh(3, 'cat /var/lib/docker/volumes/shop_data/_data/index.html'), 'third')
})

test("containers that mount dockerd's volumes see what is written after the finish", options, async () => {
  await write('docker', 'fourth')
  assert.equal(await backedUp(), 'fourth')
  const read = `docker run --rm -v /var/lib/docker/volumes:/volumes busybox ${READ_VOLUME}`
  assert.equal(await machines.sh(3, read), 'fourth')
  assert.equal(await machines.sh(3, `rm /var/lib/shoal/adopted-root; ${read}`), 'fourth', 'as 0.2.0 leaves a host')
})

test("a log shipper on the host finds the logs in dockerd's folder", options, async () => {
  const id = await machines.sh(3, 'docker ps -qf name=shop_backup')
  assert.match(await machines.sh(3, 'cat /var/lib/docker/containers/*/*-json.log'), new RegExp(`"log":"backup ${id}`))
  assert.equal(await machines.sh(3, 'find /var/lib/docker/containers -xtype l'), '', 'links to removed containers')
})
