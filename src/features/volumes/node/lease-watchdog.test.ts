import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { createLinuxKernel } from '../../../../agent/kernel/linux/linux-kernel.ts'
import { MemoryLogger } from '../../../platform/log/memory-logger.ts'
import { TEXT as WATCHDOG } from './lease-watchdog.sh.js'
import { forwardWatchdogLog, prepareWatchdogLogPath } from './watchdog-log.ts'

test('the watchdog kills only where a lease has ended, and the daemon logs that and its errors', async t => {
  const folder = mkdtempSync(join(tmpdir(), 'shoal-leases-'))
  t.after(() => rmSync(folder, { recursive: true }))
  const container = (id: string, until: number) => {
    const child = spawn('sleep', ['600'])
    t.after(() => child.kill())
    mkdirSync(join(folder, id))
    writeFileSync(join(folder, id, 'cgroup.procs'), `${child.pid}\n`)
    writeFileSync(join(folder, `${id}.lease`), `${until} ${join(folder, id)}\n`)
    return child
  }
  const [current, ended] = [container('current', 2 ** 40), container('ended', 0)]
  writeFileSync(join(folder, 'damaged.lease'), '')
  writeFileSync(join(folder, 'owner'), 'token\n')
  const host = { runFolder: folder, logger: new MemoryLogger() }
  const argv = ['/bin/sh', '-c', WATCHDOG, 'watchdog', folder, 'token']
  const { control } = createLinuxKernel().processes.spawnMonitor(argv, { stderrPath: prepareWatchdogLogPath(host) })
  const hasEnded = once(control.resume(), 'close')

  assert.deepEqual(await once(ended, 'exit'), [null, 'SIGKILL'])
  writeFileSync(join(folder, 'owner'), 'another\n')
  await hasEnded
  assert.equal(current.signalCode, null)
  forwardWatchdogLog(host)
  assert.deepEqual(
    host.logger.lines.map(({ fields }) => fields['line']),
    [`cannot read ${folder}/damaged.lease`, 'the lease of container ended has ended: its processes were killed'],
  )
  assert.equal(readFileSync(prepareWatchdogLogPath(host), 'utf8'), '')
})
