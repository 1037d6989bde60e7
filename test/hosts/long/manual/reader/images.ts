/** Debian's Python and PostgreSQL as images that behave like the official ones, as far as the tutorial uses them. */
import assert from 'node:assert/strict'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { unpackDebianPackages } from '../../../../support/debian-suite.ts'
import { run, type Lab } from '../../../../support/lab.ts'

const PYTHON = join(homedir(), '.cache/shoal/python-bookworm')
const PYTHON_PACKAGES = ['python3.11-minimal', 'libpython3.11-minimal', 'libpython3.11-stdlib', 'python3-psycopg2']
const NEXT_POSTGRES = join(homedir(), '.cache/shoal/postgres-trixie')
const SCRIPTS = 'test/hosts/long/manual/reader'

interface Names {
  readonly python: string
  readonly postgres: string
}

/** Gives the hosts both images under these names. */
export async function importImages(lab: Lab, hosts: readonly number[], names: Names): Promise<void> {
  const images = await makeImages(lab.folder, names)
  for (const host of hosts) for (const words of images) await lab.ok(host, 'import', ...words)
}

/**
 * Gives a host two major versions of PostgreSQL with the official images' folders. postgres:17 has the host's own
 * version, 15, and postgres:18 has version 17, the newest of a stable Debian.
 */
export async function importTwoMajors(lab: Lab, host: number): Promise<void> {
  await unpackDebianPackages(NEXT_POSTGRES, 'trixie', ['postgresql-17', 'gosu'], { withDependencies: true })
  const images = [
    { name: 'postgres:17', root: '/', major: '15', volume: '/var/lib/postgresql/data', data: '' },
    { name: 'postgres:18', root: NEXT_POSTGRES, major: '17', volume: '/var/lib/postgresql', data: '/18/docker' },
  ]
  for (const { name, root, major, volume, data } of images) {
    const tar = join(lab.folder, `postgres-${major}.tar`)
    const made = await run('bash', [join(SCRIPTS, 'make-postgres.sh'), root, major, NEXT_POSTGRES, tar])
    assert.equal(made.status, 0, made.stderr)
    const changes = [
      'ENTRYPOINT ["docker-entrypoint.sh"]',
      'CMD ["postgres"]',
      'STOPSIGNAL SIGINT',
      'EXPOSE 5432',
      `VOLUME ${volume}`,
      `ENV PGDATA=${volume}${data} PATH=/bin:/usr/lib/postgresql/${major}/bin`,
    ]
    await lab.ok(host, 'import', ...changes.flatMap(change => ['-c', change]), tar, name)
  }
}

/** Writes both root file systems into a folder. @returns the arguments of `import` for each */
export async function makeImages(folder: string, names: Names): Promise<readonly (readonly string[])[]> {
  await unpackDebianPackages(PYTHON, 'bookworm', PYTHON_PACKAGES)
  const made = await run('bash', [join(SCRIPTS, 'make-images.sh'), PYTHON, folder])
  assert.equal(made.status, 0, made.stderr)
  const postgres = [
    'CMD ["/entrypoint"]',
    'STOPSIGNAL SIGINT',
    'VOLUME /var/lib/postgresql/data',
    'ENV PGDATA=/var/lib/postgresql/data PATH=/bin:/usr/lib/postgresql/15/bin',
  ].flatMap(change => ['-c', change])
  return [
    [join(folder, 'python.tar'), names.python],
    [...postgres, join(folder, 'postgres.tar'), names.postgres],
  ]
}
