/** The chat's only replica stops before its successor starts, and the HTTP ingress holds the requests in between. */
import assert from 'node:assert/strict'
import { after, before, test, type TestContext } from 'node:test'
import { CHAT } from '../../../support/applications/examples.ts'
import { startCluster, type Platform } from '../../../support/applications/platforms.ts'
import { Project } from '../../../support/applications/project.ts'
import { dispose } from '../../../support/dispose.ts'

const DEPLOYMENTS = 10
const FAILURES_SHOWN = 10

let platform: Platform | undefined
let chat: Project
before(async () => {
  platform = await startCluster('shoalappsingle', CHAT.images)
  chat = new Project(platform, CHAT)
  await chat.up(...chat.hostFlags())
  await chat.install()
})
after(async () => dispose(platform?.lab))

async function assertNoRequestFails(t: TestContext, action: () => Promise<void>): Promise<void> {
  const traffic = await chat.underTraffic(action, { perSecond: 20, waitingMax: Infinity })
  t.diagnostic(traffic.summary())
  assert.deepEqual(traffic.failures.slice(0, FAILURES_SHOWN), [])
  await chat.verify()
  const stored = await CHAT.read(chat.site)
  assert.equal(new Set(stored).size, stored.length, 'a request was delivered twice')
}

test('ten deployments at 20 requests a second fail no request', async t => {
  await assertNoRequestFails(t, async () => {
    for (let version = 1; version <= DEPLOYMENTS; version++) {
      const heading = `<h1>Version ${version}</h1>`
      // As a browser's, it stays open until the old replica closes it.
      const socket = await chat.site.openWebSocket()
      chat.edit('index.html', /<h1>.*/, heading)
      await chat.up().finally(() => socket.terminate())
      assert((await chat.site.get('/')).body.includes(heading))
    }
  })
})

test('a move of the volume at 20 requests a second fails no request', async t => {
  const { host } = await chat.container('web')
  const target = chat.platform.workers.find(worker => worker !== host)
  await assertNoRequestFails(t, async () => {
    await chat.ok('volume', 'move', 'chat_data', '--to', `h${target}`)
    assert.equal((await chat.container('web')).host, target)
  })
})
