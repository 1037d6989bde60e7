import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { HostConfig } from '../../api/engine/engine-json.ts'
import { hostConfigFor } from './container-versions.ts'

const at = (minor: number, host?: HostConfig): HostConfig | undefined =>
  hostConfigFor(host, { version: { major: 1, minor }, writtenFor: { major: 1, minor } }).hostConfig

test('clients of old versions get shareable IPC by default', () => {
  assert.deepEqual([at(39), at(39, { IpcMode: 'private' })], [{ IpcMode: 'shareable' }, { IpcMode: 'private' }])
  assert.deepEqual([at(40), at(44, {})], [undefined, {}])
})

test('options for another mount type are ignored before version 1.42', () => {
  const VolumeOptions = { NoCopy: true }
  const host: HostConfig = {
    Mounts: [
      { Type: 'bind', Source: '/a', Target: '/a', VolumeOptions, TmpfsOptions: {} },
      { Type: 'volume', Target: '/b', VolumeOptions, TmpfsOptions: {} },
    ],
  }
  assert.deepEqual(at(41, host)?.Mounts, [
    { Type: 'bind', Source: '/a', Target: '/a' },
    { Type: 'volume', Target: '/b', VolumeOptions },
  ])
  assert.equal(at(42, host), host)
})
