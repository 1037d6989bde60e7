/** Volumes, routes, alerts, the search in logs, disks and 14 days of load: in Chromium, by keyboard, on a phone. */
import assert from 'node:assert/strict'
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { after, afterEach, before, test } from 'node:test'
import type { Browser } from 'playwright-core'
import { KeptLoad } from '../../../../src/daemon/load/kept-load.ts'
import { MemoryLogger } from '../../../../src/platform/log/memory-logger.ts'
import { AcmeServer } from '../../../support/acme-server.ts'
import { launchBrowser, PHONE, Visitor } from '../../../support/browser.ts'
import { listener, WebReceiver } from '../../../support/channel-servers.ts'
import { createBackupSecret, deployStack, shoalOk } from '../../../support/dashboard-lab.ts'
import { dispose } from '../../../support/dispose.ts'
import { forwardPort } from '../../../support/forward-port.ts'
import { Lab } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'

const HOST = 'shoal.example.test'
const WAIT_MS = 60_000
const HOUR_MS = 3_600_000
const MARKUP = '<img src=x onerror=alert(1)>'
const LINES = `for i in $$(seq 600); do echo order $$i; done; echo "${MARKUP} (a+b)"`
const STACK = `
services:
  web:
    image: busybox
    init: true
    command: [sh, -c, 'echo hello >/index.html; ${LINES}; httpd -f -h /']
    deploy:
      labels: { shoal.http: shop.example.test, shoal.http.port: '80', shoal.http.redirect: 'false' }
      placement: { constraints: [node.hostname == h2] }
  idle:
    image: busybox
    deploy: { replicas: 0, labels: { shoal.http: refused.example.test, shoal.http.port: '80', shoal.http.tls: 'off' } }
  db:
    image: busybox
    init: true
    command: [sh, -c, 'seq 1000 >/data/rows; sleep 9999']
    volumes: ['data:/data']
    deploy:
      labels: { shoal.volume.copies: '1', shoal.volume.backup: backups, shoal.volume.backup.schedule: '30 3 1 1 *' }
      placement: { constraints: [node.hostname != h3] }
volumes: { data: {} }
`
let lab: Lab
let authority: AcmeServer
let receiver: WebReceiver
let way: Awaited<ReturnType<typeof forwardPort>>
let browser: Browser
let visitor: Visitor
const shoal = async (...args: readonly string[]): Promise<string> => shoalOk(lab, 1, ...args)
const dataOf = (host: number): string => join(lab.folder, `h${host}/data`)

before(async () => {
  authority = await AcmeServer.create({ refused: ['refused.example.test'] })
  Object.assign(process.env, authority.environment)
  lab = await Lab.up('shoaldashviews', 2, { idleHosts: 1 })
  mkdirSync(dataOf(3))
  await lab.lab('exec', '3', 'mount', '-t', 'tmpfs', '-o', 'size=64m', 'tmpfs', dataOf(3))
  await Promise.all([lab.start(3), authority.start(lab, 1)])
  await lab.form(3, 1)
  await shoal('swarm', 'update', '--acme-directory', authority.directory, '--dashboard', HOST)
  await createBackupSecret(lab)
  await deployStack(lab, 'shop', STACK)
  receiver = new WebReceiver(await listener(lab))
  receiver.answer = ({ url }, response) => response.writeHead(url === '/broken' ? 500 : 200).end()
  way = await forwardPort(lab, 1, 443)
  browser = await launchBrowser(
    `--host-resolver-rules=MAP ${HOST} 127.0.0.1:${way.port}`,
    '--ignore-certificate-errors',
  )
  await eventually('the dashboard', WAIT_MS, async () => shoal('ingress', 'check', HOST))
  visitor = await invite('admin')
})
afterEach(() => assert.deepEqual(visitor.faults.splice(0), []))
after(async () => {
  way[Symbol.dispose]()
  await dispose(browser, receiver, authority, lab)
})

async function invite(role: string): Promise<Visitor> {
  const guest = await Visitor.open(browser, await shoal('dashboard', 'invite', 'ada', '--role', role), PHONE)
  await guest.sees(/running on 3 nodes/)
  return guest
}

