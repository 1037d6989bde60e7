import assert from 'node:assert/strict'
import test from 'node:test'
import { make } from '../codec/codec.ts'
import { nodeMeetsConstraints, parseConstraints } from './constraint.ts'
import type { Node } from '../generated/objects.ts'

const NODE: Node = make('Node', {
  id: 'n1',
  role: 'manager',
  status: { state: 'ready', addr: '10.1.2.3:2377' },
  spec: { annotations: { labels: { Disk: 'SSD' } } },
  description: {
    hostname: 'Alpha',
    platform: { os: 'linux', architecture: 'x86_64' },
    engineLabels: { zone: 'a' },
    engineVersion: '20.10.24+dfsg1',
  },
})
const meets = (...expressions: string[]): boolean => nodeMeetsConstraints(expressions, NODE)

test('each constraint key compares its field, ignoring case in keys, values and label names', () => {
  for (const met of [
    'node.id==n1',
    'node.id == N1',
    'NODE.hostname==alpha',
    'node.role==manager',
    'node.role != worker',
    'node.platform.os==Linux',
    'node.platform.arch==x86_64',
    'node.labels.Disk==ssd',
    'engine.labels.zone==A',
    'node.labels.none!=x',
  ])
    assert.equal(meets(met), true, met)
  for (const missed of [
    'node.id==n2',
    'node.role!=manager',
    'node.platform.arch==amd64',
    'node.labels.disk==ssd',
    'node.labels.none==x',
  ]) {
    assert.equal(meets(missed), false, missed)
  }
})

test('a constraint with an unknown key never matches', () => {
  assert.equal(meets('node.colour==red'), false)
  assert.equal(meets('node.colour!=red'), false)
})

test('the constraint node.ip accepts an address or a CIDR', () => {
  assert.equal(meets('node.ip==10.1.2.3'), true)
  assert.equal(meets('node.ip==10.1.0.0/16'), true)
  assert.equal(meets('node.ip!=10.1.0.0/16'), false)
  assert.equal(meets('node.ip==10.2.0.0/16'), false)
  assert.equal(meets('node.ip==fd00::/8'), false)
  assert.equal(meets('node.ip!=nonsense'), false)
})

test('a node must meet all constraints, and always meets an empty list', () => {
  assert.equal(meets('node.id==n1', 'node.role==worker'), false)
  assert.equal(meets(), true)
})

test('the == operator does not expand globs', () => assert.equal(meets('node.hostname==Al*'), false))

test('the error for a malformed constraint names it', () => {
  const messageOf = (expression: string): string => {
    try {
      parseConstraints([expression])
    } catch (error) {
      return (error as Error).message
    }
    return ''
  }
  assert.equal(
    messageOf('node.id = a'),
    "constraint expected one operator from ==, !=, in, not in, <, <=, >, >=: 'node.id = a'",
  )
  assert.equal(messageOf('1x==a'), "key '1x' is invalid")
  assert.equal(messageOf('node.id=='), "value '' is invalid")
  assert.equal(messageOf('node.id==a,b'), "value 'a,b' is invalid")
  assert.equal(messageOf('node.role=worker'), 'constraint expected one operator from ==, !=')
  assert.match(messageOf('node.label.zone in (a)'), /^key 'node.label.zone' is unknown/)
  assert.match(messageOf('node.labels.zone == "a"'), /^value '"a"' is invalid: .* without quotes$/)
  assert.match(messageOf('node.labels.zone in a, b'), /^list 'a, b' is invalid: in takes values in parentheses/)
  assert.match(messageOf('node.labels.zone not in (a,,b)'), /^list '\(a,,b\)' is invalid/)
  assert.match(messageOf('node.labels.disk >= big'), /^value 'big' is invalid: >= takes a number/)
  assert.match(messageOf('service.name > a'), /^operator '>' is invalid for service.name/)
  assert.match(messageOf('service.image == a'), /^key 'service.image' is invalid/)
  assert.match(messageOf('service.name == a within zone'), /^'zone' is invalid after within/)
})

test('in and not in accept values and patterns, and a missing label is in no list', () => {
  for (const met of [
    'node.labels.Disk in (hdd, ssd)',
    'node.labels.Disk in (S*)',
    'node.hostname IN (al?ha)',
    'node.labels.Disk in (*)',
    'node.labels.none not in (*)',
    'node.labels.Disk not in (hdd, nvme)',
    'node.hostname notin (beta-*)',
    'node.ip in (10.2.0.0/16, 10.1.0.0/16)',
    'node.ip not in (10.2.0.0/16)',
  ])
    assert.equal(meets(met), true, met)
  for (const missed of [
    'node.labels.Disk in (hdd)',
    'node.labels.none in (*)',
    'node.labels.Disk not in (*s?)',
    'node.hostname in (a, al)',
    'node.ip not in (10.1.2.3)',
  ])
    assert.equal(meets(missed), false, missed)
})

test('constraints compare numbers, sizes and versions by value', () => {
  const compares = (label: string, expression: string): boolean =>
    nodeMeetsConstraints([expression], {
      ...NODE,
      spec: { availability: 'active', role: 'worker', annotations: { name: '', labels: { x: label } } },
    })
  for (const [label, expression] of [
    ['500', 'node.labels.x >= 500'],
    ['1000', 'node.labels.x>500'],
    ['1.5', 'node.labels.x < 2'],
    ['1T', 'node.labels.x >= 500G'],
    ['512000M', 'node.labels.x >= 500GiB'],
    ['5.10.0', 'node.labels.x >= 5.9.0'],
    ['v1.28', 'node.labels.x < v1.30'],
  ] as const)
    assert.equal(compares(label, expression), true, `${label}: ${expression}`)
  for (const [label, expression] of [
    ['', 'node.labels.x >= 0'],
    ['many', 'node.labels.x < 5'],
    ['499G', 'node.labels.x >= 500G'],
    ['1.2.3-rc1', 'node.labels.x > 1.2.3'],
  ] as const)
    assert.equal(compares(label, expression), false, `${label}: ${expression}`)
  assert.equal(meets('engine.version >= 20.10'), true)
  assert.equal(meets('engine.version >= 20.11'), false)
  assert.equal(meets('node.labels.none < 5'), false)
})

test('constraints about services are ignored here, and left to the scheduler', () =>
  assert.equal(meets('service.name == db'), true))
