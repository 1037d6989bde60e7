/**
 * Encrypted networks between machines whose own kernels have WireGuard, beside a plain one: the packets that a
 * neighbour on their network can read, the packets that it can send them, and requests while the keys change.
 */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { eventually } from '../../support/until.ts'
import { whatPasses } from './capture.ts'
import type { Machines } from './machines.ts'

const WAIT_MS = 300_000
const TEXT = 'the price is 4711'
const NETWORKS = [
  { name: 'sealed', options: '--opt encrypted', subnet: '10.7.1' },
  { name: 'open', options: '', subnet: '10.7.2' },
] as const
type Network = (typeof NETWORKS)[number]
const [SEALED, OPEN] = NETWORKS
/** The folder of the networks' namespaces on each machine. */
const NAMESPACES = '/run/shoal/netns'

/** Tests for a cluster of machine 1, its manager, and machine 2, which both have the image busybox. */
export function encryptionTests(
  cluster: () => Machines,
  options: { readonly skip: string | false; readonly timeout: number },
): void {
  /** A service on machine 2 that serves the text, and a container on machine 1 that can call it. */
  async function serve({ name, options, subnet }: Network): Promise<void> {
    await cluster().sh(
      1,
      `docker network create -d overlay --attachable --subnet ${subnet}.0/24 ${options} ${name}
    docker service create -d --name answers-${name} --network ${name} --constraint node.hostname==m2 busybox \\
      sh -c 'echo ${TEXT} >/www/index.html; exec httpd -f -p 80 -h /www'
    docker run -d --name client-${name} --network ${name} busybox sleep 100000`,
    )
  }
  async function addressOf({ name, subnet }: Network): Promise<string> {
    const format = '{{range .Endpoint.VirtualIPs}}{{.Addr}} {{end}}'
    const addresses = await cluster().sh(1, `docker service inspect -f '${format}' answers-${name}`)
    return (
      addresses
        .split(' ')
        .find(each => each.startsWith(`${subnet}.`))
        ?.split('/')[0] ?? ''
    )
  }
  async function tunnelOf({ name }: Network): Promise<number> {
    const option = '{{index .Options "com.docker.network.driver.overlay.vxlanid_list"}}'
    return Number(await cluster().sh(1, `docker network inspect -f '${option}' ${name}`))
  }
  async function ask(network: Network): Promise<void> {
    const address = await addressOf(network)
    const answer = await eventually(`the service on ${network.name} answers`, WAIT_MS, async () =>
      cluster().sh(1, `docker exec client-${network.name} wget -qO- http://${address}`),
    )
    assert.equal(answer, TEXT)
  }

  test(
    'an encrypted network hides its traffic from a neighbour that reads along, a plain one does not',
    options,
    async t => {
      for (const network of NETWORKS) {
        const { text, ports, tunnels } = await whatPasses(cluster(), async () => {
          await serve(network)
          await ask(network)
        })
        t.diagnostic(`${network.name}: UDP to ports ${ports.join(', ')}; tunnels ${tunnels.join(', ')}`)
        assert.equal(text.includes(TEXT), network === OPEN, network.name)
        assert.equal(tunnels.includes(await tunnelOf(network)), network === OPEN, network.name)
        assert.deepEqual(
          ports.filter(port => ![4787, 4788, 4789].includes(port)),
          [],
        )
      }
      // The kernel's own, not the program that stands in for it.
      for (const machine of [1, 2]) assert.match(await cluster().sh(machine, 'lsmod'), /^wireguard /m)
    },
  )

  /** Packets that came through the network's tunnel to machine 2. */
  async function received({ name }: Network): Promise<number> {
    const id = await cluster().sh(1, `docker network inspect -f '{{.Id}}' ${name}`)
    const shown = await cluster().sh(2, `nsenter --net=${NAMESPACES}/ov-${id} ip -s -j link show vx0`)
    const [link] = JSON.parse(shown) as readonly { readonly stats64: { readonly rx: { readonly packets: number } } }[]
    assert(link !== undefined, shown)
    return link.stats64.rx.packets
  }
  /** Sends frames through a tunnel with the network's id, as any machine beside them can make one. */
  async function sendFromOutside(network: Network): Promise<void> {
    const { name, subnet } = network
    const id = await tunnelOf(network)
    const link = `to-${name}`
    for (const command of [
      `link add ${link} type vxlan id ${id} dstport 4789 remote ${cluster().address(2)} dev br0`,
      `address add ${subnet}.200/24 dev ${link}`,
      `link set ${link} up`,
    ])
      assert.equal((await cluster().beside('ip', ...command.split(' '))).status, 0, command)
    await cluster().beside('ping', '-c', '3', '-W', '1', await addressOf(network))
    await cluster().beside('ip', 'link', 'del', link)
  }

  test(
    'an encrypted network drops frames from outside that carry its id, a plain one takes them',
    options,
    async () => {
      // With closed ports, the firewall would drop the frames of both networks.
      await cluster().sh(1, 'shoal swarm update --closed-ports false')
      const before = { sealed: await received(SEALED), open: await received(OPEN) }
      await eventually('they reach the plain network', WAIT_MS, async () => {
        await sendFromOutside(OPEN)
        return (await received(OPEN)) > before.open ? true : undefined
      })
      await sendFromOutside(SEALED)
      assert.equal(await received(SEALED), before.sealed)
      await ask(SEALED)
      await cluster().sh(1, 'shoal swarm update --closed-ports true')
    },
  )

  test('an encrypted network loses no request while the machines change their keys', options, async t => {
    const address = await addressOf(SEALED)
    const devices = async (): Promise<readonly string[]> =>
      Promise.all(
        [1, 2].map(async machine =>
          cluster().sh(
            machine,
            `nsenter --net=${NAMESPACES}/encrypted ip -br link show type wireguard | cut -d' ' -f1`,
          ),
        ),
      )
    const before = await devices()
    await cluster().sh(
      1,
      `docker exec -d client-sealed sh -c 'while [ ! -e /tmp/over ]; do
      wget -qO- http://${address} >/dev/null && echo answered || echo lost; sleep 0.1; done >/tmp/requests
      echo >/tmp/done'
    shoal swarm update --renew-network-keys`,
    )
    await eventually('both have one key, and it is another one', WAIT_MS, async () => {
      const now = await devices()
      return now.every((names, at) => !names.includes('\n') && names !== before[at]) ? true : undefined
    })
    const seen = await cluster().sh(
      1,
      `docker exec client-sealed sh -c \
        'touch /tmp/over; until [ -e /tmp/done ]; do sleep 0.1; done; cat /tmp/requests'`,
    )
    const count = (word: string): number => seen.split('\n').filter(line => line === word).length
    t.diagnostic(`${count('answered')} requests were answered`)
    assert(count('answered') > 0)
    assert.equal(count('lost'), 0)
    await cluster().sh(1, 'docker rm -f client-sealed client-open; docker service rm answers-sealed answers-open')
  })
}
