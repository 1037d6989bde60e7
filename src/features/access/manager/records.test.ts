import assert from 'node:assert/strict'
import { test } from 'node:test'
import { createTestStore } from '../../../../manager/store/test-store.ts'
import { make } from '../../../api/codec/codec.ts'
import type { ChangeAccessRequest } from '../../../api/generated/access.ts'
import { changeAccess, readAccessState } from './records.ts'

/** Each token, and the one that it was created with. */
const CREATORS = { root: '', old: 'root', next: 'old', ci: 'next', other: 'old', stranger: '' }

async function tokensAfter(request: Partial<ChangeAccessRequest>): Promise<string> {
  const { store } = await createTestStore()
  const change = (fields: Partial<ChangeAccessRequest>): Promise<void> =>
    store.update(tx => changeAccess(tx, { removedIds: [], ...fields }, 0))
  for (const [id, creator] of Object.entries(CREATORS))
    await change({
      token: make('AccessToken', { id, name: id, digest: Buffer.from(id), expiresAtMs: 1, creatorIds: [creator] }),
    })
  await change(request)
  const { tokens } = readAccessState(store.view())
  return Object.keys(CREATORS)
    .filter(id => tokens.some(token => token.id === id))
    .join(' ')
}

test('a token takes along what was created with it, whether its creator or a stranger removes it', async () => {
  for (const callerId of [undefined, 'root', 'stranger'])
    assert.equal(await tokensAfter({ removedIds: ['old'], callerId }), 'root stranger')
})

test('a token that removes its creator stays valid, with its own successors', async () => {
  assert.equal(await tokensAfter({ removedIds: ['old'], callerId: 'next' }), 'root next ci stranger')
  assert.equal(await tokensAfter({ removedIds: ['root'], callerId: 'ci' }), 'ci stranger')
})

test('the successors of a token that removes itself stay valid', async () => {
  assert.equal(await tokensAfter({ removedIds: ['old'], callerId: 'old' }), 'root next ci other stranger')
})

test('a person keeps the ten newest sessions, until the settings of single sign-on change', async () => {
  const { store } = await createTestStore()
  const change = (fields: Partial<ChangeAccessRequest>): Promise<void> =>
    store.update(tx => changeAccess(tx, { removedIds: [], ...fields }, 0))
  const ids = (): readonly string[] => readAccessState(store.view()).tokens.map(({ id }) => id)
  await change({
    signOn: make('SignOn', { id: 'first' }),
    token: make('AccessToken', { id: 'guest', name: 'ada', expiresAtMs: 1 }),
  })
  for (const [createdAtMs, name] of ['vic', ...Array<string>(11).fill('ada')].entries())
    await change({
      token: make('AccessToken', {
        id: `${name}${createdAtMs}`,
        name,
        createdAtMs,
        expiresAtMs: 99,
        signOnId: 'first',
      }),
    })
  assert.deepEqual([ids().length, ids().includes('ada1'), ids().includes('vic0')], [12, false, true])
  await change({ signOn: make('SignOn', { id: 'second' }) })
  assert.deepEqual(ids(), ['guest'])
})
