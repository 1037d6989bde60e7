/** Three hosts with the shop and WordPress are lost. Hosts 4 to 6 take over, and after them host 7 alone. */
import assert from 'node:assert/strict'
import { readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { AcmeServer } from '../../../support/acme-server.ts'
import { startLabS3 } from '../../../support/backup-targets.ts'
import { GitServer } from '../../../support/git-server.ts'
import { CURL, Lab } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'
import { dispose } from '../../../support/dispose.ts'
import { listener, WebReceiver } from '../../../support/channel-servers.ts'
import { LabProject, SLEEPER } from '../../../support/lab-project.ts'
import { Project } from '../../../support/applications/project.ts'
import { SHOP, WORDPRESS } from '../../../support/applications/examples.ts'
import { clusterPlatform, loadImages } from '../../../support/applications/platforms.ts'
import { bash } from '../../../support/volume-lab.ts'

import { spawn } from 'node:child_process'

const IMAGES = [...SHOP.images, ...WORDPRESS.images]
const WAIT_MS = 180_000
const NOTES = { services: { app: { ...SLEEPER, secrets: ['token'] } }, secrets: { token: { external: true } } }
let lab: Lab
let acme: AcmeServer
let git: GitServer
let repository: ReturnType<GitServer['create']>
let s3: Awaited<ReturnType<typeof startLabS3>> | undefined
let webhook: WebReceiver
/** Holds nothing but the settings file. */
let safe: LabProject
let projects: readonly Project[]
/** By project: the writes that were acknowledged before the backup began. */
let saved: readonly (readonly string[])[]

before(async () => {
  acme = await AcmeServer.create()
  Object.assign(process.env, acme.environment)
  lab = await Lab.up('shoaltotalloss', 0, { idleHosts: 7, images: false })
  await acme.start(lab, 1)
  ;[git, s3, webhook] = [await GitServer.start(lab), await startLabS3(lab), new WebReceiver(await listener(lab))]
  safe = new LabProject(lab, 'safe')
  safe.save(s3.settings, 'backups.env')
})
after(async () => {
  s3?.[Symbol.dispose]()
  await dispose(webhook, git, acme, lab)
})

/** What `shoal machine add` leaves behind. The loaded images stand for a registry. */
async function newCluster(first: number, ...others: readonly number[]): Promise<void> {
  const hosts = [first, ...others]
  await Promise.all(hosts.map(host => lab.start(host)))
  await Promise.all([lab.importBusybox(hosts), loadImages(clusterPlatform(lab), hosts, IMAGES)])
  await lab.ok(first, 'swarm', 'init', '--advertise-addr', `10.99.0.${first}`)
  const token = await lab.ok(first, 'swarm', 'join-token', '-q', 'manager')
  for (const host of others) await lab.ok(host, 'swarm', 'join', '--token', token, `10.99.0.${first}:2377`)
  safe.host = first
}

async function destroy(...hosts: readonly number[]): Promise<void> {
  await Promise.all(hosts.map(host => lab.lab('reboot', String(host))))
  await bash('rm -rf "$@"', ...hosts.map(host => join(lab.folder, `h${host}`, 'data')))
}

async function until(what: string, attempt: () => Promise<unknown>): Promise<void> {
  await eventually(what, WAIT_MS, () => attempt().then(() => true), 500)
}

async function assertSecure(): Promise<void> {
  const flags = ['--cacert', acme.rootPath, '--resolve', `secure.test:443:10.99.0.${safe.host}`]
  await until('HTTPS', async () =>
    assert.equal((await lab.lab('client', ...CURL, ...flags, 'https://secure.test/')).stdout, 'hello\n'),
  )
}

async function assertRestored(): Promise<void> {
  for (const [at, { site, example, name }] of projects.entries()) {
    site.host = safe.host
    await until(`${name} has every saved row`, async () => {
      const stored = await example.read(site)
      assert.deepEqual(
        saved[at]?.filter(text => !stored.includes(text)),
        [],
      )
    })
    await example.write(site, `on-host-${safe.host}`)
    for (const [service, check] of Object.entries(example.checks))
      await lab.ok(safe.host, 'exec', `${name}_${service}.1`, 'sh', '-c', check)
  }
  await assertSecure()
  assert.equal(await safe.run('exec notes_app.1 cat /run/secrets/token'), 'sesame')
  assert.doesNotMatch(await safe.run('ps --all'), /shop_migrate/)
  const received = webhook.received.length
  await safe.run('alert test hook')
  assert(webhook.received.length > received)
  await until('no troubles', () => safe.run('status'))
}

test('one command backs up both applications under writes, and the backup passes its test', async t => {
  await newCluster(1, 2, 3)
  await safe.run(`swarm update --http-ingress true --acme-directory ${acme.directory}`)
  await safe.run(`alert add hook http://${webhook.place}/hook`)
  await lab.dockerWith({ input: 'sesame' }, 1, 'secret', 'create', 'token', '-')
  await safe.run(
    'service create -d --init --name secure --constraint node.hostname==h3 -l shoal.http.host=secure.test ' +
      '-l shoal.http.port=80 ' +
      "busybox sh -c 'echo hello >index.html; exec httpd -f'",
  )
  repository = git.create('notes')
  repository.push('first', { 'compose.yaml': JSON.stringify(NOTES) })
  const follow = [
    'stack',
    'follow',
    '--trusted',
    '--interval',
    '2s',
    '-u',
    'deploy',
    '--password-stdin',
    '--ca-cert',
    git.authority,
  ]
  await bash(
    'printf %s "$1" | DOCKER_HOST=unix://$2 deploy/bin/shoal "${@:3}"',
    git.password,
    lab.socket(1),
    ...follow,
    'notes',
    repository.https,
  )
  await safe.run('stack sync --wait notes')
  const [shop, blog] = [
    new Project(clusterPlatform(lab), SHOP),
    new Project(clusterPlatform(lab), WORDPRESS, undefined, 8081),
  ]
  projects = [shop, blog]
  for (const project of projects) {
    const labels = {
      'shoal.http.host': `${project.name}.test`,
      'shoal.http.port': project === shop ? '8000' : '80',
      'shoal.http.tls': 'off',
    }
    const db = {
      'shoal.backup.check': project.example.checks['db'],
      'shoal.volume.before': dumpCommand(project === shop ? 'PostgreSQL' : 'MariaDB'),
    }
    const redis = project === shop ? { deploy: { labels: { 'shoal.volume.before': dumpCommand('Redis') } } } : undefined
    project.save({
      'compose.override.yaml': JSON.stringify({
        services: { web: { deploy: { labels } }, db: { deploy: { labels: db } }, redis },
      }).replaceAll('$', '$$$$'),
    })
    await project.up()
    await project.install()
  }
  await assertSecure()
  await shop.underTraffic(orders =>
    blog.underTraffic(async posts => {
      await orders.progress()
      // An order counts once the worker has shipped it, which changes both databases.
      saved = [await SHOP.read(shop.site), [...posts.acknowledged]]
      t.diagnostic(await safe.run('backup enable backups.env'))
    }),
  )
  assert(saved.every(rows => rows.length > 0))
  t.diagnostic(
    `rows from before the backup: ${saved.map(rows => rows.length).join(', ')}\n${await safe.run('backup test')}`,
  )
})

test('one command restores everything onto three new hosts, although the client and the leader are killed', async t => {
  await Promise.all([destroy(1, 2, 3), acme.stop()])
  for (const { name } of projects) rmSync(join(lab.folder, name), { recursive: true })
  await newCluster(4, 5, 6)
  const client = spawn(safe.program, ['-H', `unix://${lab.socket(4)}`, 'backup', 'restore', 'backups.env'], {
    cwd: safe.folder,
    stdio: 'ignore',
  })
  await until('the download begins', async () => assert.match(await safe.run('volume status'), /shop_data/)).finally(
    () => client.kill('SIGKILL'),
  )
  await lab.lab('kill', '4')
  await lab.start(4)
  await until('a manager leads', () => safe.run('backup status'))
  t.diagnostic(await safe.run('backup restore backups.env'))
  await assertRestored()
  assert.match(await safe.run(`exec shop_db.1 sh -c 'tail $PGDATA/dump.sql'`), /dump complete/)
  assert.match(await safe.run('exec wordpress_db.1 tail /var/lib/mysql/dump.sql'), /Dump completed/)
})

test('the same backup fits onto a single host, whose followed stack then deploys the next commit', async t => {
  await destroy(4, 5, 6)
  await newCluster(7)
  t.diagnostic(await safe.run('backup restore backups.env'))
  await assertRestored()
  repository.push('second', {
    'compose.yaml': JSON.stringify({ ...NOTES, services: { ...NOTES.services, more: SLEEPER } }),
  })
  await until('the commit is deployed', () => safe.run('exec notes_more.1 true'))
})

/** The manual's recipe. */
function dumpCommand(database: string): string | undefined {
  return new RegExp(`^\\| ${database} \\| \`(.*)\``, 'm').exec(readFileSync('docs/reference/backups.md', 'utf8'))?.[1]
}
