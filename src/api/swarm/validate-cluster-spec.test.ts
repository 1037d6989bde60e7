import assert from 'node:assert/strict'
import { test } from 'node:test'
import { make } from '../codec/codec.ts'
import { defaultClusterSpec } from './default-cluster-spec.ts'
import type { ClusterSpec } from '../generated/specs.ts'
import { validateAddressPools, validateClusterSpec, validateDataPathPort } from './validate-cluster-spec.ts'

const HOUR_NS = 3_600_000_000_000

test('the default cluster settings, and certificate expiries from one hour on, are accepted', () => {
  for (const nodeCertExpiryNs of [defaultClusterSpec().nodeCertExpiryNs, HOUR_NS, 0])
    validateClusterSpec({ ...defaultClusterSpec(), nodeCertExpiryNs })
})

test("a certificate expiry under an hour is refused with Docker's message", () => {
  for (const nodeCertExpiryNs of [HOUR_NS - 1, 1, -1]) {
    assert.throws(() => validateClusterSpec({ ...defaultClusterSpec(), nodeCertExpiryNs }), {
      kind: 'invalid-argument',
      message: 'minimum certificate expiry time is: 1h0m0s',
    })
  }
})

test('an external CA must use cfssl over https, and a heartbeat period must not be negative', () => {
  const withAuthority = (protocol: string, url: string): ClusterSpec => ({
    ...defaultClusterSpec(),
    externalCas: [{ protocol, url, options: {}, caCertPem: '' }],
  })
  validateClusterSpec(withAuthority('cfssl', 'https://ca/api/v1/cfssl/sign'))
  assert.throws(() => validateClusterSpec(withAuthority('acme', 'https://ca')), { code: 'invalid-spec' })
  assert.throws(() => validateClusterSpec(withAuthority('cfssl', 'http://ca')), { code: 'invalid-spec' })
  assert.throws(() => validateClusterSpec({ ...defaultClusterSpec(), heartbeatPeriodNs: -1 }), { code: 'invalid-spec' })
})

test('the election tick must exceed the heartbeat tick', () => {
  const withTicks = (electionTick: number, heartbeatTick: number): ClusterSpec => ({
    ...defaultClusterSpec(),
    raft: make('RaftConfig', { electionTick, heartbeatTick }),
  })
  for (const [election, heartbeat] of [
    [3, 1],
    [0, 0],
    [0, 9],
    [2, 0],
  ] as const)
    validateClusterSpec(withTicks(election, heartbeat))
  for (const [election, heartbeat] of [
    [1, 1],
    [1, 0],
    [0, 10],
    [5, 6],
  ] as const) {
    assert.throws(() => validateClusterSpec(withTicks(election, heartbeat)), {
      code: 'invalid-spec',
      message: 'ElectionTick must be greater than HeartbeatTick',
    })
  }
})

test('the data path port is refused in the ranges of system services and ephemeral ports', () => {
  for (const port of [0, 1024, 4789, 49_151]) validateDataPathPort(port)
  for (const port of [80, 1023, 49_152, 70_000])
    assert.throws(() => validateDataPathPort(port), {
      code: 'invalid-spec',
      message: `Datapath port number is not in valid range (1024-49151) : ${port}`,
    })
})

test('address pools must have room for a network of the requested size', () => {
  for (const [pools, size] of [
    [[], 0],
    [['10.50.0.0/16'], 0],
    [['10.50.0.0/16', '10.60.0.0/24'], 29],
    [['10.0.0.0/8'], 8],
  ] as const)
    validateAddressPools(pools, size)
  assert.throws(() => validateAddressPools(['10.50.0.0/16'], 30), {
    code: 'invalid-spec',
    message: 'subnet size is out of range: 30',
  })
  assert.throws(() => validateAddressPools(['10.50.0.0/28'], 0), {
    code: 'invalid-spec',
    message: 'invalid CIDR: "10.50.0.0/28". Subnet size is too small for pool: 24',
  })
  assert.throws(() => validateAddressPools(['ten'], 0), { code: 'invalid-spec', message: 'invalid CIDR address: ten' })
})
