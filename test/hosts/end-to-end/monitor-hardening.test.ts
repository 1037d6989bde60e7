import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { test } from 'node:test'
import { MONITOR_PATH } from '../../support/monitor-path.ts'

test('the monitor is static and position-independent, with full RELRO and no executable stack', () => {
  const elf = execFileSync('readelf', ['--wide', '--file-header', '--segments', '--dynamic', MONITOR_PATH], {
    encoding: 'utf8',
  })
  assert.match(elf, /Type:\s+DYN/)
  assert.doesNotMatch(elf, /INTERP|\(NEEDED\)|TEXTREL|RWE/)
  assert.match(elf, /GNU_STACK.* RW /)
  assert.match(elf, /GNU_RELRO/)
  assert.match(elf, /\(FLAGS\)\s+BIND_NOW/)
})

/** The static C library has stack checks of its own, so they prove nothing: the compiler records its flags instead. */
test('the monitor was compiled with stack protection and checked calls', () => {
  const flags = execFileSync('readelf', ['--string-dump=.GCC.command.line', MONITOR_PATH], { encoding: 'utf8' })
  for (const flag of ['-fstack-protector-strong', '-fstack-clash-protection']) assert.ok(flags.includes(flag), flags)
  const texts = execFileSync('strings', [MONITOR_PATH], { encoding: 'utf8', maxBuffer: 1 << 24 })
  // The message of a check that only callers with _FORTIFY_SOURCE link.
  assert.ok(texts.includes('invalid open call'))
})
