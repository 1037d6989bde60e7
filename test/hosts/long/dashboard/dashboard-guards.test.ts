/** The guards of the dashboard's gate that depend on what a browser does. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { after, before, test } from 'node:test'
import type { Browser } from 'playwright-core'
import { launchBrowser, Visitor } from '../../../support/browser.ts'
import { dashboardLink } from '../../../support/dashboard-lab.ts'
import { dispose } from '../../../support/dispose.ts'
import { Lab } from '../../../support/lab.ts'

/** Another program's page, on another port of the same address. */
const foreign = createServer((_, answer) => answer.setHeader('content-type', 'text/html').end('<p>foreign</p>'))
let lab: Lab
let browser: Browser
let link: string
let origin: string
let visitor: Visitor
before(async () => {
  lab = await Lab.up('shoaldashguards', 2, { images: false })
  await lab.form(2, 1)
  await once(foreign.listen(0, '127.0.0.1'), 'listening')
  browser = await launchBrowser('--host-resolver-rules=MAP rebound.test 127.0.0.1')
  link = await dashboardLink(lab)
  origin = new URL(link).origin
  visitor = await Visitor.open(browser, link)
})
after(async () => {
  foreign.close()
  await dispose(browser, lab)
})

test('on a worker the page shows that host, and names the managers', async () => {
  await visitor.sees(/h2 is a worker.*10\.99\.0\.1[^]*running on 1 node/)
})

test('a link works once and leaves the address bar; a reload keeps the session, which is in no cookie', async () => {
  assert.equal(visitor.page.url(), `${origin}/#/`)
  await using second = await Visitor.open(browser, link)
  await second.sees(/Open a new link/)
  await visitor.page.reload()
  await visitor.sees(/Live from h2/)
  assert.deepEqual(await visitor.page.context().cookies(), [])
})

test('a page on another port can neither call the API nor frame the dashboard', async () => {
  await using other = await Visitor.open(browser, `http://127.0.0.1:${(foreign.address() as AddressInfo).port}/`)
  const post = `fetch('${origin}/volumes/create',
    { method: 'POST', mode: 'no-cors', credentials: 'include', body: '{}' })`
  await other.page.evaluate(`${post}.then(() => 0, () => 0)`)
  assert.equal(await lab.ok(2, 'volume', 'ls', '-q'), '')
  assert.equal(await other.page.evaluate(`fetch('${origin}/info').then(() => 'read', () => 'refused')`), 'refused')
  const socket = `new Promise(done => Object.assign(
    new WebSocket('${origin.replace('http', 'ws')}/shoal/live', 'shoal'),
    { onopen: () => done('open'), onerror: () => done('refused') }))`
  assert.equal(await other.page.evaluate(socket), 'refused')
  for (const file of ['', 'terminal.html']) {
    await other.page.evaluate(`new Promise(onload =>
      document.body.replaceChildren(
        Object.assign(document.createElement('iframe'), { src: '${origin}/${file}', onload })))`)
    assert.match(other.page.frames().at(-1)?.url() ?? '', /^chrome-error:/, file)
  }
})

test('the gate refuses another name that resolves to its address', async () => {
  await using other = await Visitor.open(browser, 'about:blank')
  assert.equal((await other.page.goto(origin.replace('127.0.0.1', 'rebound.test')))?.status(), 421)
})

test('markup that got into the page all the same runs no script', async () => {
  await visitor.page.evaluate(`new Promise(done => {
    addEventListener('securitypolicyviolation', event => event.effectiveDirective.startsWith('script') && done())
    window.ran = done
    document.body.insertAdjacentHTML('beforeend', '<img src=/none onerror="window.hasRun = true; ran()">')
  })`)
  assert.equal(await visitor.page.evaluate('window.hasRun'), undefined)
})
