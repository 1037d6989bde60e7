/**
 * Writes down what the stock CLI sends for each command line: `node dist/test/contracts/recorded/record-main.js`,
 * with docker 28.2.2.
 */
import { spawn } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { words } from '../../hosts/long/compatibility/cases/case.ts'
import { RecordingApi } from './recording-api.ts'
import { FILES, THING_LINES } from './thing-lines.ts'

await using api = await RecordingApi.listen()
for (const [name, data] of Object.entries(FILES)) writeFileSync(join(api.folder, name), data)
const recorded: string[] = []
for (const line of THING_LINES) {
  const args = words(line.replaceAll('~dir', api.folder))
  const env = { PATH: process.env['PATH'], HOME: api.folder, DOCKER_HOST: `unix://${api.socketPath}`, TZ: 'UTC' }
  const child = spawn('docker', args, { env, stdio: ['ignore', 'ignore', 'inherit'] })
  await new Promise(resolve => child.once('close', resolve))
  recorded.push(`${JSON.stringify(line)}: ${JSON.stringify(api.take())}`)
}
// A line each, so that a change shows.
writeFileSync('test/contracts/recorded/things.json', `{\n${recorded.join(',\n')}\n}\n`)
