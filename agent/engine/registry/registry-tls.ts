import { readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { ShoalError } from '../../../src/base/errors.ts'
import { systemRoots } from '../../../src/system/system-roots.ts'

/** TLS settings for one registry; undefined fields use the defaults. */
export interface RegistryTls {
  readonly ca: readonly string[]
  readonly cert?: string
  readonly key?: string
}

/**
 * Reads HOST[:PORT]/ from the first folder that has it, as dockerd does: *.crt are additional certificate authorities,
 * *.cert with *.key is the client certificate.
 * @throws `registry-certificates` (invalid-argument) when a certificate lacks its key or the other way round
 */
export async function registryTls(
  host: string,
  folders: readonly string[],
  roots?: readonly string[],
): Promise<RegistryTls> {
  const ca = [await systemRoots(roots)]
  for (const folder of folders) {
    const directory = join(folder, host)
    const names = await readdir(directory).catch((error: NodeJS.ErrnoException) => {
      if (['ENOENT', 'ENOTDIR', 'ENAMETOOLONG'].includes(error.code ?? '')) return undefined
      throw error
    })
    if (names !== undefined) return readFolder(directory, names.sort(), ca)
  }
  return { ca }
}

async function readFolder(directory: string, names: readonly string[], ca: readonly string[]): Promise<RegistryTls> {
  const own = await Promise.all(
    names.filter(name => name.endsWith('.crt')).map(name => readFile(join(directory, name), 'utf8')),
  )
  const clientCert = names.find(name => name.endsWith('.cert'))
  const strayKey = names.find(name => name.endsWith('.key') && !names.includes(name.replace(/key$/, 'cert')))
  if (strayKey !== undefined)
    throw incomplete(`missing client certificate ${strayKey.replace(/key$/, 'cert')} for key ${strayKey}`)
  if (clientCert === undefined) return { ca: [...ca, ...own] }
  const keyName = clientCert.replace(/cert$/, 'key')
  if (!names.includes(keyName))
    throw incomplete(
      `missing key ${keyName} for client certificate ${clientCert}. CA certificates must use the extension .crt`,
    )
  return {
    ca: [...ca, ...own],
    cert: await readFile(join(directory, clientCert), 'utf8'),
    key: await readFile(join(directory, keyName), 'utf8'),
  }
}

function incomplete(message: string): ShoalError {
  return new ShoalError('invalid-argument', 'registry-certificates', message)
}
