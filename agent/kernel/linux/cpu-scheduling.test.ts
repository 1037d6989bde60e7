import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { getPriority, setPriority } from 'node:os'
import { test } from 'node:test'
import { raisePriority } from './cpu-scheduling.ts'

function sleeper(): { readonly pid: number } & Disposable {
  const child = spawn('sleep', ['60'], { detached: true, stdio: 'ignore' })
  return { pid: child.pid ?? assert.fail('sleep did not start'), [Symbol.dispose]: () => void child.kill() }
}

test('a process gets a higher priority where that is permitted, and no error where it is not', () => {
  using child = sleeper()
  using probe = sleeper()
  const before = getPriority(child.pid)
  let isPermitted = before === 0
  try {
    setPriority(probe.pid, -10)
  } catch {
    isPermitted = false
  }
  raisePriority(child.pid)
  assert.equal(getPriority(child.pid), isPermitted ? -10 : before)
})

test('a priority that the operator has set stays', () => {
  using child = sleeper()
  setPriority(child.pid, 19)
  raisePriority(child.pid)
  assert.equal(getPriority(child.pid), 19)
})
