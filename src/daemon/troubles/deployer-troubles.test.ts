import assert from 'node:assert/strict'
import test from 'node:test'
import { make } from '../../api/codec/codec.ts'
import { largestUserSentence } from '../../api/swarm/trouble/memory-kill.ts'
import { STACK_LABEL } from '../../api/swarm/stack.ts'
import { deployerTroubles } from './deployer-troubles.ts'

const SERVICES = ['shop_web', 'shop_db', 'bank_vault'].map(name =>
  make('Service', { id: `id-${name}`, spec: { annotations: { name, labels: { [STACK_LABEL]: name.slice(0, 4) } } } }),
)
const subjectOf = (name: string) => ({ type: 'service', id: `id-${name}`, name })

test('a deployer learns that its services are affected, but no name from outside its stacks', () => {
  const neighbour = largestUserSentence(
    make('MemoryKill', { largestUser: 'bank-batch-1', largestUserBytes: 1_500_000 }),
  )
  const troubles = [
    { subject: subjectOf('shop_web'), cause: `Killed.${neighbour} Services that wait for it: bank_vault, shop_db.` },
    { subject: subjectOf('bank_vault'), cause: 'Killed.' },
    {
      kind: 'node-down' as const,
      subject: { type: 'node', id: 'n', name: 'bank1' },
      cause: 'It ran bank_vault.',
      explains: ['replicas-missing/id-bank_vault', 'tasks-pending/id-shop_db', 'replicas-missing/id-shop_db'],
    },
  ]
  const notes = ['bank_vault', 'shop_web'].map(name => ({ subject: subjectOf(name), text: name }))
  const all = make('ListTroublesResponse', {
    list: { troubles },
    pending: troubles,
    notes,
    counts: { leader: 'bank1' },
  })
  const own = deployerTroubles(all, SERVICES, ['shop'])
  assert.doesNotMatch(JSON.stringify(own), /bank/)
  assert.deepEqual(
    own.list?.troubles.map(({ subject, cause }) => [subject?.name, cause]),
    [
      ['shop_web', 'Killed. Services that wait for it: (hidden), shop_db.'],
      ['shop_db', 'That trouble is of the kind node-down.'],
    ],
  )
  assert.deepEqual(own.pending, own.list.troubles)
  assert.deepEqual(own.notes, notes.slice(1))
})
