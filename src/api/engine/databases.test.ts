import assert from 'node:assert/strict'
import test from 'node:test'
import { databaseOf, type Workload, type WritableMount } from './databases.ts'

const PG = '/var/lib/postgresql/data'
const OFFICIAL = { entrypoint: ['docker-entrypoint.sh'], env: ['PG_MAJOR=17'] }

function find(image: string, command: string, target: string, more: Partial<Workload<WritableMount>> = {}) {
  const args = command === '' ? [] : command.split(' ')
  const mounts = [{ source: 'v', target, subpath: '' }]
  return databaseOf({ image, entrypoint: [], args, env: [], hostname: '', mounts, ...more })
}

test('a server is recognised by its image, its command or the image that it was built from', () => {
  const servers = [
    find('postgres:17', '', PG),
    find('registry.test:5000/mirror/postgres:18@sha256:00', '-c fsync=on', '/var/lib/postgresql/'),
    find('shop_db', '-c fsync=on', PG, OFFICIAL),
    find('shop_db', 'gosu postgres /usr/lib/postgresql/15/bin/postgres -D /srv/pg', '/srv'),
    find('shop_cache', 'sh -c chown redis . && exec redis-server --appendonly yes', '/data'),
    find('shop_cache', '', '/data', { reported: 'Redis' }),
    find('bitnami/mariadb', '', '/bitnami/mariadb'),
    find('mongo', '--replSet rs0', '/data/db'),
    find('eclipse-mosquitto:2', '', '/mosquitto'),
  ]
  for (const [at, server] of servers.entries()) assert.equal(server?.isServer, true, `case ${at}`)
})

test('a server is recognised when a script starts it', () => {
  const overrides = { entrypoint: [], args: [] }
  const bitnami = '/opt/bitnami/scripts/postgresql'
  const servers = [
    find('linuxserver/mariadb', '', '/config', { entrypoint: ['/init'], overrides }),
    find('redis/redis-stack', '/entrypoint.sh', '/data', { overrides }),
    find('shop_db', `${bitnami}/run.sh`, '/bitnami/postgresql', { entrypoint: [`${bitnami}/entrypoint.sh`] }),
    find('bitnami/redis', '/opt/bitnami/scripts/redis/run.sh --maxmemory 1g', '/bitnami/redis/data'),
    find('redis', '/etc/redis.conf', '/data', { entrypoint: ['docker-entrypoint.sh'] }),
    find('supabase/postgres', 'postgres -D /etc/postgresql', PG, { env: [`PGDATA=${PG}`] }),
  ]
  for (const [at, server] of servers.entries()) assert.equal(server?.isServer, true, `case ${at}`)
})

test("clients and backup tools on a database's files are no servers", () => {
  const clients = [
    find('postgres', 'psql -U postgres', PG),
    find('postgres', 'gosu postgres pg_dump postgres', PG, OFFICIAL),
    find('postgres', 'postgres --version', PG),
    find('postgres', '', PG, { entrypoint: ['/backup.sh'] }),
    find('postgres', '/backup.sh postgres', PG, OFFICIAL),
    find('postgres', '-U postgres', PG, { entrypoint: ['psql'] }),
    find('pgbackrest', '', PG),
    find('shop_backup', '/backup.sh', PG, { ...OFFICIAL, overrides: { entrypoint: [], args: [] } }),
    find('linuxserver/mariadb', 'sh', '/config', {
      entrypoint: ['/init'],
      overrides: { entrypoint: [], args: ['sh'] },
    }),
  ]
  for (const [at, client] of clients.entries()) assert.equal(client?.isServer, false, `case ${at}`)
})

test('mounts beside the data, and common paths of other programs, hold no database', () => {
  assert.equal(find('postgres', '', '/var/lib/postgresql/archive'), undefined)
  assert.equal(find('app', '', '/data', { env: ['REDIS_VERSION=7'] }), undefined)
  const ofNode = { entrypoint: ['docker-entrypoint.sh'], env: ['REDIS_VERSION=7'] }
  assert.notEqual(find('app', 'node server.js', '/data', ofNode)?.isServer, true)
})

test('servers have the same files only if their data folders are the same place in the volume', () => {
  const filesOf = (target: string, folder: string) => find('postgres', '', target, { env: [`PGDATA=${folder}`] })?.files
  assert.equal(filesOf('/a', '/a/one/'), filesOf('/b', '/b/one'))
  assert.notEqual(filesOf('/a', '/a/one'), filesOf('/a', '/a/two'))
})
