import { readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { ShoalError } from '../../../src/base/errors.ts'

/** Where the kernel lists its interpreters for foreign binary formats. */
const BINFMT_FOLDER = '/proc/sys/fs/binfmt_misc'
/** Maps QEMU's architecture names to OCI's, where they differ. */
const ARCHITECTURES: Readonly<Record<string, string>> = { aarch64: 'arm64', i386: '386', x86_64: 'amd64' }
/** The 32-bit architecture that each 64-bit one also runs natively. */
const ALSO_NATIVE: Readonly<Record<string, string>> = { amd64: '386', arm64: 'arm' }

/**
 * The architectures that QEMU emulates in containers on this host. The interpreter must be preloaded (flag F), because
 * containers' file systems lack it. Debian's qemu-user-static registers it that way.
 */
export async function emulatedArchitectures(folder = BINFMT_FOLDER): Promise<readonly string[]> {
  const names = await readdir(folder).catch(() => [])
  const found: string[] = []
  for (const name of names.sort()) {
    const [, processor = ''] = /^qemu-(.+)$/.exec(name) ?? []
    if (processor === '') continue
    const lines = (await readFile(join(folder, name), 'utf8').catch(() => '')).split('\n')
    const hasFlag = lines.some(line => /^flags: .*F/.test(line))
    if (lines[0] === 'enabled' && hasFlag) found.push(ARCHITECTURES[processor] ?? processor)
  }
  return found
}

/** @throws `no-emulation` (failed-precondition) when programs of this architecture do not run here */
export async function checkRunnable(
  architecture: string,
  hostArchitecture: string,
  folder = BINFMT_FOLDER,
): Promise<void> {
  if (architecture === hostArchitecture || ALSO_NATIVE[hostArchitecture] === architecture) return
  if ((await emulatedArchitectures(folder)).includes(architecture)) return
  throw new ShoalError(
    'failed-precondition',
    'no-emulation',
    `RUN for linux/${architecture} needs emulation, which this host (linux/${hostArchitecture}) ` +
      'does not have: install ' +
      'qemu-user-static, or build that stage with FROM --platform=$BUILDPLATFORM',
  )
}
