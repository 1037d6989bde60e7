/** End-to-end tests once more, with the crun, runc, nftables, HAProxy and rsync of Debian testing. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { run } from '../../../support/lab.ts'
import { withPrograms } from '../../../support/other-programs.ts'

const LIMIT_MS = 400_000
/** Those that ask most of these programs. `http-proxy-versions` has the details of HAProxy. */
const FILES = [
  'engine-config',
  'engine-containers',
  'network-bridge',
  'network-overlay',
  'http-ingress',
  'sticky-volumes',
]

test('containers, networks, the HTTP ingress and moves of volumes work with Debian testing', async t => {
  const [program = '', ...args] = await withPrograms('testing')
  const versions = 'crun --version | head -n1; nft --version; haproxy -v | head -n1'
  t.diagnostic((await run(program, [...args, 'sh', '-c', versions])).stdout)
  // With that variable, Node.js would report to this test's runner.
  const node = ['env', '-u', 'NODE_TEST_CONTEXT', process.execPath, '--test', '--test-reporter=spec']
  const files = FILES.map(name => `dist/test/hosts/end-to-end/${name}.test.js`)
  const { status, stdout, stderr } = await run(program, [...args, ...node, '--test-concurrency=2', ...files], {
    timeoutMs: LIMIT_MS,
  })
  assert.equal(status, 0, `${stdout.slice(Math.max(0, stdout.indexOf('failing tests')))}${stderr}`)
  assert.ok(Number(/ pass (\d+)/.exec(stdout)?.[1]) >= FILES.length, stdout)
})
