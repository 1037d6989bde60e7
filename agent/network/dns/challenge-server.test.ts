import assert from 'node:assert/strict'
import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { createServer, type AddressInfo } from 'node:net'
import { test } from 'node:test'
import { decode, encode } from 'dns-packet'
import { poll } from '../../../src/base/async/poll.ts'
import { FakeClock } from '../../../src/platform/clock/fake-clock.ts'
import { SystemClock } from '../../../src/platform/clock/system-clock.ts'
import { runProgram } from '../../../src/system/run-program.ts'
import { ChallengeServer } from './challenge-server.ts'

const NAME = '_acme-challenge.example.test'
const ZONES = [{ name: NAME, nameServer: 'acme.example.test', values: ['one', 'two'] }]
/** No other test takes a port of this address. */
const ADDRESS = '127.0.53.1'

async function until(check: () => boolean | Promise<boolean>): Promise<void> {
  assert.ok(await poll(check, { clock: new SystemClock(), intervalMs: 10, timeoutMs: 30_000 }))
}

/** Starts on a port that is in use, which becomes free. */
async function startServer(): Promise<{
  server: ChallengeServer
  port: number
  dig: (query: string) => Promise<string>
}> {
  const other = createServer().listen(0, ADDRESS)
  await once(other, 'listening')
  const { port } = other.address() as AddressInfo
  const clock = new FakeClock()
  const server = new ChallengeServer({ clock, listen: { addresses: [ADDRESS], port } })
  server.serve(ZONES)
  await until(() => /cannot answer DNS-01 challenges .*EADDRINUSE/.test(server.faults.join()))
  await once(other.close(), 'close')
  await clock.advance(2_000)
  await until(() => server.faults.length === 0)
  const dig = async (query: string): Promise<string> =>
    (await runProgram(['dig', '-r', `@${ADDRESS}`, '-p', `${port}`, ...query.split(' ')])).stdout
  return { server, port, dig }
}

test('dig gets the records of the zone over UDP and TCP, and nothing else', async () => {
  const { server, dig } = await startServer()
  using _server = server
  for (const options of ['+notcp', '+tcp', '+noedns', '+dnssec'])
    assert.match(
      await dig(`${options} _aCme-chaLLenge.Example.test TXT`),
      /flags: qr aa rd;[^]*\n_aCme-chaLLenge\.Example\.test\.\s+1\s+IN\s+TXT\s+"one"\n.*"two"/,
    )
  assert.equal(await dig(`+short ${NAME} NS`), 'acme.example.test.\n')
  assert.match(await dig(`+short ${NAME} SOA`), /^acme\.example\.test\. /)
  assert.match(await dig(`${NAME} CAA`), /NOERROR[^]*ANSWER: 0, AUTHORITY: 1[^]*SOA/)
  assert.match(await dig(`x.${NAME} TXT`), /NXDOMAIN[^]*SOA/)
  for (const query of ['example.test A', `x${NAME} TXT`, '. NS', `${NAME} CH TXT`])
    assert.match(await dig(query), /REFUSED[^]*flags: qr rd; QUERY: 1, ANSWER: 0, AUTHORITY: 0/, query)
  assert.match(await dig(`+edns=1 +noednsnegotiation ${NAME} TXT`), /BADVERS/)
  assert.match(await dig(`+opcode=update ${NAME} SOA`), /NOTIMP/)
  server.serve([])
  assert.match(await dig(`+tcp +tries=1 ${NAME} TXT`), /connection refused/)
})

test('at most 20 answers a second are longer than their query, and further clients are sent to TCP', async () => {
  const { server, port, dig } = await startServer()
  using _server = server
  const socket = createSocket('udp4').unref()
  const query = encode({ type: 'query', id: 1, questions: [{ type: 'TXT', name: NAME }] })
  // Neither of these is answered.
  socket.send('no DNS', port, ADDRESS)
  socket.send(encode({ type: 'response', id: 2, questions: [{ type: 'TXT', name: NAME }] }), port, ADDRESS)
  const answers: Buffer[] = []
  while (answers.length < 30) {
    socket.send(query, port, ADDRESS)
    answers.push(((await once(socket, 'message')) as [Buffer])[0])
  }
  socket.close()
  assert.equal(answers.filter(({ length }) => length > query.length).length, 20)
  assert.equal(answers.filter(answer => decode(answer).flag_tc).length, 10)
  assert.equal(await dig(`+short ${NAME} TXT`), '"one"\n"two"\n')
})
