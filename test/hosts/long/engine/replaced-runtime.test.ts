import assert from 'node:assert/strict'
import test from 'node:test'
import { Lab } from '../../../support/lab.ts'

test('new containers use a runtime that was replaced while the daemon ran', async () => {
  await using lab = await Lab.up('shoalruntime', 1)
  const start = async (): Promise<number> => (await lab.docker(1, 'run', 'busybox', 'true')).status
  assert.equal(await start(), 0)
  await lab.lab('exec', '1', 'sh', '-c', 'mount --bind /bin/false "$(command -v crun)"')
  assert.notEqual(await start(), 0)
  await lab.lab('exec', '1', 'sh', '-c', 'umount "$(command -v crun)"')
  assert.equal(await start(), 0)
})
