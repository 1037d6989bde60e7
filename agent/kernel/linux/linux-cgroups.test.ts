import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { LinuxCgroups } from './linux-cgroups.ts'

test('preparing a move leaves this process in its cgroups, also where it may not move any', async () => {
  const before = readFileSync('/proc/self/cgroup', 'utf8')
  const cgroups = new LinuxCgroups()
  await Promise.all([cgroups.prepareMove(), cgroups.prepareMove()])
  await cgroups.prepareMove()
  assert.equal(readFileSync('/proc/self/cgroup', 'utf8'), before)
})
