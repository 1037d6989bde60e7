/** The dashboard in Chromium, on a cluster of five hosts. Every step is made with the keyboard, at a phone's width. */
import assert from 'node:assert/strict'
import { after, afterEach, before, test } from 'node:test'
import type { Browser } from 'playwright-core'
import { deployOffice, startBadNight } from '../../../support/bad-night.ts'
import { DESKTOP, launchBrowser, PHONE, Visitor } from '../../../support/browser.ts'
import { dashboardLab, dashboardLink, deployStack, shoalOk } from '../../../support/dashboard-lab.ts'
import { dispose } from '../../../support/dispose.ts'
import type { Lab } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'

const WAIT_MS = 60_000
const MENU_HEIGHT = 60
const MARKUP = '<img src=x onerror=alert(1)><b>bold</b>'
const STACK = `
services:
  web:
    image: busybox
    init: true
    environment: { PASSWORD: hunter2 }
    command: [sh, -c, 'echo "${MARKUP}"; while true; do echo GET /lamps 200; echo error: no stock; sleep 1; done']
    deploy:
      replicas: 4
      update_config: { parallelism: 1, delay: 2s, monitor: 100ms }
      rollback_config: { parallelism: 0, monitor: 100ms }
  queue:
    image: busybox
    init: true
    command: [sh, -c, 'while true; do echo job done; sleep 1; done']
    deploy: { placement: { constraints: [node.hostname == h5] } }
`
let lab: Lab
let browser: Browser
let visitor: Visitor
before(async () => {
  lab = await dashboardLab('shoaldashboard')
  await deployStack(lab, 'shop', STACK)
  browser = await launchBrowser()
  visitor = await Visitor.open(browser, await dashboardLink(lab), PHONE)
})
afterEach(() => assert.deepEqual(visitor.faults.splice(0), []))
after(async () => {
  await dispose(browser, lab)
})

async function create(name: string, ...args: readonly string[]): Promise<void> {
  await lab.ok(1, 'service', 'create', '-d', '--init', '--no-resolve-image', '--name', name, ...args)
}
async function find(name: string): Promise<void> {
  await visitor.press(/^Cluster/)
  await visitor.sees(/running on 5 nodes/)
  await visitor.page.keyboard.press('/')
  await visitor.fill('Find a service, task or node', name, 'Enter')
}
async function confirm(question: RegExp, action: string): Promise<void> {
  await visitor.sees(question, 'dialog')
  await visitor.press(action)
}
async function assertAccessible(views: readonly string[]): Promise<void> {
  for (const view of views) {
    await visitor.go(view)
    await visitor.page.locator('.panel').first().waitFor()
    for (const colorScheme of ['light', 'dark'] as const) {
      await visitor.page.emulateMedia({ colorScheme })
      assert.deepEqual(await visitor.accessibilityFaults(), [], `${view}, ${colorScheme}`)
    }
  }
}
const inspect = async (service: string, format: string): Promise<string> =>
  lab.ok(1, 'service', 'inspect', '-f', format, service)

test('the page shows all five hosts with their load, and that one manager may fail', async () => {
  const text = await visitor.sees(
    /(Nothing needs attention|Short of CPU: .*)\s+5 of 5 tasks running on 5 nodes[^]*1 may fail/,
  )
  for (const host of ['h1', 'h2', 'h3', 'h4', 'h5']) assert.match(text, new RegExp(`^${host}$`, 'm'))
  await visitor.sees(/\d+ %\s+of \d+ CPUs/)
})

test('an update is paused, resumed, watched to its end and rolled back', async () => {
  await lab.ok(1, 'service', 'update', '-d', '--env-add', 'VERSION=2', 'shop_web')
  await visitor.sees(/shop_web updating\s+[0-3] of 4 replaced/)
  await visitor.press('Pause')
  await visitor.sees(/shop_web update paused\s+\d of 4 replaced/)
  await visitor.press('Resume')
  await find('shop_web')
  await visitor.sees(/\+ Env: VERSION=•[^]*Last one\s+[\d:]+, completed/)
  await visitor.press('Roll back…')
  await confirm(/Roll back shop_web\?/, 'Roll back')
  await visitor.sees(/4 of 4 tasks running[^]*rolled back/)
  assert.equal(await inspect('shop_web', '{{.Spec.TaskTemplate.ContainerSpec.Env}}'), '[PASSWORD=hunter2]')
})

