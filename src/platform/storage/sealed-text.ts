import { MEMBER_RECOVERY_HINT } from '../../base/manager-recovery-hint.ts'
import { ShoalError } from '../../base/errors.ts'
import { Sealer, unseal, type LogKey } from './log-seal.ts'

const PREFIX = 'shoal-sealed'

/** Encrypts a text, bound to `place`. The result is one line with the key's id. */
export function sealText(key: LogKey, text: string, place: string): string {
  return `${PREFIX}:${key.id}:${new Sealer(key).seal(Buffer.from(text), place).toString('base64')}\n`
}

/** The id of a text's encryption key; undefined for plain text. */
export function sealingKeyId(text: string): string | undefined {
  const [prefix, keyId] = text.split(':', 2)
  return prefix === PREFIX ? keyId : undefined
}

/**
 * Decrypts a text; plain text is returned unchanged. @throws ShoalError `seal-key-missing` (failed-precondition),
 * `log-key-wrong`
 */
export function openText(keys: readonly LogKey[], text: string, place: string): string {
  const keyId = sealingKeyId(text)
  if (keyId === undefined) return text
  const key = keys.find(each => each.id === keyId)
  if (key === undefined) {
    throw new ShoalError(
      'failed-precondition',
      'seal-key-missing',
      `${place} is sealed with a key that this node does not have in swarm/lock.json; ${MEMBER_RECOVERY_HINT}`,
    )
  }
  return unseal(key, Buffer.from(text.trimEnd().slice(PREFIX.length + keyId.length + 2), 'base64'), place).toString()
}
