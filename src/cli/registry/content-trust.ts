import { ShoalError } from '../../base/errors.ts'
import type { CliContext } from '../cli-context.ts'
import { toggle } from '../command/flag.ts'

export const TRUST_FLAGS = {
  'disable-content-trust': toggle('Accepted for compatibility: image signatures are not verified', {
    initial: true,
    isHidden: true,
  }),
}

/**
 * Refuses DOCKER_CONTENT_TRUST: image signatures are not verified, and the user must not rely on them.
 * @throws ShoalError `not-supported`
 */
export function refuseContentTrust({ environment }: CliContext, isDisabled: boolean, given: ReadonlySet<string>): void {
  const isAskedFor = given.has('disable-content-trust')
    ? !isDisabled
    : /^(1|t|true)$/i.test(environment['DOCKER_CONTENT_TRUST'] ?? '')
  if (isAskedFor)
    throw new ShoalError(
      'not-implemented',
      'not-supported',
      'Shoal does not verify image signatures; unset DOCKER_CONTENT_TRUST, or use --disable-content-trust, and ' +
        'refer to images by digest',
    )
}
