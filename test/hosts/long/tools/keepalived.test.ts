/** The manual's recipe for a floating address, as it stands there. */
import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { CURL, Lab } from '../../../support/lab.ts'
import { onHost, outside, serveOn, shell, shoal } from '../../../support/network-lab.ts'
import { eventually } from '../../../support/until.ts'
import { WAIT_MS } from './tool-host.ts'

const skip = process.getuid?.() === 0 ? false : 'needs root'
const ADDRESS = '10.99.0.80'
const ROUTE = ['shoal.http=web.test', 'shoal.http.port=80', 'shoal.http.tls=off'].flatMap(label => ['--label', label])

/** It ends with the lab. */
async function startKeepalived(lab: Lab, host: number): Promise<void> {
  const [recipe = ''] = /^global_defs[^`]+/m.exec(readFileSync('docs/guide/https.md', 'utf8')) ?? []
  const path = join(lab.folder, `h${host}`, 'keepalived')
  writeFileSync(`${path}.conf`, recipe.replace('192.0.2.80', ADDRESS))
  const args = ['--vrrp', '-f', `${path}.conf`, '-p', `${path}.pid`, '-r', `${path}-vrrp.pid`]
  const { status, stderr } = await lab.lab('exec', String(host), 'keepalived', ...args)
  assert.equal(status, 0, stderr)
}

test('a floating address leaves a node that stops serving, and one that is lost', { skip }, async () => {
  await using lab = await Lab.up('shoalvrrp', 3)
  await lab.form(3, 1)
  const setEdge = async (host: number, isEdge: boolean): Promise<string> =>
    lab.ok(1, 'node', 'update', '--label-add', `edge=${isEdge}`, `h${host}`)
  const untilServedBy = async (host: number): Promise<boolean> =>
    eventually(`h${host} serves the address`, WAIT_MS, async () => {
      assert.notEqual(await shell(onHost(lab, host), `ip -o address show to ${ADDRESS}`), '')
      assert.equal(await shell(outside(lab), `${CURL.join(' ')} -H Host:web.test http://${ADDRESS}`), 'here')
      return true
    })
  await setEdge(2, true)
  await shoal(lab, 'swarm', 'update', '--http-ingress', 'true', '--http-nodes', 'edge=true')
  await serveOn(lab, 1, 'web', ROUTE, 'echo here >/www/index.html; exec httpd -f -h /www')
  for (const host of [2, 3]) await startKeepalived(lab, host)
  await untilServedBy(2)

  await setEdge(3, true)
  await setEdge(2, false)
  await untilServedBy(3)

  await setEdge(2, true)
  await lab.lab('cut', '3')
  await untilServedBy(2)
})