test('a service is scaled, and the events say who asked', async () => {
  await visitor.press('More replicas of shop_web')
  await visitor.sees(/5 of 5 tasks running/)
  await visitor.press('Events')
  await visitor.sees(/root scaled the service shop_web, via dashboard/)
})

test('a task that cannot be placed shows what each node lacks', async () => {
  await create('search', '--reserve-memory', '4000g', '--constraint', 'node.role==worker', 'busybox', 'sleep', '999')
  // For the next test: each takes half a minute to become a trouble.
  const hog = 'echo loading the index; dd if=/dev/zero of=/dev/null bs=48M count=1 && exec sleep 999'
  await create('index', '--limit-memory', '16m', '--restart-delay', '3s', 'busybox', 'sh', '-c', hog)
  await visitor.press(/^Cluster/)
  await visitor.sees(/search is down 0\/1\s+No suitable node/)
  await visitor.press(/^search is down/)
  await visitor.sees(/Cause\s+No suitable node[^]*Remedy/)
  await visitor.press('Compare nodes')
  const rows = (await visitor.sees(/(h\d\s[^]*){5}/, 'tbody')).split(/^(?=h\d)/m)
  assert.deepEqual(rows.map(row => [row.slice(0, 2), /memory/.test(row), /node\.role/.test(row)]).sort(), [
    ['h1', true, true],
    ['h2', true, true],
    ['h3', true, true],
    ['h4', true, false],
    ['h5', true, false],
  ])
})

test('a task that ran out of memory says so, and runs once its limit is raised', async () => {
  await visitor.press(/^Cluster/)
  await visitor.sees(/index is down 0\/1\s+Keeps crashing: out of memory \(limit 16 MiB\)/)
  await visitor.press(/^index is down/)
  await visitor.press('Last lines')
  await visitor.sees(/used more than its memory limit[^]*loading the index/)
  await visitor.press('Raise the limit…')
  await visitor.sees(/Edit index/, 'dialog')
  await visitor.fill('Memory limit', 'a lot', 'Enter')
  await visitor.sees(/"a lot" is not a size/, 'dialog')
  await visitor.fill('Memory limit', '128 MB', 'Enter')
  await visitor.sees(/running for \d+ s[^]*Limit\s+128 MiB/)
  assert.equal(await inspect('index', '{{.Spec.TaskTemplate.Resources.Limits.MemoryBytes}}'), `${128 * 2 ** 20}`)
})

test('logs of two services are merged and filtered, and the address keeps the choice', async () => {
  await visitor.press('Logs')
  for (const name of ['shop_web', 'shop_queue']) await visitor.fill('Add a service or task', name, 'Enter')
  await visitor.sees(/web\.\d\s+GET[^]*queue\.1\s+job done[^]*web\.\d\s+GET/, '.lines')
  await visitor.fill('Filter', '-lamps -bold')
  await visitor.press('errors')
  await visitor.page.reload()
  await visitor.sees(/^(\s*[\d:]+\s+web\.\d\s+error: no stock)+$/, '.lines')
})

