import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { test } from 'node:test'
import { loadLibc } from './libc.ts'
import { preferShortTurns } from './cpu-scheduling.ts'

const BYTES = 48
const RUNTIME_AT = 24

test('a process gets short turns, and its children the default', async () => {
  const libc = loadLibc()
  const turnOf = (pid: number): number => {
    const attributes = new Uint8Array(BYTES)
    assert.equal(libc.schedGetattr(pid, attributes, BYTES, 0), 0)
    return Number(new DataView(attributes.buffer).getBigUint64(RUNTIME_AT, true))
  }
  const shell = spawn('sh', ['-c', 'read line; sleep 60 & echo $!; wait'], { stdio: ['pipe', 'pipe', 'inherit'] })
  const pid = shell.pid ?? assert.fail('sh did not start')
  const usual = turnOf(pid)
  preferShortTurns(libc, pid)
  // Earlier kernels than 6.12 have no turns of processes, and show 0.
  assert.equal(turnOf(pid), usual === 0 ? 0 : 100_000)
  shell.stdin.write('\n')
  const [line] = (await once(shell.stdout, 'data')) as [Buffer]
  const child = Number(line.toString())
  try {
    assert.equal(turnOf(child), usual)
  } finally {
    process.kill(child)
    shell.kill()
  }
})
