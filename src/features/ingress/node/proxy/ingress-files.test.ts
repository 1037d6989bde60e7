import assert from 'node:assert/strict'
import { mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { IngressFiles } from './ingress-files.ts'

const folder = mkdtempSync(join(tmpdir(), 'shoal-ingress-'))
after(() => rmSync(folder, { recursive: true }))

test('files of routes that have gone are removed, and a large log begins anew', async () => {
  const files = new IngressFiles(folder, { mount: async () => {}, unmount: async () => {}, under: () => [folder] })
  const log = join(folder, 'haproxy.log')
  writeFileSync(log, 'short')
  await files.write({ 'certificates.list': '', 'a.test.pem': 'a', 'allow-1.list': 'x', 'http.map': 'm' })
  assert.equal(statSync(log).size, 5)
  writeFileSync(log, Buffer.alloc(2_000_000))
  await files.write({ 'certificates.list': '', 'b.test.pem': 'b', 'http.map': 'm' })
  assert.deepEqual(readdirSync(folder).sort(), ['b.test.pem', 'certificates.list', 'haproxy.log', 'http.map'])
  assert.equal(statSync(log).size, 0)
})
