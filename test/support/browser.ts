import assert from 'node:assert/strict'
import { existsSync, readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { delimiter, join } from 'node:path'
import { chromium, type Browser, type Page } from 'playwright-core'
import { eventually } from './until.ts'

export const DESKTOP = { width: 1360, height: 850 }
export const PHONE = { width: 375, height: 740 }
const WAIT_MS = 90_000
const TAB_STOPS_MAX = 250
const FOCUSED_NAME = `(({ ariaLabel, labels, innerText }) => (ariaLabel ?? labels?.[0]?.innerText ?? innerText).trim())(
  document.activeElement.matches('body, main') ? { innerText: '' } : document.activeElement)`

/** The Chromium in PATH, or the one that CHROMIUM names. */
export async function launchBrowser(...args: readonly string[]): Promise<Browser> {
  const inPath = (process.env['PATH'] ?? '').split(delimiter).map(folder => join(folder, 'chromium'))
  const executablePath = process.env['CHROMIUM'] ?? inPath.find(existsSync)
  if (executablePath === undefined) throw new Error('no chromium in PATH: deploy/setup/install.sh peer installs it')
  return chromium.launch({ executablePath, args: ['--disable-gpu', '--disable-quic', ...args] })
}

/** A person in front of a tab, who has a keyboard and no mouse. */
export class Visitor implements AsyncDisposable {
  readonly page: Page
  /** Uncaught errors, violations of the content security policy, and message boxes of scripts. */
  readonly faults: string[] = []

  private constructor(page: Page) {
    this.page = page
    page.on('pageerror', error => this.faults.push(error.stack ?? error.message))
    page.on('dialog', dialog => void dialog.dismiss().then(() => this.faults.push(`alert: ${dialog.message()}`)))
    page.on('console', message => {
      if (/Content Security Policy/i.test(message.text())) this.faults.push(message.text())
    })
  }

  static async open(browser: Browser, link: string, viewport = DESKTOP): Promise<Visitor> {
    const visitor = new Visitor(await browser.newPage({ viewport }))
    await visitor.page.goto(link)
    return visitor
  }

  async text(selector = 'body'): Promise<string> {
    return this.page.locator(selector).first().innerText({ timeout: WAIT_MS })
  }

  /** Waits until the page's text matches. */
  async sees(pattern: RegExp, selector = 'body'): Promise<string> {
    return eventually(`${String(pattern)} on the page`, WAIT_MS, async () => {
      const text = await this.text(selector)
      if (!pattern.test(text)) throw new Error(`it has:\n${text}\n${this.faults.join('\n')}`)
      return text
    })
  }

  /** Presses Tab until the control with this name has the focus. */
  async reach(name: string | RegExp): Promise<void> {
    const seen = new Set<string>()
    for (let stop = 0; stop < TAB_STOPS_MAX; stop++) {
      const focused = await this.page.evaluate<string>(FOCUSED_NAME)
      if (typeof name === 'string' ? focused === name : name.test(focused)) return
      seen.add(focused)
      await this.page.keyboard.press('Tab')
    }
    assert.fail(`the Tab key does not reach ${String(name)}, only: ${[...seen].join(' | ')}`)
  }

  async press(name: string | RegExp): Promise<void> {
    await this.reach(name)
    await this.page.keyboard.press('Enter')
  }

  /** Replaces the text of a field, and presses a key. */
  async fill(name: string, text: string, key?: 'Enter'): Promise<void> {
    await this.reach(name)
    await this.page.keyboard.press('Control+A')
    await this.page.keyboard.insertText(text)
    if (key !== undefined) await this.page.keyboard.press(key)
  }

  /** Follows a link to a view, as from a bookmark. */
  async go(view: string): Promise<void> {
    await this.page.evaluate(`location.hash = ${JSON.stringify(`#/${view}`)}`)
  }

  /** Violations of WCAG 2.1 AA that axe-core finds, contrast among them, and sideways scrolling of the page. */
  async accessibilityFaults(): Promise<readonly string[]> {
    if (!(await this.page.evaluate<boolean>('"axe" in window')))
      await this.page.evaluate(readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8'))
    return this.page.evaluate<
      string[]
    >(`axe.run({ runOnly: ['wcag2a', 'wcag2aa', 'wcag21aa'], preload: false }).then(({ violations }) => [
      ...violations.flatMap(({ id, nodes }) =>
        nodes.map(({ html, failureSummary }) => id + ': ' + html + ' ' + failureSummary)),
      ...(document.documentElement.scrollWidth > innerWidth ? ['the page scrolls sideways'] : [])])`)
  }

  /**
   * Checks WCAG AA in both themes and widths, and that no element is made of a user's text.
   * @param name of its pictures, if the variable PICTURES names a folder
   */
  async assertSound(name: string): Promise<void> {
    const { page } = this
    for (const [viewport, colorScheme] of [
      [PHONE, 'dark'],
      [DESKTOP, 'light'],
    ] as const) {
      await page.setViewportSize(viewport)
      await page.emulateMedia({ colorScheme })
      assert.deepEqual(await this.accessibilityFaults(), [], `${name}, ${colorScheme}`)
      const folder = process.env['PICTURES']
      const fullPage = (await page.locator('dialog').count()) === 0
      if (folder !== undefined) await page.screenshot({ path: join(folder, `${name}-${viewport.width}.png`), fullPage })
    }
    assert.equal(await page.locator('main img, dialog img').count(), 0)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.page.context().close()
  }
}
