import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { AttachableNetwork } from './attachable-network.ts'
import type { NetworkedContainer } from './container-networks.ts'
import { withLinkNames } from './link-names.ts'
import { LINK_NAME_OPTION, type Joining } from './sandboxes.ts'

const COMPOSE = { composeLinks: { mayRoute: false } }
const ROUTER = { composeLinks: { mayRoute: true } }

/** @param networks names, with `=LINK` for one that asks for an interface name */
function linksOf(networks: string, container: Pick<NetworkedContainer, 'composeLinks'>): string {
  const joinings = networks.split(' ').map((word): Joining => {
    const [name = '', link] = word.split('=')
    const facts = { isInternal: name === 'internal', hasWayOut: /^(gateway|lan)/.test(name) }
    return {
      network: { id: name, name, linkPrefix: 'eth', ...facts } as AttachableNetwork,
      settings: { DriverOpts: link ? { [LINK_NAME_OPTION]: link } : {}, GwPriority: Number(name === 'lan2') },
      isHidden: name === 'gateway',
    }
  })
  return withLinkNames(joinings, container, id => id === 'ingress')
    .map(({ link }) => link)
    .join(' ')
}

test('other containers number their interfaces in order, around the names that they ask for', () => {
  assert.equal(linksOf('ingress web gateway', {}), 'eth0 eth1 eth2')
  assert.equal(linksOf('ingress web=eth0 gateway', {}), 'eth1 eth0 eth2')
})

test("under Compose, eth0 is the way out, and the project's networks follow by name", () => {
  assert.equal(linksOf('ingress web db gateway', COMPOSE), 'eth3 eth2 eth1 eth0')
  assert.equal(linksOf('ingress app lan1 lan2', COMPOSE), 'eth3 eth1 eth2 eth0')
  assert.equal(linksOf('internal', COMPOSE), 'eth0')
})

test("a network gets the name that it asks for, except that a router's eth0 is the way out", () => {
  assert.equal(linksOf('ingress web=eth0 gateway', COMPOSE), 'eth2 eth0 eth1')
  assert.equal(linksOf('ingress vpn=eth0 web=eth1 gateway', ROUTER), 'eth3 eth2 eth1 eth0')
  assert.equal(linksOf('web=net0 gateway', ROUTER), 'net0 eth0')
  assert.equal(linksOf('internal=eth0 web gateway', ROUTER), 'eth0 eth2 eth1')
  assert.equal(linksOf('web=eth0 lan1', ROUTER), 'eth0 eth1')
})
