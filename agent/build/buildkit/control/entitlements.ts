import { ShoalError } from '../../../../src/base/errors.ts'

const KNOWN_ENTITLEMENTS: readonly string[] = ['network.host', 'security.insecure', 'device']

/**
 * Checks what a client grants its build with --allow. @param allowed what the daemon's configuration lets it grant
 * @throws `bad-parameter` (invalid-argument), `entitlement-denied` (permission-denied)
 */
export function readEntitlements(granted: readonly string[], allowed: readonly string[]): readonly string[] {
  return granted.map(text => {
    const [name = ''] = text.split('=', 1)
    if (!KNOWN_ENTITLEMENTS.includes(name))
      throw new ShoalError('invalid-argument', 'bad-parameter', `unknown entitlement ${JSON.stringify(text)}`)
    if (!allowed.includes(name))
      throw new ShoalError(
        'permission-denied',
        'entitlement-denied',
        `granting entitlement ${name} is not allowed by build daemon configuration (builder.entitlements)`,
      )
    return text
  })
}
