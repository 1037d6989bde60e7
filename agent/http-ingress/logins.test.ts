import assert from 'node:assert/strict'
import { test } from 'node:test'
import { readUsers } from './logins.ts'

const BCRYPT = '$2y$12$abcdefghijklmnopqrstuuqflPDzB6gcMhKa1rZqKiun2YGL5sa2u'

test('of the lines of htpasswd those count that HAProxy can check in time', () => {
  const lines = [
    `ann:${BCRYPT}`,
    'ann:{SHA}5en6G6MezRroT3XKqkdPOmY/BfQ=',
    `slow:${BCRYPT.replace('$12$', '$13$')}`,
    'slower:$6$rounds=999999999$salt$x',
    ' bob:$5$salt$x:comment\r',
    'plain:secret',
    '# note',
    ':$5$salt$x',
    'none',
    '',
  ]
  assert.deepEqual(readUsers(lines), [
    { name: 'ann', hash: BCRYPT },
    { name: 'bob', hash: '$5$salt$x' },
  ])
})
