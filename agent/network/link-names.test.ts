import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { AttachableNetwork } from './attachable-network.ts'
import type { NetworkedContainer } from './container-networks.ts'
import { withLinkNames } from './link-names.ts'
import { LINK_NAME_OPTION, type Joining } from './sandboxes.ts'

const COMPOSE = { composeLinks: { mayRoute: false } }
const ROUTER = { composeLinks: { mayRoute: true } }
const ONE = { composeLinks: { mayRoute: false, hasOneAddress: true } }
const ONE_ROUTER = { composeLinks: { mayRoute: true, hasOneAddress: true } }

type Container = Pick<NetworkedContainer, 'composeLinks'>

/** @param networks names, with `=LINK` for one that asks for an interface name; `out` is the overlay of `uplink` */
function named(networks: string, container: Container): readonly Joining[] {
  const joinings = networks.split(' ').map((word): Joining => {
    const [name = '', link] = word.split('=')
    const facts = { isInternal: name === 'internal', hasWayOut: /^(gateway|uplink|lan)/.test(name) }
    return {
      network: { id: name, name, linkPrefix: 'eth', ...facts } as AttachableNetwork,
      settings: { DriverOpts: link ? { [LINK_NAME_OPTION]: link } : {}, GwPriority: Number(name === 'lan2') },
      isHidden: name === 'gateway' || name === 'uplink',
      ...(name === 'uplink' && { uplinkOf: { id: 'out', sandboxPath: '' } }),
      ...(name === 'out' && { leadsOut: { gateway: '10.0.1.1', gateway6: '', outerMtu: 1500 } }),
    }
  })
  return withLinkNames(joinings, container, id => id === 'ingress')
}

function linksOf(networks: string, container: Container): string {
  return named(networks, container)
    .map(({ link }) => link)
    .join(' ')
}

function orderOf(networks: string, container: Container): string {
  return named(networks, container)
    .map(({ network, link }) => `${network.name}=${link ?? ''}`)
    .join(' ')
}

test("with one address, networks come by name and the ingress network last, but a router's way out first", () => {
  assert.equal(orderOf('ingress db out uplink', ONE_ROUTER), 'out=eth0 db=eth1 ingress=eth2 uplink=')
  assert.equal(orderOf('out db=eth0 uplink gateway', ONE), 'db=eth0 out=eth1 gateway=eth2 uplink=')
  assert.equal(orderOf('ingress out internal uplink', ONE), 'internal=eth0 out=eth1 ingress=eth2 uplink=')
  assert.equal(orderOf('app lan1 lan2', ONE), 'lan2=eth0 app=eth1 lan1=eth2')
  assert.equal(orderOf('ingress app lan1', ONE_ROUTER), 'lan1=eth0 app=eth1 ingress=eth2')
})

test('if no overlay leads out, only a router has the gateway bridge as eth0', () => {
  assert.equal(orderOf('ingress internal gateway', ONE), 'internal=eth0 gateway=eth1 ingress=eth2')
  assert.equal(linksOf('ingress internal gateway', ONE_ROUTER), 'eth2 eth1 eth0')
})

test('other containers number their interfaces in order, around the names that they ask for', () => {
  assert.equal(linksOf('ingress web gateway', {}), 'eth0 eth1 eth2')
  assert.equal(linksOf('ingress web=eth0 gateway', {}), 'eth1 eth0 eth2')
})

test("in the layout of 0.5.0, eth0 is the way out, and the project's networks follow by name", () => {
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
