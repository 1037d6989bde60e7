/** batch-main.js FILE…: runs the tests of several files in this process, each after a test that marks its start. */
import assert from 'node:assert/strict'
import asyncHooks, { type AsyncHook } from 'node:async_hooks'
import { pathToFileURL } from 'node:url'
import { FILE_MARK } from './batches.ts'
import { builtFile } from './test-files.ts'

// node:test tracks every promise to find the test that created it, which takes a fifth of the time of tests with
// simulated clocks. Without that, an uncaught error fails the process instead of a test, and `describe` cannot nest.
const idleHook: AsyncHook = { enable: () => idleHook, disable: () => idleHook }
const { createHook } = asyncHooks
asyncHooks.createHook = () => idleHook
const { test } = await import('node:test')
asyncHooks.createHook = createHook
for (const event of ['uncaughtException', 'unhandledRejection'])
  process.on(event, (error: unknown) => {
    console.error(error)
    process.exit(1)
  })

// No test starts before all files are loaded, because node:test runs the `after` hooks once its queue is empty.
let release = (): void => {}
const loaded = new Promise<void>(resolve => (release = resolve))
for (const file of process.argv.slice(2)) {
  void test(FILE_MARK, async () => loaded)
  await import(pathToFileURL(builtFile(file)).href).catch((error: unknown) => {
    void test(`${file} loads`, () => assert.ifError(error))
  })
}
release()
