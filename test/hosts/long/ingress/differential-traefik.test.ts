/** The same labels and the same requests for Traefik and for the HTTP ingress. SEED and REQUESTS choose others. */
import assert from 'node:assert/strict'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { run } from '../../../support/lab.ts'
import { missingTraefik, TRAEFIK } from '../../../support/traefik.ts'
import { NAMES } from './traefik/differences.ts'
import type { Report } from './traefik/main.ts'

const SEED = process.env.SEED ?? '1'
const REQUESTS = Number(process.env.REQUESTS ?? 1_500)
const NAMESPACES = ['--net', '--mount', '--pid', '--fork', '--kill-child']
const skip = await missingTraefik()

test('tasks and clients get what they get with Traefik, but for the accepted differences', { skip }, async t => {
  const folder = mkdtempSync(join(tmpdir(), 'shoal-traefik-'))
  t.after(() => rmSync(folder, { recursive: true }))
  const main = [process.execPath, join(import.meta.dirname, 'traefik/main.js'), TRAEFIK, folder, SEED, `${REQUESTS}`]
  const { status, stdout, stderr } = await run('unshare', [...NAMESPACES, ...main], {
    timeoutMs: 180_000 + REQUESTS * 100,
  })
  assert.equal(status, 0, stderr)
  const { refused, served, accepted, unexplained } = JSON.parse(stdout) as Report
  const reached = Object.values(served).reduce((sum, count) => sum + count)
  t.diagnostic(`SEED=${SEED}: ${REQUESTS} requests, of which ${reached} reached a task through both proxies`)
  t.diagnostic(`accepted: ${JSON.stringify(accepted)}`)
  assert.ok(refused.length + unexplained.length === 0, [`SEED=${SEED}`, ...refused, ...unexplained].join('\n'))
  const unserved = Object.keys(served).filter(name => served[name] === 0)
  assert.deepEqual(unserved, ['mark outside'], 'only the stack that allows no client serves nothing')
})

test('the manual has each accepted difference, and no other', () => {
  const [, section = ''] = readFileSync('docs/reference/traefik.md', 'utf8').split(/^## (?:Differences|Not compared)$/m)
  const rows = [...section.matchAll(/^\| \*\*(.+?)\*\* \|/gm)].map(([, name = '']) => name)
  assert.deepEqual(rows.sort(), [...NAMES].sort())
})
