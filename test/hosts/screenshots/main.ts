/** npm run screenshots: takes the pictures of the dashboard's guide, on a cluster that goes through a bad night. */
import { execFileSync } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { AcmeServer } from '../../support/acme-server.ts'
import { deployOffice, startBadNight } from '../../support/bad-night.ts'
import { launchBrowser, Visitor } from '../../support/browser.ts'
import { listener, WebReceiver } from '../../support/channel-servers.ts'
import { createBackupSecret, dashboardLab, dashboardLink, deployStack, shoalOk } from '../../support/dashboard-lab.ts'
import { LabProject } from '../../support/lab-project.ts'
import { SlowSite } from '../../support/slow-site.ts'
import { eventually } from '../../support/until.ts'

const FOLDER = 'docs/guide/pictures'
/** For the charts to have some samples, and for troubles to become alerts. */
const WARM_UP_MS = 130_000
const SETTLE_MS = 2_500
const talk = (...lines: readonly string[]): string =>
  `[sh, -c, 'while true; do ${lines.map(line => `echo "${line}"; sleep 2`).join('; ')}; done']`
const SERVE = 'echo shop >/index.html; httpd -h /'
const shop = (version: string): string => `
services:
  web:
    image: shop/web:3.1
    init: true
    command: ${talk('GET /products/$$RANDOM 200 9 ms', 'GET /cart 200 14 ms').replace('while', `${SERVE}; while`)}
    ports: ['8080:80']
    deploy:
      replicas: 4
      resources: { reservations: { memory: 256M } }
      labels: { shoal.http: shop.example.com, shoal.http.port: '80' }
  postgres:
    image: shop/db:17
    init: true
    command: [sh, -c, 'seq 3000000 >/data/rows; sleep 9999']
    volumes: ['db:/data', 'uploads:/uploads']
    deploy:
      placement: { constraints: [node.hostname != h5] }
      labels: { shoal.volume.copies: '2', shoal.volume.backup: backups, shoal.volume.backup.schedule: '30 3 * * *' }
  api:
    image: shop/api:${version}
    init: true
    command: ${talk('POST /orders 201 31 ms', 'warning: slow query', 'GET /stock 200', 'error: search timed out')}
    deploy:
      replicas: 8
      resources: { reservations: { memory: 1G } }
      update_config: { parallelism: 3, delay: 10m, monitor: 1s, order: start-first }
  search:
    image: shop/search:8.1
    init: true
    command: sleep 9999
    deploy:
      resources: { reservations: { memory: 48G } }
      placement: { constraints: [node.labels.zone == b] }
      labels: { shoal.http: shop.example.com, shoal.http.path: /search, shoal.http.port: '80' }
volumes: { db: {}, uploads: {} }
`
const MAIL = `
services:
  smtp: { image: 'mail/smtp:3.2', init: true, command: sleep 9999, deploy: { mode: global } }
  imap:
    image: mail/imap:3.2
    init: true
    command:
      - sh
      - -c
      - 'x=$$(seq 400000); for i in $$(seq 40 40 4000); do echo $$i mailboxes indexed; all=$$all$$x; sleep 4; done'
    deploy: { resources: { limits: { memory: 64M } }, restart_policy: { delay: 2s } }
`

const blog = (DATABASE_HOST: string): string => `
services:
  web:
    build: .
    init: true
    restart: always
    command: [sh, -c, 'test $$DATABASE_HOST = db || exit 1; ${SERVE} -f']
    environment: { DATABASE_HOST: ${DATABASE_HOST} }
    deploy: { replicas: 2, labels: { shoal.http: blog.example.com, shoal.http.port: '80' } }
  db:
    image: shop/db:17
    pull_policy: never
    init: true
    command: [sh, -c, 'seq 900000 >/data/rows; sleep 9999']
    volumes: ['posts:/data']
volumes: { posts: {} }
`

/** Commits the project as a person, and deploys it. */
async function commitAndDeploy(
  project: LabProject,
  person: string,
  subject: string,
  file: string,
  status = 0,
): Promise<void> {
  project.save(file)
  const commands = [
    ['init'],
    ['config', 'user.email', person],
    ['add', '.'],
    ['-c', 'user.name=x', 'commit', '-m', subject],
  ]
  for (const args of commands) execFileSync('git', args, { cwd: project.folder, stdio: 'pipe' })
  await project.run('up', status)
}

