/** A web server for a host of the lab. `/to/HOST` redirects there, and `/private` needs the token "bank". */
import { createServer } from 'node:http'

const LIFE_MS = 15 * 60_000

for (const port of [8000, 8001])
  createServer(({ url = '', headers }, response) => {
    if (url.startsWith('/to/')) response.writeHead(302, { location: `http://${url.slice('/to/'.length)}/` }).end()
    else if (url !== '/private') response.end('page')
    else response.writeHead(headers.authorization === 'Bearer bank' ? 200 : 401).end('private')
  }).listen(port)
setTimeout(() => process.exit(), LIFE_MS)
