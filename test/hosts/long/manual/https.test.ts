/** htpasswd is real. */
import { writeFileSync } from 'node:fs'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { unpackDebianPackages } from '../../../support/debian-suite.ts'
import { testPage } from './reader/reader.ts'

const APACHE = join(homedir(), '.cache/shoal/htpasswd-bookworm')
const HTPASSWD = `#!/bin/sh\nLD_LIBRARY_PATH=$(echo ${APACHE}/usr/lib/*-gnu) exec ${APACHE}/usr/bin/htpasswd "$@"\n`

testPage('https', {}, async ({ home }) => {
  await unpackDebianPackages(APACHE, 'bookworm', ['apache2-utils', 'libapr1', 'libaprutil1'])
  writeFileSync(join(home, 'bin/htpasswd'), HTPASSWD, { mode: 0o755 })
  return { failing: ['shoal ingress check'] }
})
