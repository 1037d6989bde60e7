/** The tests of the proxy once more, with the HAProxy of newer Debian suites. They usually run with the host's. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { run } from '../../../support/lab.ts'
import { NEWER_SUITES, newerHaproxy } from '../../../support/newer-haproxy.ts'
import { listTestFiles } from '../../../support/runner/test-files.ts'

const LIMIT_MS = 600_000
/** Whatever runs HAProxy with the ingress' configuration, but without a lab. */
const FILES = listTestFiles()
  .filter(
    file =>
      /^test\/hosts\/end-to-end\/http-proxy/.test(file) || /\bLoopbackProxy\.start\(/.test(readFileSync(file, 'utf8')),
  )
  .map(file => `dist/${file.replace(/\.ts$/, '.js')}`)

for (const suite of NEWER_SUITES)
  test(`the tests of the proxy pass with the HAProxy of Debian ${suite}`, async t => {
    const env = { PATH: `${await newerHaproxy(suite)}:${process.env.PATH}` }
    const version = /version (\S+)/.exec((await run('haproxy', ['-v'], { env })).stdout)?.[1]
    assert.match(version ?? '', /^[3-9]\./)
    // With that variable, Node.js would report to this test's runner.
    const command = [
      '-u',
      'NODE_TEST_CONTEXT',
      process.execPath,
      '--test',
      '--test-reporter=spec',
      '--test-concurrency=3',
    ]
    const { status, stdout, stderr } = await run('env', [...command, ...FILES], { env, timeoutMs: LIMIT_MS })
    assert.equal(status, 0, `${stdout.slice(Math.max(0, stdout.indexOf('failing tests')))}${stderr}`)
    const passed = Number(/ pass (\d+)/.exec(stdout)?.[1])
    assert.ok(passed >= FILES.length, stdout)
    t.diagnostic(`HAProxy ${version}: ${passed} tests of ${FILES.length} files`)
  })
