import assert from 'node:assert/strict'
import { test } from 'node:test'
import { runLine } from '../../../../test/support/command-line.ts'
import { startApi } from '../../../../test/support/fake-api.ts'
import { fakeBackends } from '../../../../test/support/fake-backends.ts'
import type { SwarmSpec } from '../../../api/engine/engine-json.ts'

test('swarm init and update change only the settings of their flags', async () => {
  await using api = await startApi(fakeBackends())
  const specAfter = async (line: string): Promise<SwarmSpec> => {
    await runLine(line.split(' '), api)
    return (await api.call<{ readonly Spec: SwarmSpec }>('GET', '/swarm')).body.Spec
  }
  const begun = await specAfter('swarm init --task-history-limit 3 --dispatcher-heartbeat 10s --cert-expiry 48h')
  assert.deepEqual(
    [begun.Orchestration?.TaskHistoryRetentionLimit, begun.Dispatcher?.HeartbeatPeriod, begun.CAConfig?.NodeCertExpiry],
    [3, 10e9, 48 * 3600e9],
  )
  const changed = await specAfter('swarm update --dispatcher-heartbeat 6s --immutable-secrets true')
  assert.deepEqual(
    [
      changed.Orchestration?.TaskHistoryRetentionLimit,
      changed.Dispatcher?.HeartbeatPeriod,
      changed.Labels?.['shoal.secrets.immutable'],
    ],
    [3, 6e9, 'true'],
  )
})

test('swarm adopt refuses wrong usage before it logs in, and does not repeat what may be a secret', async () => {
  for (const [flags, message] of [
    ['--back --finish', /only one of --back and --finish/],
    ['--finish --stack shop', /leave out --stack/],
    ['--back --read-secrets', /--read-secrets has no effect with --back/],
    ['--swarm-port 70000', /from 1 to 65535/],
    ['--secret swordfish', /takes NAME=FILE/],
    ['--secret db=swordfish', /secret db cannot be read: ENOENT/],
    ['--secret db=/dev/null', /secret db is empty/],
    ['--secret db=/dev/zero', /larger than 1 MiB/],
  ] as const) {
    const { stderr, status } = await runLine(['swarm', 'adopt', ...flags.split(' '), 'root@host.invalid'], {
      environment: { PATH: '/nowhere' },
    })
    assert.match(stderr, message)
    assert.doesNotMatch(stderr, /swordfish/)
    assert.notEqual(status, 0)
  }
})
