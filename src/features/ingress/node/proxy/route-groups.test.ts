import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { IngressBackend } from './ingress-state.ts'
import { assignServerSlots, routeGroups } from './route-groups.ts'

function backend(serviceName: string, path: string, weight?: number): IngressBackend {
  const middlewares = weight === undefined ? {} : { weight }
  return {
    serviceId: serviceName,
    serviceName,
    route: { host: 'a.test', path, port: 80, protocol: 'http', tls: 'off', redirect: false, middlewares },
    addresses: [serviceName],
  }
}

function addressesOf(...backends: readonly IngressBackend[]): readonly (readonly string[])[] {
  return routeGroups(backends).map(({ members }) => members.flatMap(({ addresses }) => addresses))
}

test('services share a path only with weights, in whatever spelling', () => {
  assert.deepEqual(addressesOf(backend('b', '/x', 1), backend('a', '/%78', 2)), [['a', 'b']])
  assert.deepEqual(addressesOf(backend('b', '/x'), backend('a', '//x')), [['b']])
  assert.deepEqual(addressesOf(backend('b', '/x'), backend('a', '/y')), [['b'], ['a']])
})

test('a new task does not take the slot that an old one leaves in the same change', () => {
  const groupOf = (...addresses: readonly string[]) => ({ name: 'web', members: [{ port: 80, addresses }] })
  const after = assignServerSlots(groupOf('b', 'c'), assignServerSlots(groupOf('a', 'b')))
  assert.deepEqual(
    after.map(({ address }) => address),
    ['', 'b', 'c', ''],
  )
})
