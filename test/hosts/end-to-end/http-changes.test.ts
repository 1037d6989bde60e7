/** The running proxy takes most changes without a reload, and loses no request meanwhile. */
import assert from 'node:assert/strict'
import { X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { text } from 'node:stream/consumers'
import { after, before, test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { certificatePair } from '../../support/certificate-pair.ts'
import { dispose } from '../../support/dispose.ts'
import { IngressWorld } from '../../support/ingress-world.ts'
import { eventually, until } from '../../support/until.ts'

const HOST = 'a.test'
const ONE = '127.0.0.2'
const TWO = '127.0.0.3'
/** Prints a line once both listen. */
const TASKS = `
  let listening = 0
  for (const address of ['${ONE}', '${TWO}'])
    require('http').createServer((_, answer) => answer.end(address)).listen(8080, address, () => {
      if (++listening === 2) console.log('ready')
    })`
/** Calls on new connections until its input ends; prints status, certificate and task of each, or the error. */
const CALLER = `
  let isOver = false
  process.stdin.on('end', () => (isOver = true)).resume()
  const call = () => new Promise(done => {
    const [port, servername] = [443, '${HOST}']
    const options = { port, servername, rejectUnauthorized: false, agent: false, headers: { host: servername } }
    require('https').get('https://127.0.0.1', options, async answer => {
      const { fingerprint256 } = answer.socket.getPeerCertificate()
      let body = ''
      for await (const part of answer) body += part
      done(answer.statusCode + ' ' + fingerprint256 + ' ' + body)
    }).on('error', error => done(error.message))
  })
  const main = async () => { while (!isOver) console.log(await call()) }
  main()`
let world: IngressWorld
before(async () => {
  world = await IngressWorld.start('shoalchanges')
  await once(world.spawn(process.execPath, '-e', TASKS).stdout, 'data')
})
after(async () => {
  await dispose(world)
})

/** @param action begins with the first answer; `seen` has all until then */
async function answersDuring(action: (seen: () => string) => Promise<void>): Promise<readonly string[]> {
  const child = world.spawn(process.execPath, '-e', CALLER)
  const ended = once(child.stdout, 'end')
  let output = ''
  child.stdout.on('data', (chunk: Buffer) => (output += chunk.toString()))
  await until(() => output !== '')
  await action(() => output)
  child.stdin.end()
  await ended
  return output.trim().split('\n')
}

test('renewed certificates are served without a reload, and no handshake fails', async () => {
  const pairs = Array.from({ length: 4 }, () => certificatePair(HOST))
  const prints = pairs.map(pair => new X509Certificate(pair).fingerprint256)
  await world.serve({ [HOST]: [ONE] }, { [HOST]: pairs[0] ?? '' })
  const answers = await answersDuring(async seen => {
    for (const [at, pair] of pairs.entries()) {
      await world.serve({ [HOST]: [ONE] }, { [HOST]: pair })
      await until(() => seen().includes(prints[at] ?? ''))
    }
  })
  assert.deepEqual(
    [...new Set(answers)],
    prints.map(print => `200 ${print} ${ONE}`),
  )
  assert.equal(world.reloads(), 0)
})

test('tasks are replaced without a reload, and requests go only to the listed ones', async () => {
  const certificates = { [HOST]: certificatePair(HOST) }
  await world.serve({ [HOST]: [ONE] }, certificates)
  const answers = await answersDuring(async () => {
    for (const tasks of [[ONE, TWO], [TWO], [ONE, TWO], [ONE], [TWO]])
      await world.serve({ [HOST]: tasks }, certificates)
  })
  assert.deepEqual(
    answers.filter(answer => !answer.startsWith('200 ')),
    [],
  )
  const last = await answersDuring(() => sleep(500))
  assert.deepEqual([...new Set(last.map(answer => answer.split(' ')[2]))], [TWO])
  assert.equal(world.reloads(), 0)
})

test('a host gets HTTPS and a redirect with its certificate, without a reload, and loses both with it', async () => {
  const status = async (port: number): Promise<string> => {
    const how = ['-sk', '-o', '/dev/null', '-w', '%{http_code}', '--resolve', `b.test:${port}:127.0.0.1`]
    return text(world.spawn('curl', ...how, `${port === 80 ? 'http' : 'https'}://b.test/`).stdout)
  }
  const services = { 'b.test': [ONE] }
  await world.serve(services)
  assert.deepEqual([await status(80), await status(443)], ['200', '000'])
  const reloads = world.reloads()
  await world.serve(services, { 'b.test': certificatePair('b.test') })
  assert.deepEqual([await status(80), await status(443), world.reloads()], ['308', '200', reloads])
  await world.serve(services)
  await eventually('plain HTTP alone', 10_000, async () => (await status(443)) === '000' || undefined)
  assert.equal(await status(80), '200')
})

test('a connection that was idle during a reload gets the new tasks, not those that its process knows', async () => {
  const client = `
    const agent = new (require('http').Agent)({ keepAlive: true })
    const post = () => {
      const options = { agent, method: 'POST', headers: { host: 'idle.test' } }
      const sent = require('http').request('http://127.0.0.1/a//b?c=%2b', options, answer =>
        answer.on('data', task => console.log(answer.statusCode, String(task), sent.reusedSocket)))
      sent.on('error', error => console.log(error.message)).end('x')
    }
    post()
    process.stdin.on('data', post)`
  await world.serve({ 'idle.test': [ONE] })
  const child = world.spawn(process.execPath, '-e', client)
  const next = async (): Promise<string> => String((await once(child.stdout, 'data'))[0]).trim()
  assert.equal(await next(), `200 ${ONE} false`)
  const reloads = world.reloads()
  await world.serve({ 'idle.test': [TWO], 'another.test': [ONE] })
  assert.equal(world.reloads(), reloads + 1)
  child.stdin.write('\n')
  assert.equal(await next(), `200 ${TWO} true`)
})
