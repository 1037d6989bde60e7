import assert from 'node:assert/strict'
import { test } from 'node:test'
import { htpasswdLines, readHtpasswd, decodeTextFile, unusableLines } from './htpasswd.ts'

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
  assert.deepEqual(readHtpasswd(lines), [
    { name: 'ann', hash: BCRYPT },
    { name: 'bob', hash: '$5$salt$x' },
  ])
})

test('a user who is commented out has no login under any name', () => {
  const lines = ['#bob', '# carl', '#\tdora', '  #emil', '\ufeff#fay', 'ada'].map(name => `${name}:${BCRYPT}`)
  assert.deepEqual(readHtpasswd(lines), [{ name: 'ada', hash: BCRYPT }])
  assert.deepEqual(unusableLines(lines), [])
})

test('a file is read as editors save it, and lines without a login are told by number', () => {
  const names = ['ada', "o'neil", 'jürgen k', 'a#b', '$HOME']
  const lines = [...names.map(name => `${name}:${BCRYPT} \t`), '', `a\tb:${BCRYPT}`, 'plain:secret']
  for (const end of ['\n', '\r\n', '\r'])
    for (const encoding of ['utf8', 'utf16le'] as const) {
      const read = htpasswdLines(decodeTextFile(Buffer.from(`\ufeff${lines.join(end)}`, encoding)))
      assert.deepEqual(
        readHtpasswd(read),
        names.map(name => ({ name, hash: BCRYPT })),
      )
      assert.deepEqual(unusableLines(read), [7, 8])
    }
})
