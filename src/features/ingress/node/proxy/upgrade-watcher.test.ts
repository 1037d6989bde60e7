import assert from 'node:assert/strict'
import { test } from 'node:test'
import { replacedLibraries } from './upgrade-watcher.ts'

test('only libraries count as replaced, not the memory that is deleted from the start', () => {
  const maps = [
    '7f00-7f01 r--p 00000000 08:01 11    /usr/lib/libssl.so.3 (deleted)',
    '7f01-7f02 r-xp 00001000 08:01 11    /usr/lib/libssl.so.3 (deleted)',
    '7f02-7f03 r-xp 00001000 08:01 12    /usr/lib/libc.so.6',
    '7f03-7f04 r-xp 00001000 08:01 13    /usr/lib64/liblua-5.4.so;6501a2b3 (deleted)',
    '7f04-7f05 rw-s 00000000 00:01 14    /dev/zero (deleted)',
    '7f05-7f06 r-xs 00000000 08:01 15    /tmp/#15 (deleted)',
    '7f06-7f07 r-xp 00000000 00:00 0     [vdso]',
  ]
  assert.deepEqual(replacedLibraries(maps.join('\n')), ['/usr/lib/libssl.so.3', '/usr/lib64/liblua-5.4.so;6501a2b3'])
})