/** WCAG AA in both themes, no sideways scrolling, and no element made of a user's text. */
async function assertSound(name: string): Promise<void> {
  for (const colorScheme of ['dark', 'light'] as const) {
    await visitor.page.emulateMedia({ colorScheme })
    assert.deepEqual(await visitor.accessibilityFaults(), [], `${name}, ${colorScheme}`)
  }
  assert.equal(await visitor.page.locator('main img').count(), 0)
  const folder = process.env['PICTURES']
  if (folder !== undefined) await visitor.page.screenshot({ path: join(folder, `${name}.png`), fullPage: true })
}

test('a volume shows its copy, is backed up, and lists its repository', async () => {
  await visitor.press('Volumes')
  await visitor.sees(/shop_data\s+h[12]\s+shop_db\s+h\d \d+ (s|min) ago\s+never\s+in \d+/)
  await assertSound('volumes')
  await visitor.press('shop_data')
  await visitor.sees(/used by shop_db[^]*30 3 1 1 \*/)
  await visitor.press('Back up now')
  await visitor.sees(/Last\s+\d+ s ago/)
  await visitor.press('Read the repository')
  await visitor.sees(/^[0-9a-f]{8}\s+\d+ (s|min) ago\s+h[12]/m)
  await assertSound('volume')
})

test('routes show their certificates, and the requests and errors of all nodes', async () => {
  const curl = ['client', 'curl', '-s', '-o', '/dev/null', '-w', '%{http_code}']
  const statusOf = async (host: number, name: string, path: string): Promise<string> =>
    (await lab.lab(...curl, '-H', `Host: ${name}.example.test`, `http://10.99.0.${host}${path}`)).stdout
  await eventually(
    'the route',
    WAIT_MS,
    async () => /^shop\..* ready$/m.exec(await shoal('ingress', 'ls')) ?? undefined,
  )
  for (const host of [1, 2, 3]) {
    const statuses = await Promise.all([statusOf(host, 'shop', '/none'), statusOf(host, 'refused', '/')])
    assert.deepEqual(statuses, ['404', '503'], `the responses of h${host}`)
  }
  await visitor.press('Services')
  await visitor.sees(/^web\s+1 \/ 1\s+busybox\S*\s+shop\.example\.test/m)
  await visitor.press('Routes')
  await visitor.sees(/^refused\.example\.test\s*no task\s+shop_idle 0\/0\s+plain HTTP\s+3\s+0\s+3\s+0$/m, 'tbody')
  await visitor.sees(/^shop\.example\.test\s+shop_web 1\/1\s+ends in \d+ days\s+3\s+3\s+0\s+0$/m, 'tbody')
  await shoal('service', 'update', '-d', '--label-rm', 'shoal.http.tls', 'shop_idle')
  await visitor.sees(
    /service shop_idle has no running task[^]*refused\.example\.test\s+none yet\s+\S.*\s+\d failures?: /,
  )
  await assertSound('routes')
  await visitor.fill('Filter', 'SHOP_WEB ')
  assert.doesNotMatch(await visitor.sees(/^\s*shop\.example/, 'tbody'), /refused/)
})

test('an administrator tests channels and mutes a trouble; a viewer only sees them', async () => {
  await shoal('alert', 'add', 'ops', `http://${receiver.place}/ops`)
  await shoal('alert', 'add', 'spare', `http://${receiver.place}/broken`)
  const mount = `type=bind,src=/${MARKUP},dst=/x`
  await lab.ok(
    1,
    'service',
    'create',
    '-d',
    '--no-resolve-image',
    '--name',
    'broken',
    '--constraint',
    'node.hostname==h1',
    '--restart-condition',
    'none',
    '--mount',
    mount,
    'busybox',
  )
  await visitor.press('Alerts')
  await visitor.sees(/<img src=x onerror=alert\(1\)>[^]*spare/)
  await visitor.press('Test ops')
  await visitor.sees(/Channel ops received the test message/)
  assert.ok(receiver.bodies('/ops').length > 0)
  await visitor.press('Test spare')
  await visitor.sees(/Channel spare: .*500/)
  await visitor.sees(/History[^]*broken.*\s+critical\s.*\s+ops: delivered, spare: waiting/)
  await visitor.press(/^broken is down/)
  await visitor.press(/^Mute: .*broken/)
  await visitor.sees(/Mute this alert/, 'dialog')
  await visitor.fill('For', 'a while', 'Enter')
  await visitor.sees(/"a while" is not a duration/, 'dialog')
  await visitor.fill('For', '3 H', 'Enter')
  await visitor.sees(/Mutes[^]*broken.*\s+in [23] h/)
  await assertSound('alerts')
  await using viewer = await invite('viewer')
  await viewer.press('Alerts')
  assert.doesNotMatch(
    await viewer.sees(/spare[^]*in [23] h/),
    /Mute…|Mute all|End now|Test|Volumes|Access|10\.99\.0\.254:/,
  )
  await viewer.go('volumes')
  await viewer.sees(/for administrators/)
  await visitor.press(/^End now/)
  await visitor.sees(/Mutes\s+None/)
  await shoal('service', 'rm', 'broken')
})

