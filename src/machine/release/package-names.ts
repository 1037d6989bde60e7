import type { Family } from '../../base/host-needs.ts'
import { VERSION } from '../../base/version.ts'

const RPM_CPUS: Readonly<Record<string, string>> = { amd64: 'x86_64', arm64: 'aarch64' }

/** The file name of this version's package, as `npm run package` and releases name it. */
export function packageName(family: Family, architecture: string): string {
  return family === 'apt'
    ? `shoal_${VERSION}_${architecture}.deb`
    : `shoal-${VERSION}-1.${RPM_CPUS[architecture] ?? architecture}.rpm`
}

/** Whether a package fits, by its file name. A name without an architecture matches every architecture. */
export function isPackageFor(name: string, family: Family, architecture: string): boolean {
  const named = /[_.](amd64|arm64|x86_64|aarch64)\b/.exec(name)?.[1] ?? architecture
  return name.endsWith('.rpm') === (family === 'dnf') && [architecture, RPM_CPUS[architecture]].includes(named)
}
