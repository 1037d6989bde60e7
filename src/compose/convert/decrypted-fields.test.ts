import assert from 'node:assert/strict'
import test from 'node:test'
import { DECRYPTED_LABEL, isDecryptedField } from '../../api/swarm/labels/decrypted-label.ts'
import type { StackModel } from '../model.ts'
import { decryptedLabel } from './decrypted-fields.ts'

test('plans hide a decrypted value under any key', () => {
  for (const [key, field] of [
    ['sysctls', 'Sysctls.x'],
    ['dns_search', 'DNSConfig.Search[0]'],
  ]) {
    const model = { services: {}, decrypted: [['services', 'web', key]] } as unknown as StackModel
    assert(
      isDecryptedField(
        `TaskTemplate.ContainerSpec.${field}`,
        decryptedLabel(model, 'services', 'web')[DECRYPTED_LABEL],
      ),
    )
  }
})