async function takePictures(visitor: Visitor, views: Readonly<Record<string, string>>): Promise<void> {
  for (const [name, view] of Object.entries(views)) {
    await visitor.go(view)
    await sleep(SETTLE_MS)
    for (const colorScheme of ['light', 'dark'] as const) {
      await visitor.page.emulateMedia({ colorScheme })
      const input = await visitor.page.screenshot()
      writeFileSync(
        `${FOLDER}/${name}-${colorScheme}.png`,
        execFileSync('pngquant', ['--nofs', '--strip', '-'], { input }),
      )
    }
  }
}

await using authority = await AcmeServer.create({ validityS: 90 * 86_400 })
Object.assign(process.env, authority.environment)
await using lab = await dashboardLab('shoalpictures')
const images = [
  'shop/web:3.1',
  'shop/api:2.14',
  'shop/api:2.15',
  'shop/search:8.1',
  'shop/db:17',
  'mail/smtp:3.2',
  'mail/imap:3.2',
]
for (const host of [1, 2, 3, 4, 5]) {
  for (const image of images) await lab.ok(host, 'tag', 'busybox', image)
  await lab.ok(1, 'node', 'update', '--label-add', `zone=${host % 2 === 0 ? 'b' : 'a'}`, `h${host}`)
}
await authority.start(lab, 1)
await shoalOk(lab, 1, 'swarm', 'update', '--acme-directory', authority.directory, '--dashboard', 'shoal.example.com')
await createBackupSecret(lab)
await using receiver = new WebReceiver(await listener(lab))
await shoalOk(lab, 1, 'alert', 'add', 'ops', `http://${receiver.place}/ops`)
await shoalOk(lab, 1, 'alert', 'add', 'on-call', `http://${receiver.place}/on-call`)
await deployStack(lab, 'shop', shop('2.14'))
await deployStack(lab, 'mail', MAIL)
await deployOffice(lab)
await using browser = await launchBrowser()
await using visitor = await Visitor.open(browser, await dashboardLink(lab))
for (const endMs = Date.now() + WARM_UP_MS; Date.now() < endMs; await sleep(SETTLE_MS)) {
  const urls = ['?[1-9]', 'logo.png', 'search'].map(path => `https://shop.example.com/${path}`)
  await lab.lab('client', 'curl', '-sk', '--resolve', 'shop.example.com:443:10.99.0.4', ...urls)
}
await shoalOk(lab, 1, 'volume', 'backup', 'shop_db')
await shoalOk(lab, 1, 'alert', 'test', 'ops')
await deployStack(lab, 'shop', shop('2.15'))
await visitor.sees(/mail_imap[^]*3 of 8 replaced/)
mkdirSync(FOLDER, { recursive: true })
await takePictures(visitor, { cluster: '', node: 'node/h4' })

await lab.ok(1, 'service', 'rm', 'mail_imap', 'shop_search', 'shop_api')
const store = new SlowSite(lab)
await store.deploy(1)
const traffic = store.visit()
const project = new LabProject(lab, 'blog')
project.save('FROM busybox\nLABEL version=1\n', 'Dockerfile')
await commitAndDeploy(project, 'ada@example.com', 'Add the blog', blog('db'))
project.save('FROM busybox\nLABEL version=2\n', 'Dockerfile')
await commitAndDeploy(project, 'grace@example.com', 'Rename the database host', blog('postgres'), 1)
project.save(`RESTIC_REPOSITORY=${lab.folder}/repository\nRESTIC_PASSWORD=lantern\n`, '../backups.env')
await project.run('backup enable ../backups.env')
await project.run('backup create blog')
await takePictures(visitor, { stack: 'stack/blog' })
await project.run('backup disable')
await project.run('stack rm blog')
await store.deploy(0.01)
await sleep(WARM_UP_MS)
await visitor.go('service/store_web')
await visitor.sees(/CPU limit/, '.verdict')
await takePictures(visitor, { 'slow-service': 'service/store_web' })
await traffic[Symbol.asyncDispose]()
await project.run('stack rm store')

await eventually('their end', WARM_UP_MS, async () => !(await lab.ok(5, 'ps', '-a')).includes('shop_api') || undefined)
await sleep(SETTLE_MS)
await startBadNight(lab)
await visitor.go('')
await visitor.sees(/4 services and 1 node are down/)
await visitor.sees(/office_orders/, '.troubles')
await sleep(WARM_UP_MS)
await takePictures(visitor, { 'failing-service': 'service/office_mailer' })
if (visitor.faults.length > 0) throw new Error(visitor.faults.join('\n'))
