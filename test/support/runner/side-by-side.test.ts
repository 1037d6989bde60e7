import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { runSideBySide } from './side-by-side.ts'

const FILES = ['a/1', 'a/2', 'b/1', 'c/1', 'd/1']

/** The files that were running after each start. */
async function startsOf(concurrency: number, isIdle: boolean, files = FILES): Promise<readonly string[]> {
  const running = new Set<string>()
  const starts: string[] = []
  const run = async (file: string): Promise<void> => {
    starts.push([...running.add(file)].join())
    for (let turn = 0; turn < 10; turn++) await nextTurn()
    running.delete(file)
  }
  await runSideBySide(files, run, { concurrency, hasIdleCpu: () => nextTurn(isIdle) })
  assert.equal(running.size, 0)
  return starts
}

test('files of different folders run side by side, up to the limit', async () => {
  const starts = await startsOf(3, true)
  assert.deepEqual(starts.slice(0, 3), ['a/1', 'a/1,b/1', 'a/1,b/1,c/1'])
  assert.equal(starts.length, FILES.length)
  assert.ok(starts.every(running => running.split(',').length <= 3 && !/a\/1.*a\/2/.test(running)))
})

test('without an idle CPU, one file runs at a time', async () => {
  assert.deepEqual(await startsOf(3, false), FILES)
})

test('the diagnosis on a whole machine runs last, and alone', async () => {
  const alone = 'test/hosts/machines/diagnosis.test.ts'
  assert.deepEqual((await startsOf(3, true, [alone, ...FILES])).slice(FILES.length), [alone])
})
