import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { VolumeTransferJson } from '../../../api/engine/sticky-volume-json.ts'
import { transferText } from './format-volumes.ts'

const textAt = (Bytes: number, BytesPerSecond: number): string =>
  transferText({ To: 'gannet', Progress: { Pass: 1, Bytes, TotalBytes: 40e6, BytesPerSecond } } as VolumeTransferJson)

test('a move estimates its remaining time only after a hundredth of its data', () => {
  assert.equal(textAt(237, 311), 'copying to gannet: 237B of 40MB')
  assert.equal(textAt(10e6, 1e6), 'copying to gannet: 10MB of 40MB, 30 seconds left')
})
