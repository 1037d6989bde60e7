/** Builds the manual's site without a network, and reads it in Chromium. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { extname, join } from 'node:path'
import { after, before, test } from 'node:test'
import type { Browser } from 'playwright-core'
import { DESKTOP, launchBrowser, PHONE, Visitor } from '../../../support/browser.ts'
import { run } from '../../../support/lab.ts'
import { QUESTIONS } from './site/questions.ts'

const TYPES: Readonly<Record<string, string>> = { '.html': 'text/html', '.js': 'text/javascript', '.css': 'text/css' }
const RESULTS = '.VPLocalSearchBox a.result'

const root = mkdtempSync(join(tmpdir(), 'shoal-site-'))
const fileOf = ({ pathname }: URL): string => join(root, pathname.replace(/\/$/, '/index.html'))
const server = createServer((request, response) => {
  const file = fileOf(new URL(request.url ?? '', site))
  if (!existsSync(file)) response.writeHead(404).end()
  else response.setHeader('content-type', TYPES[extname(file)] ?? 'image/png').end(readFileSync(file))
})
let site: string
let pages: readonly URL[]
let browser: Browser

before(async () => {
  const folder = join(root, 'docs')
  const build = ['npm', 'run', 'docs', '--', '--base', '/docs/', '--outDir', folder]
  const { status, stdout, stderr } = await run('unshare', ['--net', ...build], { timeoutMs: 600_000 })
  assert.equal(status, 0, stdout + stderr)
  await once(server.listen(0, '127.0.0.1'), 'listening')
  site = `http://127.0.0.1:${(server.address() as AddressInfo).port}/docs/`
  const files = readdirSync(folder, { recursive: true, encoding: 'utf8' })
  pages = files.filter(name => name.endsWith('.html')).map(name => new URL(name, site))
  browser = await launchBrowser()
})
after(async () => {
  server.close()
  rmSync(root, { recursive: true })
  await browser.close()
})

test('each link and picture leads to a file and a heading of the site, and nothing is loaded from elsewhere', () => {
  const broken = pages.flatMap(page =>
    [...readFileSync(fileOf(page), 'utf8').matchAll(/<(\w+)[^<>]* (?:href|src|srcset)="(?!data:)([^"]+)"/g)]
      .filter(([, tag, target = '']) => {
        const url = new URL(target, page)
        if (url.origin !== page.origin) return tag !== 'a'
        const anchor = `id="${decodeURIComponent(url.hash.slice(1))}"`
        return !existsSync(fileOf(url)) || (url.hash !== '' && !readFileSync(fileOf(url), 'utf8').includes(anchor))
      })
      .map(([, , target]) => `${page.pathname}: ${target}`),
  )
  assert.ok(pages.length > 50)
  assert.deepEqual(broken, [])
})

test('the sidebar has each page of the guide and the reference', () => {
  const [sidebar = ''] = /<aside class="VPSidebar[^]*?<\/aside>/.exec(readFileSync(fileOf(new URL(site)), 'utf8')) ?? []
  const paths = pages.map(({ pathname }) => pathname).filter(path => /\/(guide|reference)\//.test(path))
  assert.deepEqual(
    paths.filter(path => !sidebar.includes(`href="${path}"`)),
    [],
  )
})

test("the search has an answer among its first three results for the questions of other projects' users", async () => {
  await using visitor = await Visitor.open(browser, site)
  const { page } = visitor
  await page.waitForLoadState('networkidle')
  await page.getByRole('button', { name: 'Search' }).click()
  const missed: string[] = []
  for (const [question, answers] of [...QUESTIONS, ['slow', 'guide/slow-sites'], ['cpu limit', 'guide/slow-sites']]) {
    await page.getByRole('searchbox').fill('')
    await page.locator(RESULTS).first().waitFor({ state: 'detached' })
    await page.getByRole('searchbox').fill(question)
    await page.locator(`${RESULTS} mark`).first().waitFor({ state: 'attached' })
    const first = (await page.locator(RESULTS).all()).slice(0, 3)
    const links = (await Promise.all(first.map(async link => link.getAttribute('href')))).join(' ')
    if (!answers.split(' ').some(name => links.includes(`/${name}.html`))) missed.push(`${question}: ${links}`)
  }
  assert.deepEqual([...missed, ...(await visitor.accessibilityFaults()), ...visitor.faults], [])
})

for (const [screen, viewport, colorScheme] of [
  ['a light desktop', DESKTOP, 'light'],
  ['a dark phone', PHONE, 'dark'],
] as const)
  test(`each page is accessible on ${screen}, and does not scroll sideways`, async () => {
    await using visitor = await Visitor.open(browser, site, viewport)
    await visitor.page.emulateMedia({ colorScheme })
    const faults: string[] = []
    for (const { href, pathname } of pages) {
      await visitor.page.goto(href)
      await visitor.page.locator('.VPSwitchAppearance[title^=Switch]').first().waitFor({ state: 'attached' })
      faults.push(...(await visitor.accessibilityFaults()).map(fault => `${pathname}: ${fault}`))
    }
    assert.deepEqual([...faults, ...visitor.faults], [])
  })
