/** PostgreSQL, Python, HAProxy, ACME and restic are real. */
import { join } from 'node:path'
import { type Setting, testPage } from './reader/reader.ts'

/** A machine of 1 GiB, less a quarter for its kernel and system. */
const HOST_MIB = 768
const SMALL_HOSTS: Setting = {
  hosts: 3,
  managers: 3,
  prepareHost: async (lab, host) => lab.lab('small', String(host), String(HOST_MIB)),
}

testPage('tutorial', SMALL_HOSTS, async ({ lab }) => ({
  standIns: {
    'RUN pip install psycopg2-binary': 'RUN python3 -c "import psycopg2"',
    's3:https://s3.example.com/backups/shop': join(lab.folder, 'backups'),
  },
  failing: ['--dry-run'],
  // These need SSH, apt and systemd, so the tests on emulated machines run them.
  instead: { 'shoal machine ': async ({ output }) => output },
}))
