import assert from 'node:assert/strict'
import { test } from 'node:test'
import { VERSION } from '../../base/version.ts'
import { make, type Draft } from '../codec/codec.ts'
import {
  CAPABILITY,
  capabilityOf,
  OWN_CAPABILITY,
  refuseUnsupported,
  supports,
  versionNeeded,
  withVersions,
} from './capability.ts'
import { nodeMeetsConstraints } from './constraint.ts'
import type { Node, NodeDescription } from '../generated/objects.ts'

const nodeOf = (description: Draft<NodeDescription>): Node =>
  make('Node', { id: 'n', description: { hostname: 'h', engineVersion: '0.1.0', ...description } })
// What commits b26646b, 0811581 and 4bd95a0d report.
const FIRST = {}
const SECOND = { followsRoot: true, keepsStacks: true }
const THIRD = { ...SECOND, keepsVolumes: true, keepsClusterVolumes: true, fetchesPushedImages: true }

test('nodes that report no number get one by their booleans, and are told apart by their version', () => {
  const nodes = [FIRST, SECOND, THIRD].map(nodeOf)
  assert.deepEqual(nodes.map(capabilityOf), [1, 2, 3])
  assert.equal(withVersions(nodes), 'h (0.1.0-pre.1), h (0.1.0-pre.2), h (0.1.0)')
  assert.deepEqual(
    nodes.map(node => [supports(node, 'stacks'), supports(node, 'pushed-images'), supports(node, 'resources')]),
    [
      [false, false, false],
      [true, false, false],
      [true, true, false],
    ],
  )
})

test('this version still reports the booleans, and is recognized after a leader of 0.1.0 dropped its number', () => {
  const { capability, ...booleans } = OWN_CAPABILITY
  assert.deepEqual([capability, booleans], [CAPABILITY, THIRD])
  assert.ok(supports(nodeOf({ ...booleans, engineVersion: '0.2.0+1a2b3c4d' }), 'resources'))
})

test('a number counts more than the booleans, also one of a later version', () => {
  assert.ok(supports(nodeOf({ capability: CAPABILITY + 1 }), 'resources'))
  assert.equal(versionNeeded(CAPABILITY + 1), 'a later version of Shoal')
  assert.ok(!supports(make('Node', { id: 'never-connected' }), 'services'))
})

test('the newest number belongs to no version after this one', () => {
  const version = versionNeeded(CAPABILITY).split(' ')[1] ?? ''
  assert.ok(version.localeCompare(VERSION, 'en', { numeric: true }) <= 0, version)
})

test('a node below the oldest supported number is refused', () => {
  refuseUnsupported(nodeOf(FIRST))
  assert.throws(() => refuseUnsupported(nodeOf({ capability: 0 })), { code: 'node-too-old' })
})

test('a constraint on the version matches each of its builds', () => {
  for (const build of ['1a2b3c4d', '1a2b3c4d.dirty', 'src.1a2b3c4d'])
    assert.ok(nodeMeetsConstraints(['engine.version==0.2.0'], nodeOf({ engineVersion: `0.2.0+${build}` })), build)
})
