/** npm run screenshots: makes a cluster with some troubles, and pictures of the dashboard's views for its guide. */
import { mkdirSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { launchBrowser, Visitor } from '../../support/browser.ts'
import { dashboardLab, dashboardLink, deployStack } from '../../support/dashboard-lab.ts'

const FOLDER = 'docs/guide/pictures'
/** For the charts to have some samples. */
const WARM_UP_MS = 70_000
const SETTLE_MS = 1_500
const talk = (...lines: readonly string[]): string =>
  `[sh, -c, 'while true; do ${lines.map(line => `echo "${line}"; sleep 2`).join('; ')}; done']`
const shop = (version: string): string => `
services:
  web:
    image: shop/web:3.1
    init: true
    command: ${talk('GET /products/$$RANDOM 200 9 ms', 'GET /cart 200 14 ms')}
    ports: ['8080:80']
    deploy: { replicas: 4, resources: { reservations: { memory: 256M } } }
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
    deploy: { resources: { reservations: { memory: 48G } }, placement: { constraints: [node.labels.zone == b] } }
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
const VIEWS = {
  cluster: '',
  services: 'services',
  service: 'service/shop_api',
  task: 'task/mail_imap.1',
  pending: 'task/shop_search.1',
  node: 'node/h4',
  logs: 'logs?of=shop_api&of=shop_web',
  files: 'files/stack%2Fshop',
  events: 'events',
}

await using lab = await dashboardLab('shoalpictures')
const images = ['shop/web:3.1', 'shop/api:2.14', 'shop/api:2.15', 'shop/search:8.1', 'mail/smtp:3.2', 'mail/imap:3.2']
for (const host of [1, 2, 3, 4, 5]) {
  for (const image of images) await lab.ok(host, 'tag', 'busybox', image)
  await lab.ok(1, 'node', 'update', '--label-add', `zone=${host % 2 === 0 ? 'b' : 'a'}`, `h${host}`)
}
await deployStack(lab, 'shop', shop('2.14'))
await deployStack(lab, 'mail', MAIL)
await using browser = await launchBrowser()
await using visitor = await Visitor.open(browser, await dashboardLink(lab))
await sleep(WARM_UP_MS)
await deployStack(lab, 'shop', shop('2.15'))
await visitor.sees(/mail_imap\.1 (failed|keeps failing)[^]*3 of 8 replaced/)
mkdirSync(FOLDER, { recursive: true })
for (const [name, view] of Object.entries(VIEWS)) {
  await visitor.go(view)
  await sleep(SETTLE_MS)
  for (const colorScheme of ['light', 'dark'] as const) {
    await visitor.page.emulateMedia({ colorScheme })
    await visitor.page.screenshot({ path: `${FOLDER}/${name}-${colorScheme}.png` })
  }
}
if (visitor.faults.length > 0) throw new Error(visitor.faults.join('\n'))
