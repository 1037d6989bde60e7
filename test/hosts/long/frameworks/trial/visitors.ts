/** People who use the test application in Chromium. Each framework's application has the same controls. */
import assert from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import type { BrowserContext, Page } from 'playwright-core'
import { messageOf } from '../../../../../src/base/errors.ts'
import { launchBrowser } from '../../../../support/browser.ts'
import { dispose } from '../../../../support/dispose.ts'
import { forwardPort } from '../../../../support/forward-port.ts'
import type { Lab } from '../../../../support/lab.ts'

const DOMAIN = 'app.example.com'
const PATIENCE_MS = 60_000
const ROUND_PAUSE_MS = 700
const POLL_PAUSE_MS = 200
const FAULTS_SHOWN = 20

/** What the visitors have done and met. */
export class Tally {
  requests = 0
  actions = 0
  readonly failedRequests: string[] = []
  readonly scriptErrors: string[] = []
  readonly failedActions: string[] = []
  /** What the cluster is doing. Each fault names it. */
  phase = 'at first'

  note(faults: string[], text: string): void {
    faults.push(`${new Date().toISOString()} ${this.phase}: ${text.split('\n').slice(0, 5).join(' ').slice(0, 300)}`)
    if (process.env['DRAFT'] === '1') console.log(faults.at(-1))
  }

  /** A failure is counted, and the visitor goes on. */
  async attempt(name: string, action: () => Promise<unknown>): Promise<void> {
    this.actions++
    await action().catch((error: unknown) => this.note(this.failedActions, `${name}: ${messageOf(error)}`))
  }

  summary(): string {
    const requests = `${this.failedRequests.length} of ${this.requests} requests failed`
    const actions = `${this.failedActions.length} of ${this.actions} actions failed`
    return `${requests}; ${this.scriptErrors.length} script errors; ${actions}`
  }

  assertFaultless(): void {
    const faults = [...this.failedRequests, ...this.scriptErrors, ...this.failedActions].sort()
    assert(faults.length === 0, [this.summary(), ...faults.slice(0, FAULTS_SHOWN)].join('\n'))
  }
}

export class Tab implements AsyncDisposable {
  readonly #page: Page
  readonly #tally: Tally
  #onFault: (error: Error) => void = () => undefined

  private constructor(page: Page, tally: Tally) {
    this.#page = page
    this.#tally = tally
    const note = (faults: string[], text: string): void => {
      tally.note(faults, text)
      this.#onFault(new Error(text))
    }
    page.on('request', () => tally.requests++)
    page.on('pageerror', error => note(tally.scriptErrors, error.message))
    page.on('response', response => {
      const request = `${response.request().method()} ${response.url()}`
      if (response.status() >= 400) note(tally.failedRequests, `${request}: ${response.status()}`)
    })
    page.on('requestfailed', request => {
      // The browser itself aborts a page's requests when it leaves that page.
      const reason = request.failure()?.errorText
      if (reason !== 'net::ERR_ABORTED') note(tally.failedRequests, `${request.method()} ${request.url()}: ${reason}`)
    })
  }

  /** The tab has no cache, which would hide that a file is gone. */
  static async open(context: BrowserContext, tally: Tally): Promise<Tab> {
    const page = await context.newPage()
    const session = await context.newCDPSession(page)
    await session.send('Network.enable')
    await session.send('Network.setCacheDisabled', { cacheDisabled: true })
    return new Tab(page, tally)
  }

  async logIn(): Promise<void> {
    const page = this.#page
    await page.goto(`https://${DOMAIN}/notes`)
    await page.fill('[name=username]', 'ada')
    await page.fill('[name=password]', 'sesame')
    await page.click('text=Log in')
    await page.waitForSelector('text=Hello, ada')
  }

