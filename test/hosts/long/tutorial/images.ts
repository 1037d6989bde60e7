/** Debian's Python and PostgreSQL as images that behave like the official ones, as far as the tutorial uses them. */
import assert from 'node:assert/strict'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { unpackDebianPackages } from '../../../support/debian-suite.ts'
import { run, type Lab } from '../../../support/lab.ts'

const PYTHON = join(homedir(), '.cache/shoal/python-bookworm')
const PYTHON_PACKAGES = ['python3.11-minimal', 'libpython3.11-minimal', 'libpython3.11-stdlib', 'python3-psycopg2']
const SCRIPTS = 'test/hosts/long/tutorial'

/** Gives the hosts both images under these names. */
export async function importImages(
  lab: Lab,
  hosts: readonly number[],
  names: { readonly python: string; readonly postgres: string },
): Promise<void> {
  await unpackDebianPackages(PYTHON, 'bookworm', PYTHON_PACKAGES)
  const made = await run('bash', [join(SCRIPTS, 'make-images.sh'), PYTHON, lab.folder])
  assert.equal(made.status, 0, made.stderr)
  const postgres = [
    'CMD ["/entrypoint"]',
    'STOPSIGNAL SIGINT',
    'VOLUME /var/lib/postgresql/data',
    'ENV PGDATA=/var/lib/postgresql/data PATH=/bin:/usr/lib/postgresql/15/bin',
  ].flatMap(change => ['-c', change])
  for (const host of hosts) {
    await lab.ok(host, 'import', join(lab.folder, 'python.tar'), names.python)
    await lab.ok(host, 'import', ...postgres, join(lab.folder, 'postgres.tar'), names.postgres)
  }
}
