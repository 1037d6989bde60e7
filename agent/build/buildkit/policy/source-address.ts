import { posix } from 'node:path'
import type { LlbSource } from '../../../../src/api/generated/buildkit/llb.ts'
import type { RemoteAddress } from '../../../../src/api/engine/build-request.ts'
import { parseGitAddress } from '../../../dockerfile/git-address.ts'
import { notSupported } from '../control/option-table.ts'
import { changedAttributes } from './source-rules.ts'

const GIT_ATTRIBUTES = ['git.fullurl', 'git.checksum', 'git.keepgitdir', 'git.skipsubmodules']

/** A repository or download as policies name it: "git://example.com/site.git#v1:docs", or its URL. */
export function sourceOfAddress({ address, checksum }: RemoteAddress): LlbSource {
  const git = parseGitAddress(address.replace(/^github\.com\//, 'https://$&'))
  if (git === undefined) return { identifier: address, attrs: checksum ? { 'http.checksum': checksum } : {} }
  const { remote, ref, directory } = git
  const [, host = '', path = ''] =
    /^\w+:\/\/(?:[^/]*@)?([^/]*)(.*)$/s.exec(remote) ?? /^[^@]*@([^:]*):(.*)$/s.exec(remote) ?? []
  const fragment = directory === '' ? ref : `${ref}:${directory}`
  const commit = checksum || git.checksum
  return {
    identifier: `git://${host}${posix.join('/', path)}${fragment && `#${fragment}`}`,
    attrs: {
      'git.fullurl': remote,
      ...(commit === '' ? {} : { 'git.checksum': commit }),
      ...(git.keepGitDir === true ? { 'git.keepgitdir': 'true' } : {}),
      ...(git.submodules ? {} : { 'git.skipsubmodules': 'true' }),
    },
  }
}

/** Turns a source that a policy has converted back into an address. @throws `not-supported` (not-implemented) */
export function convertedAddress(before: LlbSource, after: LlbSource): RemoteAddress {
  const { identifier, attrs } = after
  if (!before.identifier.startsWith('git://')) {
    checkConversion(before, after, /^https?:\/\//, ['http.checksum'])
    return { address: identifier, checksum: attrs['http.checksum'] }
  }
  checkConversion(before, after, /^git:\/\//, GIT_ATTRIBUTES)
  const [place = '', fragment = ''] = identifier.slice('git://'.length).split(/#(.*)/s)
  const query = [
    ...(attrs['git.keepgitdir'] === 'true' ? ['keep-git-dir=true'] : []),
    ...(attrs['git.skipsubmodules'] === 'true' ? ['submodules=false'] : []),
  ].join('&')
  // As in BuildKit, the repository's URL comes from `git.fullurl` if that is set. The identifier then supplies only the
  // ref and subdirectory.
  const address = `${attrs['git.fullurl'] || `https://${place}`}${query && `?${query}`}${fragment && `#${fragment}`}`
  if (parseGitAddress(address) === undefined) throw notSupported(`a policy that converts a repository to ${address}`)
  return { address, checksum: attrs['git.checksum'] }
}

/**
 * Refuses conversions that Shoal cannot apply.
 * @param scheme what a changed identifier must match
 * @param attributes the attributes that a policy may change
 * @throws `not-supported` (not-implemented)
 */
export function checkConversion(
  before: LlbSource,
  after: LlbSource,
  scheme: RegExp | undefined,
  attributes: readonly string[] = [],
): void {
  if (after.identifier !== before.identifier && scheme?.test(after.identifier) !== true)
    throw notSupported(`a policy that converts ${before.identifier} to ${after.identifier}`)
  const unknown = changedAttributes(before, after).find(name => !attributes.includes(name))
  if (unknown !== undefined) throw notSupported(`a policy that changes ${unknown} of ${before.identifier}`)
}