  async load(): Promise<void> {
    await this.#act('load the page', async page => {
      await page.goto(`https://${DOMAIN}/notes`)
      await page.waitForSelector('text=Hello, ada')
      // The page's script enables the button.
      await page.waitForSelector('#show:enabled')
    })
  }

  /** Loads the part that comes on demand. @param version of that part; absent: any */
  async showChart(version?: number): Promise<void> {
    await this.#act('show the chart', async page => {
      await page.click('#show')
      const text = await page.innerText('text=Chart of version')
      if (version !== undefined) assert.equal(text, `Chart of version ${version}`)
    })
  }

  /** Sends the form with a file, and downloads that file again. */
  async saveNote(): Promise<void> {
    await this.#act('save a note', async page => {
      const text = randomUUID()
      await page.waitForSelector('#show:enabled')
      await page.fill('[name=text]', text)
      await page.setInputFiles('[name=file]', { name: 'note.txt', mimeType: 'text/plain', buffer: Buffer.from(text) })
      await page.click('#save')
      const link = await page.getAttribute(`a:text("${text}")`, 'href')
      assert.equal(await page.evaluate(`fetch(${JSON.stringify(link)}).then(answer => answer.text())`), text)
    })
  }

  /** Asks for the page without showing it. A redirect would mean that the login is lost. */
  async poll(): Promise<void> {
    await this.#act('poll', async page => {
      const text = await page.evaluate<string>(`fetch('/notes', { redirect: 'error' }).then(answer => answer.text())`)
      assert(text.includes('Hello, ada'), 'the page lacks the greeting')
    })
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#page.close()
  }

  /** A fault ends the action at once, since what it waits for would not come. */
  async #act(name: string, action: (page: Page) => Promise<void>): Promise<void> {
    const fault = new Promise((_resolve, reject) => (this.#onFault = reject))
    await this.#tally.attempt(name, async () => Promise.race([action(this.#page), fault]))
  }
}

/** A logged-in browser whose connections go to one host. */
interface Browser {
  readonly context: BrowserContext
  /** Loads the page anew in each round. */
  readonly newTab: Tab
  /** Was opened before the first deployment, and keeps sending the form. */
  readonly oldTab: Tab
}

/** One browser for each host. They take turns at clicking, until they are stopped. */
export class Visitors implements AsyncDisposable {
  readonly tally = new Tally()
  readonly #browsers: Browser[] = []
  readonly #owned: (AsyncDisposable | Disposable)[] = []
  #ended: Promise<unknown> = Promise.resolve()
  #isOver = false
  #turn = 0

  /** Logs in through each host, and begins to click. */
  async arrive(lab: Lab, hosts: readonly number[], roundPauseMs = ROUND_PAUSE_MS): Promise<void> {
    const pollers: Tab[] = []
    for (const host of hosts) {
      const context = await this.#launch(lab, host)
      const open = async (): Promise<Tab> => Tab.open(context, this.tally)
      const [newTab, oldTab, poller] = [await open(), await open(), await open()]
      await poller.logIn()
      await oldTab.load()
      this.#browsers.push({ context, newTab, oldTab })
      pollers.push(poller)
    }
    this.#ended = Promise.all([
      this.#repeat(this.#browsers, roundPauseMs, async ({ newTab, oldTab }) => {
        const failed = this.tally.failedActions.length
        await newTab.load()
        if (this.tally.failedActions.length === failed) await newTab.showChart()
        if (this.tally.failedActions.length === failed) await newTab.saveNote()
        await oldTab.saveNote()
      }),
      this.#repeat(pollers, POLL_PAUSE_MS, async tab => tab.poll()),
    ])
  }

  /** Opens the page in the next browser. */
  async openTab(): Promise<Tab> {
    const browser = this.#browsers[this.#turn++ % this.#browsers.length]
    assert(browser !== undefined)
    const tab = await Tab.open(browser.context, this.tally)
    await tab.load()
    return tab
  }

  /** Ends the clicking. The old tabs then load their chart, for the first time. */
  async finish(): Promise<void> {
    this.#isOver = true
    await this.#ended
    for (const { oldTab } of this.#browsers) await oldTab.showChart()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isOver = true
    await dispose(...this.#owned)
    await this.#ended
  }

  async #launch(lab: Lab, host: number): Promise<BrowserContext> {
    const forward = await forwardPort(lab, host, 443)
    this.#owned.unshift(forward)
    const browser = await launchBrowser(`--host-resolver-rules=MAP ${DOMAIN} 127.0.0.1:${forward.port}`)
    this.#owned.unshift({ [Symbol.asyncDispose]: async () => browser.close() })
    // The page's own `curl` has checked the certificate.
    const context = await browser.newContext({ ignoreHTTPSErrors: true, viewport: { width: 480, height: 320 } })
    context.setDefaultTimeout(PATIENCE_MS)
    return context
  }

  async #repeat<T>(all: readonly T[], pauseMs: number, action: (each: T) => Promise<void>): Promise<void> {
    for (;;)
      for (const each of all) {
        if (this.#isOver) return
        await action(each)
        await sleep(pauseMs)
      }
  }
}
