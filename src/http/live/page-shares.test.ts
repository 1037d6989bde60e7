import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Role } from '../../api/dashboard/access.ts'
import { PageQuota, PERSON_PAGES_MAX } from './live-feed.ts'

function takeAll(shares: PageQuota, role: Role, nameOf: (count: number) => string): readonly Disposable[] {
  const places: Disposable[] = []
  for (;;) {
    const place = shares.take(role, nameOf(places.length))
    if (typeof place === 'string') return places
    places.push(place)
  }
}

test('one viewer leaves pages for other viewers, and gets a closed one back', () => {
  const shares = new PageQuota()
  const places = takeAll(shares, 'viewer', () => 'vic')
  assert.equal(places.length, PERSON_PAGES_MAX)
  assert.equal(shares.take('viewer', 'vic'), 'you have 16 pages open; close one of them')
  assert.equal(typeof shares.take('viewer', 'vera'), 'object')
  places[0]?.[Symbol.dispose]()
  assert.equal(takeAll(shares, 'viewer', () => 'vic').length, 1)
})

test('all people of a role together leave pages for the higher roles', () => {
  const shares = new PageQuota()
  const counts = (['viewer', 'operator', 'admin'] as const).map(role => takeAll(shares, role, String).length)
  assert.deepEqual(counts, [48, 8, 8])
})
