import assert from 'node:assert/strict'
import test from 'node:test'
import { refuseOldProxy } from './proxy-version.ts'

const printing = (line: string): Parameters<typeof refuseOldProxy>[0] => ({
  run: async () => ({ code: 0, stdout: Buffer.from(line), stderr: Buffer.alloc(0) }),
})

test('a HAProxy before 2.6 is named as the cause', async () => {
  await assert.rejects(refuseOldProxy(printing('HAProxy version 2.4.24-0ubuntu0.22.04.1 2023/10/31')), /has 2\.4:/)
  await assert.rejects(refuseOldProxy(printing('HA-Proxy version 1.8.27-493ce0b 2020/11/06')), /has 1\.8:/)
  for (const version of ['2.6.12-1+deb12u4', '2.10.0', '3.0.11'])
    await assert.doesNotReject(refuseOldProxy(printing(`HAProxy version ${version}`)))
})
