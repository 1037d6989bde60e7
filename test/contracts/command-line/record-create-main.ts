/**
 * Writes test/contracts/command-line/create-bodies.tsv anew: what the stock CLI asks a daemon for, for
 * each command line of it. The daemon is a recorder on a socket of its own.
 */
import { createServer } from 'node:http'
import { join } from 'node:path'
import { splitWords } from '../../../src/base/text/split-words.ts'
import { run } from '../../support/lab.ts'
import {
  beyond,
  CaseFolder,
  readCases,
  REFUSED,
  SHELL,
  writeCases,
  type CreateCase,
  type Fields,
} from './create-cases.ts'

const HEADERS = { 'api-version': '1.50', 'content-type': 'application/json', ostype: 'linux' }
using folder = new CaseFolder()
const socket = join(folder.path, '../recorder.sock')
let seen: unknown
const server = createServer((request, response) => {
  let text = ''
  request.on('data', chunk => {
    text += String(chunk)
  })
  request.on('end', () => {
    const isCreate = request.url?.includes('/containers/create') === true
    if (isCreate) seen = JSON.parse(text)
    response.writeHead(isCreate ? 201 : 200, HEADERS)
    response.end(request.method === 'HEAD' ? undefined : isCreate ? '{"Id":"made","Warnings":[]}' : '{}')
  })
})
await new Promise<void>(resolve => server.listen(socket, resolve))

/** What the stock CLI sends. */
async function record(line: string): Promise<Fields | typeof REFUSED> {
  seen = undefined
  const { status } = await run('sh', ['-c', 'cd "$0" && exec docker create "$@"', folder.path, ...splitWords(line)], {
    env: { ...SHELL, DOCKER_HOST: `unix://${socket}`, DOCKER_CONFIG: folder.path },
  })
  return status === 0 && seen !== undefined ? folder.fieldsOf(seen) : REFUSED
}

const [first, ...others] = readCases()
const plain = await record(first?.line ?? '')
if (plain === REFUSED) throw new Error('docker create busybox was refused')
const cases: CreateCase[] = [{ line: first?.line ?? '', right: plain }]
for (const { line } of others) {
  const fields = await record(line)
  cases.push({ line, right: fields === REFUSED ? REFUSED : beyond(plain, fields) })
}
writeCases(cases)
server.close()
server.closeAllConnections()
