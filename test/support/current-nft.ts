import { readdirSync } from 'node:fs'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { unpackDebianPackages } from './debian-suite.ts'

const ROOT = join(homedir(), '.cache/shoal/nft-forky')
const LIBRARIES = 'libnftables1 libnftnl11 libmnl0 libgmp10 libjansson4 libxtables12 libedit2 libtinfo6 libbsd0 libmd0'

/**
 * Unpacks today's nft from Debian testing if need be, with its libraries down to the C library.
 * @returns the command that runs it
 * @throws Error when it cannot be had
 */
export async function currentNft(): Promise<readonly string[]> {
  await unpackDebianPackages(ROOT, 'forky', ['nftables', 'libc6', ...LIBRARIES.split(' ')])
  const libraries = join(ROOT, 'usr/lib', `${process.arch === 'arm64' ? 'aarch64' : 'x86_64'}-linux-gnu`)
  const loader = readdirSync(libraries).find(name => name.startsWith('ld-linux')) ?? 'ld.so'
  return [join(libraries, loader), '--library-path', libraries, join(ROOT, 'usr/sbin/nft')]
}
