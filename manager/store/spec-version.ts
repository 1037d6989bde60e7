import type { Service } from '../../src/api/generated/objects.ts'

/**
 * The number of a service's next spec. Tasks with that number count as up to date, so no earlier spec may have it. It
 * is the service's version, unless that is pending (negative) because the same commit has written the service already.
 * @param storeVersion of the committed state, where the caller knows it
 */
export function nextSpecVersion(service: Service, storeVersion = 0): number {
  const { meta: { version = 0 } = {}, specVersion, previousSpecVersion, lastGood } = service
  if (version >= 0) return version
  // Managers up to 0.2.0 may have stored a pending version, which reads as 2^64.
  const known = [specVersion, previousSpecVersion, lastGood?.specVersion ?? 0].filter(Number.isSafeInteger)
  return Math.max(storeVersion, ...known.map(each => each + 1))
}
