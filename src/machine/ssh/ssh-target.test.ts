import assert from 'node:assert/strict'
import { test } from 'node:test'
import { describeTarget, parseSshTarget } from './ssh-target.ts'

test('hosts are read as people write them', () => {
  const written = {
    ' root@192.0.2.1\r': 'root@192.0.2.1',
    'SSH://ops@web-1:2222': 'ops@web-1:2222',
    'anna@example.com@bastion': 'anna@example.com@bastion',
    'root@2001:db8::1': 'root@[2001:db8::1]',
    '[2001:db8::1]:22': '[2001:db8::1]:22',
  }
  for (const [text, clean] of Object.entries(written)) assert.equal(describeTarget(parseSshTarget(text)), clean)
})

test('what ssh or a shell could take for an option or a command is refused', () => {
  for (const text of [
    '',
    '-oProxyCommand=x',
    '-l@host',
    'a b',
    '$(id)@host',
    'root@`id`',
    'root:secret@host',
    'host/path',
  ])
    assert.throws(() => parseSshTarget(text), { code: 'bad-host' }, text)
})
