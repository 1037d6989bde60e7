import assert from 'node:assert/strict'
import { test } from 'node:test'
import { hasCode } from '../../../src/base/errors.ts'
import type { LinkInfo } from '../../kernel/links.ts'
import {
  DEFAULT_BRIDGE,
  defaultBridgeSettings,
  type DefaultBridgeOptions,
  type DefaultBridgeSurroundings,
} from './default-bridge.ts'
import { DEFAULT_ADDRESS_POOLS } from '../addresses/ipam.ts'
import type { BridgeSettings } from '../network-records.ts'

const warnings: string[] = []
const around = (more: Partial<DefaultBridgeSurroundings> = {}): DefaultBridgeSurroundings => ({
  known: undefined,
  links: [],
  addresses: [],
  pools: DEFAULT_ADDRESS_POOLS,
  taken: [],
  host: () => ({ near: [], far: [] }),
  ula: 'fd00:1:2::/48',
  warn: message => {
    warnings.push(message)
  },
  ...more,
})
const plan = (options: Partial<DefaultBridgeOptions>, more: Partial<DefaultBridgeSurroundings> = {}): BridgeSettings =>
  defaultBridgeSettings({ ...DEFAULT_BRIDGE, ...options }, around(more))
const link = (name: string, more: Partial<LinkInfo> = {}): LinkInfo => ({
  index: 1,
  name,
  kind: 'bridge',
  mac: '02:42:5e:11:7a:09',
  mtu: 1500,
  up: true,
  master: undefined,
  ...more,
})
const place = ({ name, subnet, gateway, range, isForeign }: BridgeSettings): readonly unknown[] => [
  name,
  subnet,
  gateway,
  range,
  isForeign,
]

/** As created by versions that always used docker0; its MAC derives from its address. */
const OLD: BridgeSettings = { ...plan({ bridge: 'docker0' }), name: 'docker0' }
const OURS = link('docker0', { mac: '02:42:ac:11:00:01' })
const HELD = [{ link: 'docker0', cidr: '172.17.0.1/16' }]
const port = (name: string): LinkInfo => link(name, { index: 7, kind: 'veth', master: 1 })

test('a new default bridge is shoal0 with the first free subnet, or docker0 where that is asked for', () => {
  assert.deepEqual(place(plan({})), ['shoal0', '172.17.0.0/16', '172.17.0.1', undefined, false])
  assert.deepEqual(place(plan({ bridge: 'docker0' })), ['docker0', '172.17.0.0/16', '172.17.0.1', undefined, false])
  const host = { near: ['172.17.0.0/16', '172.19.0.53/32'], far: ['172.18.0.0/16'] }
  assert.equal(plan({}, { host: () => host, taken: ['172.20.0.0/16'] }).subnet, '172.21.0.0/16')
  assert.equal(
    plan({}, { host: () => ({ near: [], far: ['172.16.0.0/12', '192.168.0.0/16'] }) }).subnet,
    '172.17.0.0/16',
    'what lies behind gateways counts while there is something else',
  )
  assert.throws(
    () => plan({ bridge: 'br7' }),
    error => hasCode(error, 'bad-daemon-config'),
  )
})

test('an installation with docker0 keeps it, unless dockerd uses it now and none of our containers does', () => {
  assert.deepEqual(
    place(plan({}, { known: OLD })),
    ['docker0', '172.17.0.0/16', '172.17.0.1', undefined, false],
    'after a boot',
  )
  assert.deepEqual(place(plan({}, { known: OLD, links: [OURS], addresses: HELD })), [
    'docker0',
    '172.17.0.0/16',
    '172.17.0.1',
    undefined,
    false,
  ])
  assert.deepEqual(
    place(plan({}, { known: OLD, links: [link('docker0'), port('shv1')], addresses: HELD })),
    ['docker0', '172.17.0.0/16', '172.17.0.1', undefined, true],
    'shared, and in use',
  )
  const host = (): { near: readonly string[]; far: readonly string[] } => ({ near: ['172.17.0.1/16'], far: [] })
  for (const links of [[link('docker0')], [OURS, port('veth1')]]) {
    assert.deepEqual(place(plan({}, { known: OLD, links, addresses: HELD, host })), [
      'shoal0',
      '172.18.0.0/16',
      '172.18.0.1',
      undefined,
      false,
    ])
  }
})

