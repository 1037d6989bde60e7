import assert from 'node:assert/strict'
import { testPage } from './reader/reader.ts'

testPage('networks', {}, async reader => {
  const server = 'echo Hello from the host >/www/index.html; exec httpd -f -h /www -p 9000'
  await reader.ok(`docker run -d --init --network host busybox sh -c '${server}'`)
  assert.doesNotMatch(await reader.ok('docker run --rm busybox cat /etc/hosts'), /host\.docker\.internal/)
  return { failing: ['curl -m 2'], repeated: ['wget'] }
})
