/** PostgreSQL and restic are real. The site moves from tern to gannet, and then through a backup to puffin. */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { eventually } from '../../../support/until.ts'
import { importImages } from './reader/images.ts'
import { testPage } from './reader/reader.ts'

const STACK = `
name: shop
services:
  web:
    build: .
    init: true
    x-shoal-http: { host: app.example.com, port: 8000 }
  db:
    image: postgres:17
    environment: { POSTGRES_PASSWORD_FILE: /run/secrets/db-password }
    secrets: [db-password]
    configs: [{ source: schema, target: /docker-entrypoint-initdb.d/schema.sql }]
    volumes: [data:/var/lib/postgresql/data]
    healthcheck: { test: [CMD, pg_isready, -h, 127.0.0.1], interval: 1s, start_period: 2m }
volumes: { data: {} }
secrets: { db-password: { file: ./db-password } }
configs: { schema: { content: create table votes (id serial primary key); } }
`
const DOCKERFILE = `FROM busybox
RUN echo Shop 1.0.0 >/www/index.html
CMD ["httpd", "-f", "-p", "8000", "-h", "/www"]
`
const WAIT_MS = 120_000

testPage('moving-servers', { hosts: 3, managers: 0 }, async reader => {
  const { lab } = reader
  const vote = async (context: string): Promise<string> =>
    reader.ok(`shoal -c ${context} exec shop_db psql -U postgres -qAtc 'insert into votes default values returning id'`)
  const repeat = async (line: string, host?: string): Promise<unknown> =>
    eventually(line, WAIT_MS, async () => (await reader.run(line, host)).status === 0 || undefined, 1000)

  await importImages(lab, [1, 2, 3], { python: 'python:3.13-slim', postgres: 'postgres:17' })
  await lab.form(1, 1)
  await reader.saveContext('swarm', 1)
  reader.save('compose.yaml', STACK)
  reader.save('Dockerfile', DOCKERFILE)
  reader.save('db-password', 'sesame')
  reader.save('backups.env', `RESTIC_REPOSITORY=${join(lab.folder, 'backups')}\nRESTIC_PASSWORD=sesame\n`)
  await reader.ok(`docker context use swarm && shoal up ${reader.standIns['--acme-directory letsencrypt'] ?? ''}`)
  await repeat('curl --fail https://app.example.com/')
  await reader.ok('shoal backup enable backups.env')
  assert.equal(await vote('swarm'), '1')

  return {
    before: {
      'machine rm': async () => assert.equal(await reader.ok('curl https://app.example.com/'), 'Shop 1.0.0'),
      'compose stop': async () => {
        // The built image must have left tern too.
        await reader.ok('shoal service restart --quiet shop_web')
        assert.equal(await vote('swarm'), '2')
      },
    },
    // `shoal machine` needs SSH and a package manager, so these take its steps by hand.
    instead: {
      'machine add root': async () => {
        const token = await reader.ok('shoal swarm join-token --quiet manager')
        await reader.ok(`shoal swarm join --token ${token} 10.99.0.1`, 'gannet')
        return ''
      },
      'machine rm': async () => {
        await reader.ok('shoal node demote tern', 'gannet')
        await repeat('shoal swarm leave', 'tern')
        await repeat('shoal node rm --force tern', 'gannet')
        await reader.saveContext('swarm', 2)
        return ''
      },
      'machine add --cluster': async () => {
        await lab.ok(3, 'swarm', 'init', '--advertise-addr', '10.99.0.3')
        await reader.saveContext('new', 3)
        return ''
      },
    },
    // A restored sequence may skip numbers, so the rows are counted.
    after: async () =>
      assert.equal(
        await reader.ok("shoal -c new exec shop_db psql -U postgres -Atc 'select count(*) from votes'"),
        '2',
      ),
  }
})
