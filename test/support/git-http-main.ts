/**
 * git's own HTTP backend behind TLS and a password, until its input ends:
 * git-http-main.js FOLDER PORT. The folder has `server.pem`, `password` and the repositories.
 */
import { spawn } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { createServer } from 'node:https'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'

const [folder = '', port = ''] = process.argv.slice(2)
const pem = readFileSync(join(folder, 'server.pem'))
const login = `Basic ${Buffer.from(`deploy:${readFileSync(join(folder, 'password'), 'utf8')}`).toString('base64')}`
process.stdin.resume().on('end', () => process.exit())

createServer({ cert: pem, key: pem }, (request, response) => {
  const { headers, method = '', url = '' } = request
  if (headers.authorization !== login)
    return void response.writeHead(401, { 'www-authenticate': 'Basic realm="git"' }).end()
  const [path = '', query = ''] = url.split('?')
  const env = {
    PATH: process.env['PATH'],
    GIT_PROJECT_ROOT: folder,
    GIT_HTTP_EXPORT_ALL: '1',
    GIT_PROTOCOL: String(headers['git-protocol'] ?? ''),
    REQUEST_METHOD: method,
    PATH_INFO: path,
    QUERY_STRING: query,
    CONTENT_TYPE: headers['content-type'],
    HTTP_CONTENT_ENCODING: headers['content-encoding'],
  }
  const backend = spawn('git', ['http-backend'], { env, stdio: ['pipe', 'pipe', 'ignore'] })
  request.pipe(backend.stdin.on('error', () => request.resume()))
  void buffer(backend.stdout).then(answer => {
    const end = answer.indexOf('\r\n\r\n')
    const lines = answer.subarray(0, end).toString().split('\r\n')
    const { Status = '200', ...fields } = Object.fromEntries(lines.map(line => line.split(': ') as [string, string]))
    response.writeHead(parseInt(Status), fields).end(answer.subarray(end + 4))
  })
}).listen(Number(port), '10.99.0.254')
