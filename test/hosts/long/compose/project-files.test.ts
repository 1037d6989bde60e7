/** The compose files that people have, under `shoal up`: files beside them, and keys that differ on a cluster. */
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { statSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { CURL, Lab, type Output } from '../../../support/lab.ts'
import { ProjectFolder } from '../../../support/project-folder.ts'
import { eventually } from '../../../support/until.ts'

const HOSTS = [1, 2]
const SOON_MS = 30_000
const QUICK = 'image: busybox, init: true, pull_policy: never'
const IDLE = `${QUICK}, command: sleep 600`
const EVERYWHERE = 'deploy: {mode: global, update_config: {parallelism: 0, monitor: 1s}}'

let lab: Lab
before(async () => {
  lab = await Lab.up('shoallongfiles', HOSTS.length)
  await lab.form(HOSTS.length, 1)
})
after(async () => {
  await lab[Symbol.asyncDispose]()
})

async function up(project: ProjectFolder, stack: string, ...flags: readonly string[]): Promise<Output> {
  return lab.shoal(1, 'up', '-f', join(project.path, 'compose.yaml'), '-p', stack, ...flags)
}
async function must(running: Promise<Output>): Promise<string> {
  const { status, stdout, stderr } = await running
  assert.equal(status, 0, stdout + stderr)
  return stdout + stderr
}
async function containersOf(service: string): Promise<readonly (readonly [host: number, id: string])[]> {
  const filter = `label=com.docker.swarm.service.name=${service}`
  const lists = await Promise.all(HOSTS.map(async host => lab.ok(host, 'ps', '-q', '--filter', filter)))
  return HOSTS.flatMap((host, at) => (lists[at]?.match(/\S+/g) ?? []).map(id => [host, id] as const))
}
/** What a script prints in each container of a service, once there are as many as wanted. */
async function inEach(service: string, count: number, script: string): Promise<readonly string[]> {
  const containers = await eventually(`${count} containers of ${service}`, SOON_MS, async () => {
    const found = await containersOf(service)
    return found.length === count ? found : undefined
  })
  return Promise.all(containers.map(async ([host, id]) => lab.ok(host, 'exec', id, 'sh', '-c', script)))
}

test('a changed file or folder reaches every node, rolls only its service, and returns with a rollback', async () => {
  using project = new ProjectFolder({
    'compose.yaml': `services:
      proxy: {${IDLE}, ${EVERYWHERE}, volumes: ['./nginx.conf:/etc/nginx/nginx.conf']}
      pages: {${IDLE}, ${EVERYWHERE}, volumes: ['./site:/srv/site:ro']}`,
    'nginx.conf': 'one',
    'site/index.html': 'one',
  })
  const seen = async (): Promise<string> =>
    [
      ...(await inEach('shop_proxy', 2, 'cat /etc/nginx/nginx.conf')),
      ...(await inEach('shop_pages', 2, 'cat /srv/site/index.html')),
    ].join(' ')
  assert.match(await must(up(project, 'shop')), /nginx\.conf is sent as a read-only copy/)
  assert.equal(await seen(), 'one one one one')
  assert.match((await inEach('shop_proxy', 2, 'tee /etc/nginx/nginx.conf 2>&1; :')).join(), /Read-only file system/)

  // The folder is written anew, as by a fresh checkout.
  const pages = await containersOf('shop_pages')
  project.write({ 'nginx.conf': 'two', 'site/index.html': 'one' })
  await must(up(project, 'shop'))
  assert.equal(await seen(), 'two two one one')
  assert.deepEqual(await containersOf('shop_pages'), pages)

  const proxies = await containersOf('shop_proxy')
  project.write({ 'site/index.html': 'two' })
  await must(up(project, 'shop'))
  assert.equal(await seen(), 'two two two two')
  assert.deepEqual(await containersOf('shop_proxy'), proxies)
  const seconds = String(Math.floor(statSync(join(project.path, 'site/index.html')).mtimeMs / 1000))
  assert.deepEqual(await inEach('shop_pages', 2, 'stat -c %Y /srv/site/index.html'), [seconds, seconds])

  await must(lab.shoal(1, 'stack', 'rollback', '--detach=false', 'shop', '1'))
  assert.equal(await seen(), 'one one one one')
  await must(lab.shoal(1, 'stack', 'rm', 'shop'))
})

test('modes, links, empty folders, large and empty files, and mounts in mounts arrive as they are', async () => {
  const long = `site/${'long-name-'.repeat(12)}/größe 1.txt`
  using project = new ProjectFolder({
    'compose.yaml': `
      services:
        app:
          image: busybox
          pull_policy: never
          init: true
          command: /start.sh
          secrets: [token]
          deploy: {placement: {constraints: [node.role==worker]}}
          volumes: ['./start.sh:/start.sh', './site:/site:ro', 'uploads:/site/var/uploads',
            './own.css:/site/own.css:ro',
            './large.bin:/large.bin:ro', './empty.conf:/etc/empty.conf:ro', './key.pem:/etc/key.pem:ro',
            './own.css:/site/var/uploads/second.css:ro', './nothing:/nothing:ro']
      volumes: {uploads: }
      secrets: {token: {x-command: "sh -c 'tr a-z A-Z <own.css; echo'"}}`,
    'start.sh': { text: '#!/bin/sh\nexec sleep 600\n', mode: 0o775 },
    'site/run.cgi': { text: '#!/bin/sh\n', mode: 0o755 },
    'site/private': { text: 'x', mode: 0o600 },
    'site/latest': { link: 'run.cgi' },
    'site/empty/': '',
    'site/.git/HEAD': 'x',
    [long]: 'long',
    'nothing/': '',
    'own.css': 'css',
    'large.bin': new Uint8Array(2 ** 21),
    'empty.conf': '',
    'key.pem': { text: 'key', mode: 0o600 },
  })
  await must(up(project, 'kinds'))
  const script = `cd /site; stat -c '%n %a %F' run.cgi private empty /nothing /etc/key.pem; readlink latest; ls -d .git
    stat -c '%n %s' /large.bin /etc/empty.conf; touch var/uploads/new
    cat own.css var/uploads/*.css '/${long}' /run/secrets/token`
  assert.deepEqual((await inEach('kinds_app', 1, script))[0]?.split('\n'), [
    'run.cgi 755 regular file',
    'private 600 regular file',
    'empty 755 directory',
    '/nothing 755 directory',
    '/etc/key.pem 600 regular file',
    'run.cgi',
    '/large.bin 2097152',
    '/etc/empty.conf 0',
    'csscsslongCSS',
  ])
  assert.doesNotMatch(await lab.ok(1, 'config', 'ls'), /key-pem/)
  assert.match((await up(project, 'kinds', '--no-secret-commands')).stderr, /x-command: commands are not allowed/)
  await must(lab.shoal(1, 'stack', 'rm', 'kinds'))
})

test('names reach across nodes, 127.0.0.1 stays private, and an anonymous volume outlives its task', async () => {
  const compose = (version: number): string => `
    services:
      setup: {${QUICK}, command: 'true', restart: 'no'}
      db:
        {${QUICK}, command: "sh -c 'echo ${version} >>/state/index.html; exec httpd -f -h /state'", volumes: [/state],
         container_name: the-db, hostname: db-host, networks: [back], ports: ['127.0.0.1:8081:80'],
         deploy: {placement: {constraints: [node.role==worker]}}}
      web:
        {${IDLE}, links: ['db:linked'], networks: [back], env_file: web.env, depends_on: [db, setup],
         deploy: {placement: {constraints: [node.role==manager]}}}
      debug: {${IDLE}, profiles: [debug], volumes: ['.:/src']}
    networks: {back: {driver: bridge}}`
  using project = new ProjectFolder({ 'compose.yaml': compose(1), 'web.env': 'GREETING="a b" # quoted\r\n' })
  await must(up(project, 'keys'))
  project.write({ 'compose.yaml': compose(2) })
  await must(up(project, 'keys'))
  const script = 'for name in db the-db db-host linked; do wget -qO- $name; done | xargs; echo "$GREETING"'
  assert.deepEqual(await inEach('keys_web', 1, script), ['1 2 1 2 1 2 1 2\na b'])
  for (const host of HOSTS) {
    assert.equal((await lab.lab('exec', String(host), ...CURL, 'http://127.0.0.1:8081/')).stdout, '1\n2\n')
    await assert.rejects(lab.fetch(host, 8081))
  }
  await must(lab.shoal(1, 'stack', 'rm', 'keys'))
})

test('what cannot work is said in one message, and nothing is deployed; stack deploy only warns', async () => {
  using project = new ProjectFolder({
    'compose.yaml': `services:
      db: {${IDLE}, volumes: ['./data:/var/lib/mysql', './my.cnf:/etc/my.cnf:ro', './pipe:/pipe:ro']}`,
  })
  execFileSync('mkfifo', [join(project.path, 'pipe')])
  const { status, stderr } = await up(project, 'wrong')
  assert.equal(status, 1)
  assert.match(stderr, /2 faults.*my\.cnf does not exist.*a pipe/s)
  assert.doesNotMatch(await lab.ok(1, 'service', 'ls'), /wrong/)
  const said = await must(lab.shoal(1, 'stack', 'deploy', '-d', '-c', join(project.path, 'compose.yaml'), 'wrong'))
  assert.ok(said.includes(`./data becomes ${project.path}/data, which each node must have`), said)
})