test('the default bridge keeps its subnet while it has containers, or while it is free and as configured', () => {
  const known = plan({})
  const links = [link('shoal0'), port('shv1')]
  const host = (): { near: readonly string[]; far: readonly string[] } => ({ near: ['172.17.0.0/16'], far: [] })
  assert.equal(plan({ bip: '10.1.0.1/24' }, { known, links, host }).subnet, '172.17.0.0/16')
  assert.match(warnings.at(-1) ?? '', /keeps 172\.17\.0\.0\/16 instead of 10\.1\.0\.1\/24/)
  assert.equal(plan({}, { known, host }).subnet, '172.18.0.0/16')
  assert.equal(
    plan({}, { known, host: () => ({ near: ['172.17.0.1/32'], far: ['172.16.0.0/12'] }) }).subnet,
    '172.17.0.0/16',
    "the host's name server is on it",
  )
  assert.equal(
    plan({}, { known: { ...known, subnet: '172.21.0.0/16', gateway: '172.21.0.1' } }).subnet,
    '172.21.0.0/16',
  )
  assert.equal(plan({}, { known, pools: [{ base: '10.201.0.0/16', size: 24 }] }).subnet, '10.201.0.0/24')
})

test('the default bridge follows bip and fixed-cidr as in dockerd', () => {
  assert.deepEqual(place(plan({ bip: '10.1.0.1/24', fixedCidr: '10.1.0.128/25' })), [
    'shoal0',
    '10.1.0.0/24',
    '10.1.0.1',
    '10.1.0.128/25',
    false,
  ])
  assert.deepEqual(
    place(plan({ fixedCidr: '10.20.0.0/16' })),
    ['shoal0', '10.20.0.0/16', '10.20.0.1', undefined, false],
    'a range alone is the subnet',
  )
  assert.deepEqual(
    place(plan({ fixedCidr: '172.17.5.0/24' }, { known: OLD })),
    ['docker0', '172.17.0.0/16', '172.17.0.1', '172.17.5.0/24', false],
    'unless the bridge holds it',
  )
  assert.deepEqual(place(plan({ bip: '10.1.0.1/24', fixedCidr: '10.20.0.0/16' })), [
    'shoal0',
    '10.1.0.0/24',
    '10.1.0.1',
    undefined,
    false,
  ])
  assert.match(warnings.at(-1) ?? '', /fixed-cidr 10\.20\.0\.0\/16 is not in the subnet 10\.1\.0\.0\/24/)
  assert.equal(
    plan({ bip: '172.17.0.1/16' }, { addresses: HELD, host: () => ({ near: ['172.17.0.1/16'], far: [] }) }).subnet,
    '172.18.0.0/16',
  )
  assert.match(warnings.at(-1) ?? '', /docker0 has/)
  assert.throws(
    () => plan({ defaultGateway: '10.9.9.9' }),
    error => hasCode(error, 'bad-daemon-config'),
  )
})

test('a bridge that another program created keeps its addresses', () => {
  const addresses = [
    { link: 'br7', cidr: '10.5.0.1/24' },
    { link: 'br7', cidr: '10.6.0.1/24' },
    { link: 'br7', cidr: 'fd00:7::1/64' },
  ]
  assert.deepEqual(place(plan({ bridge: 'br7' }, { links: [link('br7')], addresses })), [
    'br7',
    '10.5.0.0/24',
    '10.5.0.1',
    undefined,
    true,
  ])
  const other = plan({ bridge: 'br7', fixedCidr: '10.6.0.64/26', ipv6: true }, { links: [link('br7')], addresses })
  assert.deepEqual(
    [...place(other), other.ipv6?.subnet],
    ['br7', '10.6.0.0/24', '10.6.0.1', '10.6.0.64/26', true, 'fd00:7::/64'],
  )
  assert.deepEqual(place(plan({ bridge: 'docker0' }, { links: [link('docker0')], addresses: HELD })), [
    'docker0',
    '172.17.0.0/16',
    '172.17.0.1',
    undefined,
    true,
  ])
})
