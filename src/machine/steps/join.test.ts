import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { FakeClock } from '../../platform/clock/fake-clock.ts'
import type { MachineDeps } from '../machine-deps.ts'
import type { SshHost } from '../ssh/ssh-host.ts'
import { settledMembership } from './join.ts'

test('a host is refused if its older daemon overlooks the cluster on its disk', async t => {
  const dataRoot = mkdtempSync(join(tmpdir(), 'shoal data-'))
  t.after(() => rmSync(dataRoot, { recursive: true }))
  const host = {
    hostname: 'tern',
    api: () => ({ get: async () => ({ DockerRootDir: dataRoot, Swarm: { LocalNodeState: 'inactive' } }) }),
    run: async (script: string) => execFileSync('sh', ['-c', script], { encoding: 'utf8' }).trim(),
  } as unknown as SshHost
  const deps = { clock: new FakeClock(), signal: new AbortController().signal } as unknown as MachineDeps
  assert.equal(await settledMembership(host, deps), undefined)
  mkdirSync(join(dataRoot, 'swarm'))
  writeFileSync(join(dataRoot, 'swarm/state.json'), '{}')
  await assert.rejects(settledMembership(host, deps), /tern: .* has a cluster .*"systemctl restart shoal"/)
})