test('a terminal opens in a task on a worker, follows the window, and ends with its tab', async () => {
  const other = await Visitor.open(browser, await dashboardLink(lab), PHONE)
  await other.sees(/running on 5 nodes/)
  await other.go('task/shop_queue.1')
  await other.sees(/running for .* on h5/)
  await other.press('Terminal')
  const screen = other.page.frameLocator('iframe').locator('.xterm-rows')
  const shows = async (pattern: RegExp): Promise<RegExpExecArray> =>
    eventually(String(pattern), WAIT_MS, async () => pattern.exec(await screen.innerText()) ?? undefined)
  const columns = async (name: string): Promise<number> => {
    await other.page.keyboard.type(`echo ${name} $(stty size)\n`)
    return Number((await shows(new RegExp(`${name}\\s\\d+\\s(\\d+)`)))[1])
  }
  await shows(/#/)
  const narrow = await columns('narrow')
  await other.page.setViewportSize(DESKTOP)
  let tries = 0
  await eventually('a wider terminal', WAIT_MS, async () => (await columns(`wide${++tries}`)) > 2 * narrow || undefined)
  await other.page.keyboard.type('sleep 4711\n')
  const processes = async (): Promise<string> => lab.ok(5, 'top', await lab.ok(5, 'ps', '-q', '-f', 'name=shop_queue'))
  await eventually('the command', WAIT_MS, async () => /sleep 4711/.exec(await processes()) ?? undefined)
  await other.page.keyboard.press('Control+]')
  assert.equal(await other.page.evaluate('document.activeElement.innerText'), 'Close the terminal')
  await other[Symbol.asyncDispose]()
  await eventually('its end', WAIT_MS, async () => !(await processes()).includes('sleep 4711') || undefined)
  assert.deepEqual(other.faults, [])
})

test("a stack's file is changed, checked and deployed", async () => {
  await visitor.press('Stacks')
  await visitor.sees(/^Stacks$/, 'h1')
  await visitor.press('shop')
  await visitor.sees(/^shop/, 'h1')
  await visitor.press('Edit file')
  await visitor.sees(/may be passwords/)
  await visitor.press('Show the file')
  const editor = visitor.page.getByLabel('Stack file')
  const file = await eventually('the file', WAIT_MS, async () => (await editor.inputValue()) || undefined)
  await visitor.press('Check and deploy…')
  await visitor.sees(/The file is valid, and changes nothing/)
  await visitor.fill('Stack file', file.replace('replicas: 5', 'replicsa: 2'))
  await visitor.press('Check and deploy…')
  await visitor.sees(/replicsa/, '[role=alert]')
  await visitor.fill('Stack file', file.replace('replicas: 5', 'replicas: 2'))
  await visitor.press('Check and deploy…')
  await confirm(/update service shop_web[^]*Replicas: 5[^]*Replicas: 2/, 'Deploy')
  await visitor.sees(/Deploying shop as revision/)
  assert.equal(await inspect('shop_web', '{{.Spec.Mode.Replicated.Replicas}}'), '2')
})

test('a node is drained and activated', async () => {
  await find('h5')
  await visitor.sees(/shop_queue\.1/)
  await visitor.press('Drain…')
  await confirm(/Drain h5\?/, 'Drain')
  await visitor.sees(/h5\s*drained[^]*\b0 tasks/)
  await visitor.press('Activate')
  await visitor.sees(/shop_queue\.1/)
})

test('markup in labels, errors, configs and log lines is shown as text', async () => {
  await lab.ok(1, 'node', 'update', '--label-add', `zone=${MARKUP}`, 'h4')
  await create('broken', '--restart-condition', 'none', '--mount', `type=bind,src=/${MARKUP},dst=/x`, 'busybox')
  await lab.dockerWith({ input: MARKUP }, 1, 'config', 'create', 'page', '-')
  const config = await lab.ok(1, 'config', 'ls', '-q')
  const views = ['', 'node/h4', 'task/broken.1', 'events', `files/config%2F${config}`, 'logs?of=shop_web&text=bold']
  for (const view of [...views, `service/${encodeURIComponent(MARKUP)}`]) {
    await visitor.go('services')
    await visitor.sees(/^Services$/, 'h1')
    await visitor.go(view)
    await visitor.sees(/<img src=x onerror=alert\(1\)><b>bold<\/b>/)
    assert.equal(await visitor.page.locator('main img').count(), 0, view)
  }
})

test('every view meets WCAG AA in both themes, and none scrolls sideways on a phone', async () => {
  const views = [
    '',
    'services',
    'service/shop_web',
    'task/search.1',
    'task/broken.1',
    'node/h4',
    'logs?of=shop_web',
    'stacks',
    'stack/shop',
    'stack-file/shop',
    'secrets',
    'events',
  ]
  await assertAccessible(views)
})

test('in a bad night the first screen says what is down and why, and shows the nodes', async () => {
  await lab.ok(1, 'service', 'rm', 'search', 'index', 'broken', 'shop_queue')
  await deployOffice(lab)
  await startBadNight(lab)
  await visitor.go('')
  const lines = [
    /^4 services and 1 node are down/,
    /office_billing is down 0\/1\s+Exited with status 0, and was not restarted/,
    /office_mailer is down 0\/1\s+Restarted \d+ times: exited with status 3 \(update to 2\.1 paused\)/,
    /office_reports is down 0\/1\s+Its task is still starting after .* \(update to 1\.9\)/,
    /office_wiki is down 0\/1\s+Its node h5 is down/,
    /Node h5 is down[^]*Volume office_orders failed over and lost its latest writes/,
  ]
  for (const line of lines.toReversed()) await visitor.sees(line, 'main')
  for (const viewport of [DESKTOP, PHONE]) {
    await visitor.page.setViewportSize(viewport)
    await visitor.page.evaluate('scrollTo(0, 0)')
    const box = await visitor.page.getByRole('link', { name: /\bh5$/ }).first().boundingBox()
    assert.ok(box !== null && box.y + box.height < viewport.height - MENU_HEIGHT, JSON.stringify(box))
  }
  await assertAccessible(['', 'services', 'service/office_mailer', 'node/h5', 'volumes', 'alerts'])
  await visitor.sees(/office_billing, office_mailer, office_reports, office_wiki, h5/, '.outage-bar')
})

test('the pages of a failing service, a lost node and a volume that failed over say what happened', async () => {
  await visitor.go('services')
  await visitor.sees(/billing\s*down[^]*wiki\s*down[^]*^db\s+1 \/ 1[^]*^web\s/m)
  await visitor.go('service/office_mailer')
  await visitor.sees(/Remedy[^]*Last lines[^]*Exited with status 3\.[^]*error: SMTP_URL is not set/)
  await visitor.go('service/office_reports')
  await visitor.sees(/The task is starting\.[^]*\d\s+waiting for the schema lock/)
  assert.match(await shoalOk(lab, 1, 'service', 'logs', 'office_reports'), /waiting for the schema lock/)
  await visitor.go('node/h5')
  await visitor.sees(/tasks ran here[^]*office_wiki\.1\s+pending[^]*office_db\.1\s+running on h[34]/)
  await visitor.sees(/Its last known load[^]*Memory\s+[\d.]+ [MG]iB/)
  await visitor.go('volumes')
  await visitor.sees(/office_orders\s*lost writes/, 'tbody')
  await visitor.go('events')
  await visitor.sees(/^1 to 20 of \d+/m)
  await visitor.press('Older')
  await visitor.sees(/^21 to 40 of \d+/m)
  assert.equal(await visitor.page.locator('.timeline li').count(), 20)
  await lab.lab('mend', '5')
})

test('a rollback skips a second broken version, keeps the replicas, and is not offered back to it', async () => {
  await lab.ok(1, 'service', 'update', '-d', '--env-add', 'FIX=1', '--replicas', '2', 'office_mailer')
  await visitor.go('service/office_mailer')
  await visitor.sees(/office_mailer is down 0\/2.*\s.*paused/)
  await visitor.press('Roll back…')
  await confirm(/last version that ran well, with the image office\/mailer:2\.0/, 'Roll back')
  const text = await visitor.sees(/2 of 2 tasks running · office\/mailer:2\.0[^]*Last one\s+[\d:]+, rolled back/)
  assert.doesNotMatch(text, /Roll back…/)
})

test('the page goes on when the leading manager is killed, and names it', async t => {
  await visitor.go('')
  const leader = /h(\d) is the leader/.exec(await visitor.sees(/is the leader/))?.[1] ?? ''
  // The page's own manager must stay.
  const killed = leader === '2' ? '1' : leader
  const beganMs = performance.now()
  await lab.lab('kill', killed)
  await visitor.sees(new RegExp(`Live from h2[^]*None may fail[^]*Unreachable: h${killed}`))
  t.diagnostic(`leader h${leader}, killed h${killed}: named after ${Math.round(performance.now() - beganMs)} ms`)
  await lab.lab('kill', '2')
  await visitor.sees(/Not live[^]*As of \d+ s ago/)
  await lab.start(2)
  await visitor.sees(/Live from h2/)
})

test('without a quorum no task and no service is green', async () => {
  await Promise.all(['1', '3'].map(async host => lab.lab('cut', host)))
  await visitor.sees(/The present state is unknown\s+Last known: [^]*The cluster has no leader/)
  assert.equal(await visitor.page.locator('.mark.running').count(), 0)
  await visitor.go('services')
  await visitor.sees(/web\s*unknown/)
  assert.equal(await visitor.page.locator('.meter.good').count(), 0)
})