test('logs are searched as text and by pattern, page by page, also after their service is gone', async () => {
  await visitor.press('Logs')
  await visitor.sees(/Add a service to see/)
  await visitor.press('Search kept logs')
  await visitor.sees(/Name a service or a stack/)
  await visitor.fill('Name', 'shop_web')
  await visitor.fill('Search for', 'ORDER', 'Enter')
  await visitor.sees(/The last 500 lines[^]*shop_web\.1\s+order 600/)
  await visitor.press('Earlier lines')
  await visitor.sees(/shop_web\.1\s+order 1$/m)
  await visitor.press('pattern')
  await visitor.fill('Search for', '(a+b', 'Enter')
  await visitor.sees(/./, '[role=alert]')
  await shoal('service', 'rm', 'shop_web')
  await visitor.go('service/shop_web')
  await visitor.sees(/There is no service shop_web/)
  await eventually('its end', WAIT_MS, async () => (await lab.ok(2, 'ps', '-aqf', 'name=shop_web')) === '' || undefined)
  await visitor.press('Search its kept logs')
  await visitor.sees(/order 600/)
  await visitor.fill('Search for', '(A+B)', 'Enter')
  await visitor.sees(/^1 line$[^]*<img src=x onerror=alert\(1\)> \(a\+b\)/m)
  await visitor.page.reload()
  await visitor.sees(/^1 line$/m)
  await assertSound('search')
})

test('the load of earlier days outlives a killed daemon, for its node, its service and the cluster', async () => {
  const serviceId = await lab.ok(1, 'service', 'inspect', '-f', '{{.ID}}', 'shop_db')
  await lab.lab('kill', '2')
  for (let hours = 240; hours > 48; hours--) {
    const clock = { nowMs: () => Date.now() - hours * HOUR_MS }
    await using kept = new KeptLoad({ folder: join(dataOf(2), 'load'), clock, logger: new MemoryLogger() })
    const usage = { microCpus: (hours % 24) * 50_000, memoryBytes: 900 * 2 ** 30 }
    kept.add({ number: 0, ...usage, diskPermille: 400, tasks: [{ taskId: '', serviceId, ...usage }] })
  }
  await lab.start(2)
  await eventually('the node', WAIT_MS, async () =>
    lab.ok(1, 'node', 'inspect', '-f', '{{.Status.State}}', 'h2').then(state => state === 'ready' || undefined),
  )
  await visitor.go('node/h2')
  await visitor.sees(/Free to reserve/)
  await visitor.sees(/If this node is lost\s+(Cost|No service would stop)/i)
  await eventually('its history', WAIT_MS, async () => {
    for (const range of ['1h', '14d']) await visitor.press(range)
    return visitor.page
      .getByText('highest 900 GiB')
      .waitFor({ timeout: 3_000 })
      .then(() => true)
  })
  await assertSound('node')
  for (const view of ['service/shop_db', '']) {
    await visitor.go(view)
    await visitor.sees(view === '' ? /Managers/ : /Load of all tasks/)
    await visitor.sees(/highest 900 GiB/)
  }
  await visitor.press('24h')
  await visitor.sees(/^(?![^]*900 GiB)[^]*highest [\d.]+ [MG]iB/)
})

test('a full disk shows on the page of its node, whose load is still served', async () => {
  await lab.lab('exec', '3', 'dd', 'if=/dev/zero', `of=${dataOf(3)}/ballast`, 'bs=4k')
  await visitor.go('node/h3')
  await visitor.sees(/h3\s*disk (nearly )?full[^]*Disk\s+100 %/)
  await visitor.sees(/highest \d+ %/)
  await assertSound('disk')
  await visitor.press(/^Cluster/)
  await visitor.sees(/disk/, '.troubles')
  await assertSound('cluster')
})
